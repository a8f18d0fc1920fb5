-- When a token's lock was acquired, in whole seconds on its holder's clock. These texts sort in the order of time.
local function timestampOf(token)
  return string.sub(token, #token - TIMESTAMP_LENGTH + 1)
end
