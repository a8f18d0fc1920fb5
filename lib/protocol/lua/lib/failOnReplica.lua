-- Fails with READONLY if this server has become a replica. A refusal needs no write, so the client would otherwise stay
-- connected to a former master. It would then never repeat a release that the new master has missed, and would be
-- refused because of its own lock.
local function failOnReplica(takenKey)
  -- With NX this writes nothing. Any other rejection, such as that of a full master, must not hide the refusal.
  local reply = redis.pcall('set', takenKey, '', 'PX', 1, 'NX')
  if type(reply) == 'table' and string.find(reply.err or '', 'READONLY', 1, true) then
    redis.call('set', takenKey, '', 'PX', 1, 'NX')
  end
end
