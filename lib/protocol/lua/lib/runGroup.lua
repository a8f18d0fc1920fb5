-- Runs the calls of a group in their order, and returns the list of their replies. An error is the reply of its own
-- call only. `run` takes a list with the key of a call, and then its other arguments.
--
-- ARGV is the size of a call, followed by the key and the other arguments of each. The keys are not in KEYS, because
-- Redis would reject the whole group if the ACL denied one of them. KEYS has only the guard record.
include('errorReply')

local function runGroup(run)
  local size, keys, replies = tonumber(ARGV[1]), {}, {}
  for keyAt = 2, #ARGV, size do
    keys[1] = ARGV[keyAt]
    local succeeded, reply = pcall(run, keys, unpack(ARGV, keyAt + 1, keyAt + size - 1))
    replies[#replies + 1] = succeeded and reply or errorReply(reply)
  end
  return replies
end
