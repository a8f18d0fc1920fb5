-- The number of permits in the token of a semaphore, or nil for any other token.
local function permitCountOf(token)
  if string.sub(token, KIND_OFFSET + 1, KIND_OFFSET + 1) ~= SHARED_KIND_PREFIX then return nil end
  local countMinusOne = tonumber(string.sub(token, KIND_OFFSET + 2, KIND_OFFSET + KIND_LENGTH))
  return countMinusOne and countMinusOne + 1
end
