-- Returns the reply to an admission proof that differs from the stored one. If only the crash vector has changed, the
-- master is still admitted, and the client must merely read the vector before it sends the script again.
local function refuseProof(stored, presented)
  if stored and string.sub(stored, 1, INCARNATION_LENGTH) == string.sub(presented, 1, INCARNATION_LENGTH) then
    return { err = OUTDATED_PROOF_ERROR .. ' the crash vector has changed' }
  end
  return { NOT_ADMITTED_REPLY }
end
