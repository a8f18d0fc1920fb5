-- Reads the kind of lock from a token. token.ts describes how it is encoded.

-- Whether the token that begins at position `start` of a text (by default, at its beginning) is a reader's.
local function isReaderToken(text, start)
  local kindAt = (start or 1) + KIND_OFFSET
  return string.sub(text, kindAt, kindAt + KIND_LENGTH - 1) == READER_KIND
end

-- The number of permits in the token of a semaphore, or nil for any other token.
local function permitCountOf(token)
  if string.sub(token, KIND_OFFSET + 1, KIND_OFFSET + 1) ~= SHARED_KIND_PREFIX then return nil end
  local countMinusOne = tonumber(string.sub(token, KIND_OFFSET + 2, KIND_OFFSET + KIND_LENGTH))
  return countMinusOne and countMinusOne + 1
end
