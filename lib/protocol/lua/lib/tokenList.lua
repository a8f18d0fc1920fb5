--[[
  Reads the value of a key that has several holders.

  A key with one holder stores just its token, and the key's TTL is the lock's TTL. A key has several tokens if readers
  share it, if a recovery has copied different tokens from different masters, or if a repair has met another client's
  attempt. Each token then carries its own expiry, so that a short lock does not last as long as a long one:

    <token>@<expiry>,<token>@<expiry>,...

  An expiry is a time on the master's clock, in ms, and has exactly EXPIRY_LENGTH digits. Tokens contain no '@' and no
  comma. The key expires with its last token. Expired entries are ignored, and dropped when the list is rewritten.

  Scripts see such a key from the caller's point of view, as a table called `others`:
    count           the number of live tokens that are not the caller's
    lastExpiryMs    when the last of them expires; 0 if there are none
    areReaders      whether all live tokens, including the caller's, belong to readers
    ownExpiryMs     when the caller's token expires (which may be in the past); nil if the key does not have it
    text            the list without the caller's tokens and without expired ones

  readerIndex.lua produces the same table without reading the list, and writeHolders.lua writes it back.
]]
include('clock')
include('token')

local function listEntry(token, expiryMs)
  return token .. '@' .. string.format('%.0f', expiryMs)
end

-- Parses the entry that begins at position `start`. Returns its expiry, the position of its '@', and the start of the
-- next entry. Anything malformed gets the expiry 0, and so counts as expired.
local function parseEntry(list, start)
  local separatorAt = string.find(list, '@', start, true) or #list
  local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + EXPIRY_LENGTH)) or 0
  return expiryMs, separatorAt, separatorAt + EXPIRY_LENGTH + 2
end

-- Checks only the first entry, which is enough to tell a list from an application's data.
local function isTokenList(value)
  local expiryMs, separatorAt = parseEntry(value, 1)
  return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
end

-- Calls visit(token, expiryMs) for each entry, including expired ones.
local function forEachToken(list, visit)
  local start = 1
  while start <= #list do
    local expiryMs, separatorAt, nextStart = parseEntry(list, start)
    visit(string.sub(list, start, separatorAt - 1), expiryMs)
    start = nextStart
  end
end

-- Builds `others` from a list. Creating a string for each of a thousand entries is slow, so this works with positions
-- and copies whole runs of surviving entries.
local function othersInList(list, ourTokens)
  local isOwnStart = {}
  for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end

  local others = { count = 0, lastExpiryMs = 0, areReaders = true }
  local now, runs, runStart, start = nowMs(), {}, 1, 1
  while start <= #list do
    local expiryMs, _, nextStart = parseEntry(list, start)
    if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
    if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end

    if isOwnStart[start] or expiryMs <= now then
      if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
      runStart = nextStart
    else
      others.count = others.count + 1
      if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
    end
    start = nextStart
  end
  if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
  others.text = table.concat(runs, ',')
  return others
end

-- The holder id of the token that begins at position `start`, as a number.
local function numericHolderId(text, start)
  return tonumber(string.sub(text, start, start + HOLDER_ID_LENGTH - 1), 16) or 0
end
