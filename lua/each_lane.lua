-- each_lane: run one of the other scripts for many lanes in one call. It is no script of its own: the client puts the
-- text of that script in the place of the line `-- the script`. So every lane passes the very same checks as alone.
-- The common passages that only define functions go to the line `-- its definitions`, so that they are made once. So
-- does a passage that begins with `-- for all lanes`.
-- KEYS the keys of each call, one call after the other
-- ARGV 1 tag · 2 keys of one call · then for each call the number of its arguments, and these
-- The reply is one JSON list: the tag, then the reply of each call or {"err": …}. A call that fails does not stop the
-- others. docs/PROTOCOL.md section 4.
local redis, string, type, unpack, sections = redis, string, type, unpack, {}

-- INFO costs more than all other checks together. What names the server's data cannot change within one script. The
-- client puts this function in the place of each call of INFO.
local function info_once(section)
  sections[section] = sections[section] or redis.pcall('INFO', section)
  return sections[section]
end

local whole, run_id
-- its definitions

-- Lanes mostly ask these two the same. Their answers depend on nothing else, and INFO is the same for all.
local numbers, names, read_number, read_name = {}, {}, whole, run_id
local function whole(text)
  local number = numbers[text]
  if number then return number end
  number = read_number(text)
  if number then numbers[text] = number end
  return number
end
local function run_id(server, replication, noted)
  local name = names[noted or false] or read_name(server, replication, noted)
  names[noted or false] = name
  return name
end

local function for_lane(KEYS, ARGV)
-- the script
end

local replies, key_count, at = { ARGV[1] }, tonumber(ARGV[2]), 3
for first_key = 1, #KEYS, key_count do
  local last = at + tonumber(ARGV[at])
  local ran, reply = pcall(for_lane, { unpack(KEYS, first_key, first_key + key_count - 1) }, { unpack(ARGV, at + 1, last) })
  -- A script that was broken off may have written. Its error must not begin like a refusal of Redis.
  replies[#replies + 1] = ran and reply or { err = 'ERR broken off: ' .. tostring(type(reply) == 'table' and reply.err or reply) }
  at = last + 1
end
return cjson.encode(replies)
