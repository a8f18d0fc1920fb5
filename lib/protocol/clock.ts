/** The clock of the master that runs a script, in ms. It is read once: a script is one step. */
export const CLOCK_MS = `
local readMs
local function clockMs()
  local time = not readMs and redis.call('time')
  readMs = readMs or time[1] * 1000 + math.floor(time[2] / 1000)
  return readMs
end
`;
