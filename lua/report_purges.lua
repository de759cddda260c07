-- report_purges: write one sequencer's report on the purges that its store has synced, or with an empty `id` read all.
-- KEYS 1 admission · 2 purges
-- ARGV 1 cluster · 2 node · 3 id · 4 text
-- accepted: incarnation · id, text, …
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Running sequencers repeat their reports, so the hash is simply emptied when it is full. docs/PROTOCOL.md section 2.
local admission_key, purges_key = KEYS[1], KEYS[2]
local cluster, node_id, id, text = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

-- include common/node.lua
-- include common/refusals.lua
-- include common/writes.lua

local MAX_REPORTS, MAX_BYTES = 256, 8192
if #text > MAX_BYTES then return bad('text') end

-- include common/identity.lua

local count = redis.pcall('HLEN', purges_key)
if type(count) == 'table' then return failed(count, purges_key) end
if id == '' then return { 'accepted', incarnation, unpack(redis.call('HGETALL', purges_key)) } end

-- A full server refuses HSET only as the first write of a script.
local first = redis.pcall('HDEL', purges_key, id)
if type(first) == 'table' then return first end
if count - first >= MAX_REPORTS then must('DEL', purges_key) end
must('HSET', purges_key, id, text)
return { 'accepted', incarnation }
