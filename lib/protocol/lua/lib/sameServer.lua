-- Detects that a connection has outlived the data behind it. That happens if a proxy switches servers, or if the server
-- is a replica for a moment and gets an old guard record back. Both change the replication id.

-- Returns an error reply if the server has another replication id, and otherwise nil. If INFO is denied, it returns
-- nil.
local function checkSameServer(replicationId)
  local info = redis.pcall('info', 'replication')
  -- The search includes the field name, because a promoted replica reports its old master's id as master_replid2.
  if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
    return { err = SERVER_REPLACED_ERROR .. ' the server now has the data of another server' }
  end
  return nil
end
