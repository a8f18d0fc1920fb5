-- Reads the kind of lock from a token. token.ts describes how it is encoded.

-- Whether the token that begins at position `start` of a text (by default, at its beginning) is a reader's.
local function isReaderToken(text, start)
  local kindAt = (start or 1) + KIND_OFFSET
  return string.sub(text, kindAt, kindAt + KIND_LENGTH - 1) == READER_KIND
end
