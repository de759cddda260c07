-- note_summary: write the summary of one sequencer's settings. `inspect` reads the summaries.
-- KEYS 1 admission · 2 summaries
-- ARGV 1 cluster · 2 node · 3 name · 4 text
-- accepted: incarnation · time_ms
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A summary is the field `name`, with the value `<written at> <text>` in the server's ms. Like the index of heartbeats,
-- the hash keeps the newest 64 for 24 h. No safety rule depends on a summary, so the node need not be admitted.
-- docs/PROTOCOL.md section 2.
local admission_key, summaries_key = KEYS[1], KEYS[2]
local cluster, node_id, name, text = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

-- include common/node.lua
-- include common/refusals.lua
-- include common/writes.lua

local DAY_MS, MAX_SUMMARIES, MAX_TEXT_BYTES = 86400000, 64, 16384

if name == '' then return bad('name') end
if #text > MAX_TEXT_BYTES then return bad('text') end

-- include common/identity.lua

local known = redis.pcall('HGET', summaries_key, name)
if type(known) == 'table' then return failed(known, summaries_key) end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

-- Only a new name makes the hash grow, so a renewal does not read the others.
local stored = known and {} or redis.call('HGETALL', summaries_key)
local kept, deleted = {}, { name }
for at = 1, #stored, 2 do
  local written = tonumber(string.match(stored[at + 1], '^(%d+) ')) or 0
  if written < now - DAY_MS then deleted[#deleted + 1] = stored[at] else kept[#kept + 1] = { name = stored[at], written = written } end
end
table.sort(kept, function(a, b) return a.written > b.written end)
for at = MAX_SUMMARIES, #kept do deleted[#deleted + 1] = kept[at].name end

-- A full server refuses HSET only as the first write of a script.
local first = redis.pcall('HDEL', summaries_key, unpack(deleted))
if type(first) == 'table' then return first end
must('HSET', summaries_key, name, string.format('%d ', now) .. text)
must('PEXPIRE', summaries_key, string.format('%d', DAY_MS))
return { 'accepted', incarnation, string.format('%d', now) }
