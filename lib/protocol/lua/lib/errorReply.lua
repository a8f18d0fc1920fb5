-- Turns an error that pcall has caught into an error reply. It is a table or a string, depending on the Redis version.
local function errorReply(caught)
  return type(caught) == 'table' and caught or { err = caught }
end
