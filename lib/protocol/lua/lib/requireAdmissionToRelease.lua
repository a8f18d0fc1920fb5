-- The admission check of a script that removes tokens. It ends the script unless this master is admitted, because a
-- recovery could copy the token back after the release. The client repeats the release once the master is admitted.
--
-- The same command reads whether locks are being copied for another membership. If so, `copyDeadline` is set, and the
-- script must write tombstones (see tombstones.lua).
include('admissionProof')

local copyDeadline = false
if proof ~= '' then
  local fields = redis.call('hmget', GUARD_KEY, membershipField, 'copying')
  if fields[1] ~= admission then
    include('refuseProof')
    return refuseProof(fields[1], admission)
  end
  copyDeadline = fields[2] ~= '' and fields[2]
end
