-- Ends the script unless this master is admitted, and the client knows its crash vector. A master that has lost data
-- may have forgotten a lock that it granted, and would grant the same key a second time. A client that has not read
-- the vector may be counting the votes of a superseded server.
include('admissionProof')

if proof ~= '' then
  local stored = redis.call('hget', GUARD_KEY, membershipField)
  if stored ~= admission then
    include('refuseProof')
    return refuseProof(stored, admission)
  end
end
