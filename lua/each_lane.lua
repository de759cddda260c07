-- each_lane: run one of the other scripts for many lanes in one call. It is no script of its own: the client puts the
-- text of that script in the place of the line `-- the script`. So every lane passes the very same checks as alone.
-- KEYS the keys of each call, one call after the other
-- ARGV 1 keys of one call · then for each call the number of its arguments, and these
-- The reply is one JSON list, with the reply of each call or {"err": …}. A call that fails does not stop the others.
-- docs/PROTOCOL.md section 4.
local server_pcall, sections = redis.pcall, {}

-- INFO costs more than all other checks together. What names the server's memory cannot change within one script.
local redis = {
  call = redis.call,
  pcall = function(command, ...)
    if command ~= 'INFO' then return server_pcall(command, ...) end
    local section = ...
    sections[section] = sections[section] or server_pcall(command, section)
    return sections[section]
  end,
}

local function for_lane(KEYS, ARGV)
-- the script
end

local replies, key_count, at = {}, tonumber(ARGV[1]), 2
for first_key = 1, #KEYS, key_count do
  local last = at + tonumber(ARGV[at])
  local ran, reply = pcall(for_lane, { unpack(KEYS, first_key, first_key + key_count - 1) }, { unpack(ARGV, at + 1, last) })
  -- A script that was broken off may have written. Its error must not begin like a refusal of Redis.
  replies[#replies + 1] = ran and reply or { err = 'ERR broken off: ' .. tostring(type(reply) == 'table' and reply.err or reply) }
  at = last + 1
end
return cjson.encode(replies)
