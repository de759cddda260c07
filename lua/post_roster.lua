-- post_roster: write one store's post, and read those of all stores. The stores tell each other their rosters here,
-- also while no node is admitted, so the script asks for no admission. With an empty `id` it only reads.
-- KEYS 1 roster
-- ARGV 1 cluster · 2 node · 3 id · 4 digest · 5 text · 6 known · 7 drop · 8 founds
-- accepted: incarnation · founding · then id, digest, age in ms and text of each post
-- refused: BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A post is the fields `<id>` (its text) and `<id>@` (`<server ms> <digest>`). An empty `text` renews the time of the
-- post that has `digest`. A post whose digest is in `known` comes back without its text. The posts of the ids in `drop`
-- are deleted. `founds`: an operator allows the cluster of this id a first roster. `founding` is that id for as long as
-- this server process lives, because until then it has forgotten no post. Keeps I16. docs/PROTOCOL.md section 8.
local roster_key = KEYS[1]
local id, digest, text, known, drop, founds = ARGV[3], ARGV[4], ARGV[5], ARGV[6], ARGV[7], ARGV[8]

-- include common/refusals.lua
-- include common/writes.lua

local FOUNDING = '+founding'

if not string.find(id, '^%w*$') then return bad('id') end
if id ~= '' and not string.find(digest, '^%x+$') then return bad('digest') end

local stored = redis.pcall('HGETALL', roster_key)
if stored.err then return failed(stored, roster_key) end
local server = redis.pcall('INFO', 'server')
if type(server) ~= 'string' then return server end
local run = string.match(server, 'run_id:(%x+)') or ''
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local fields, writes = {}, {}
for at = 1, #stored, 2 do fields[stored[at]] = stored[at + 1] end
local function set(field, value)
  fields[field] = value
  writes[#writes + 1] = field
  writes[#writes + 1] = value
end

if id ~= '' and text ~= '' then set(id, text) end
if id ~= '' and (text ~= '' or string.match(fields[id .. '@'] or '', ' (%x+)$') == digest) then
  set(id .. '@', string.format('%d %s', now, digest))
end
if founds ~= '' then set(FOUNDING, run .. ' ' .. founds) end
if #writes > 0 then
  -- A full node refuses HSET only as a script's first write. A store that cannot post may not lead, and only a leader
  -- trims.
  local first = redis.pcall('HDEL', roster_key, '')
  if type(first) == 'table' then return first end
  must('HSET', roster_key, unpack(writes))
  for gone in string.gmatch(drop, '%w+') do
    fields[gone] = nil
    must('HDEL', roster_key, gone, gone .. '@')
  end
end

local reply = { 'accepted', '', run ~= '' and string.match(fields[FOUNDING] or '', '^' .. run .. ' (.*)$') or '' }
for field, post in pairs(fields) do
  local at, its = string.match(fields[field .. '@'] or '', '^(%d+) (%x+)$')
  if at then
    local age = string.format('%d', math.min(math.abs(now - tonumber(at)), 2 ^ 48))
    for _, value in ipairs({ field, its, age, string.find(known, its, 1, true) and '' or post }) do
      reply[#reply + 1] = value
    end
  end
end
return reply
