-- For scripts that have key names in ARGV or in their reply. In a Redis Cluster, every key of a voting slot begins with
-- that slot's hash tag, and the client fills it in by replacing this line (see master/ScriptAdapter.ts).
-- Other scripts need no such line: the client also adds the tag to KEYS, and to each GUARD_KEY in the source.
local hashTag = ''
