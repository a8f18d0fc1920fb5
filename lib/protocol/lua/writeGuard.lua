--[[
  Replaces the guard state by compare-and-set. guardRecord.ts describes the fields.

  The fields that other scripts check (the incarnation and each membership's admission) and the highest fencing token
  change in the same step. A master can therefore never vote as admitted while its fencing counter is still too low.

  KEYS[1]   the guard record

  ARGV[1]   the guard state as the caller read it; empty if there was none
  ARGV[2]   the new guard state
  ARGV[3]   the incarnation in the new guard state
  ARGV[4]   a lower bound for the highest fencing token
  ARGV[5]   '1' if the master may have accepted fencing tokens that nobody remembers
  ARGV[6..] for each membership whose admission changes, its field and the new value (empty if not admitted)

  Replies:
    1    written
    0    another process has changed the guard state, or a newer release has changed the format

  docs/internals/protocol.md defines the terms.
]]
local guardKey = KEYS[1]
local expectedState, newState, incarnation = ARGV[1], ARGV[2], ARGV[3]
local minFencingToken, hasUnknownFencingTokens = tonumber(ARGV[4]), ARGV[5]

local format, state, highest = unpack(redis.call('hmget', guardKey, 'format', 'memory', 'highest'))
if format and format ~= GUARD_FORMAT or (state or '') ~= expectedState then return 0 end

-- Fencing tokens follow the clients' clocks, and lib/fencing.lua refuses a jump to more than MAX_CLOCK_LEAD_MICROS
-- ahead of this master's clock. Continuing from that limit therefore skips the forgotten tokens, provided that the
-- clocks agree to within that lead and this one has not been set back. Otherwise tokens can have passed the limit, by
-- small steps or through writeFencingToken.lua, and may be issued again.
if hasUnknownFencingTokens == '1' then
  local time = redis.call('time')
  local clockMicros = tonumber(time[1]) * 1000000 + tonumber(time[2])
  minFencingToken = math.max(minFencingToken, clockMicros + MAX_CLOCK_LEAD_MICROS)
end

-- All fields change in one command. An append-only file stores several commands of a script as a transaction, and some
-- servers skip those while loading if the default ACL user is off. The heartbeat must survive that, because a file
-- without live heartbeats is taken as proof that no lock is held.
local write = { 'hset', guardKey, 'format', GUARD_FORMAT, 'memory', newState, 'life', incarnation }
local function addField(name, value)
  table.insert(write, name)
  table.insert(write, value)
end
if minFencingToken > tonumber(highest or '0') then addField('highest', string.format('%.0f', minFencingToken)) end
for i = 6, #ARGV, 2 do
  addField(ARGV[i], ARGV[i + 1])
  -- A change of admission also ends any copy for that membership.
  addField(CLAIM_FIELD_PREFIX .. ARGV[i], '')
end

-- A master at its memory limit must still accept a note, or no other master could recover from it. Redis checks
-- maxmemory only until the first write of a script, and allows an HDEL, even of a field that does not exist.
local result = redis.pcall(unpack(write))
if type(result) == 'table' then
  if not string.find(result.err, 'OOM', 1, true) then return result end
  redis.pcall('hdel', guardKey, 'none')
  redis.call(unpack(write))
end
return 1
