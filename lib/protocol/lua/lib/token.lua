-- Recognizes the values of a lock key. token.ts describes the layout of a lock token.
include('tokenKind')

-- Whether the first SECRET_LENGTH + 1 characters are a UUID and a space, as in a token and in a list of tokens.
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, SECRET_LENGTH + 1, SECRET_LENGTH + 1) == ' '
end

-- A lock token is "<secret UUID> <owner> <ISO 8601 time>". Applications may keep similar values of their own next to
-- the locks, such as a UUID and a user name, so the timestamp is checked too. For speed, this tests only the length
-- and the positions of some separators, and not the characters between them.
local function isToken(value)
  local length = #value
  if length > MAX_TOKEN_LENGTH or length <= SECRET_LENGTH + 1 + TIMESTAMP_LENGTH then return false end

  -- The owner contains no space, so the next one must begin " 2026-12-31T23:59:59Z".
  local timestampAt = length - TIMESTAMP_LENGTH + 1
  return startsLikeToken(value)
    and string.find(value, ' ', SECRET_LENGTH + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end

-- Enough of a token to tell holders apart, but too little to release the lock.
local function holderIdOf(token)
  return string.sub(token, 1, HOLDER_ID_LENGTH)
end

-- The owner and the time, without the secret.
local function publicPartOf(token)
  return string.sub(token, SECRET_LENGTH + 1)
end

-- Whether the key is free but set aside for one waiter (see reserve.lua).
local function isReservation(value)
  return string.sub(value, 1, #RESERVED_PREFIX) == RESERVED_PREFIX
end
