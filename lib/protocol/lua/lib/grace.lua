-- The grace period, in which a single master that may have lost its locks grants no new one, so that their holders can
-- write them back. The field `graceEnd` of the guard record is its end, in ms on the master's clock.
include('clock')

-- An end that is too far away means that the clock was set back, or that the record comes from another server.
local function graceLeftMs()
  local leftMs = (tonumber(redis.call('hget', GUARD_KEY, 'graceEnd') or '') or 0) - nowMs()
  return leftMs <= GRACE_MS and math.max(0, leftMs) or 0
end
