-- Removes the admission proof from the end of ARGV, and ends the script if the server has been replaced. It declares
-- `proof`, `membershipField` and `admission` for the script that includes it.
--
-- The proof is <membership field><admission>[<replication id>], and the admission is <incarnation><vector digest>. The
-- proof is empty if there is only one master, or if options.restart_guard is 0. It is valid if that field of the guard
-- record still holds that admission: losing data erases or changes it, and so does a change of the crash vector.
-- Checking this in the same script as the vote leaves no gap for a flush, a restart or a note.
-- docs/internals/protocol.md defines these terms.
local proof = table.remove(ARGV)
local membershipField, admission = '', ''
if proof ~= '' then
  membershipField = string.sub(proof, 1, MEMBERSHIP_FIELD_LENGTH)
  admission = string.sub(proof, MEMBERSHIP_FIELD_LENGTH + 1, PROOF_LENGTH)
end

if #proof > PROOF_LENGTH then
  include('sameServer')
  local failure = checkSameServer(string.sub(proof, PROOF_LENGTH + 1))
  if failure then return failure end
end
