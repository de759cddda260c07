-- announce: write a sequencer's presence record, and its entry in the index. The index lets inspect read records
-- without a scan. The record is `<sequencer><id>`. The index (id → server ms) forgets ids not seen for 24 h and keeps
-- the newest 64. A leader may add the newest records of its child's history, which stay until the next leader's.
-- KEYS 1 admission · 2 sequencers · 3 sequencer · 4 history
-- ARGV 1 cluster · 2 node · 3 ttl_ms · 4 id · 5 history · 6 needs_room · 7 …pairs
-- accepted: incarnation · used_memory · maxmemory · time_ms · expendable_bytes
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A presence record says nothing about leadership. The script works on a node that is not admitted, and on one of an
-- earlier generation. The reply has the server's memory use (0 = no limit, or not known), so that a leader can shrink
-- the retained range in time. It also has the server's clock, so that a leader's block time follows the nodes' clocks.
-- Streams that were set aside after a restart are deleted while the server uses more than 90 % of its limit, or more
-- than half if `needs_room` is 1. The reply has the memory use after that, and the size of those that are left.
-- The record gets the field `nodeHead`, this node's head, so that readers can compare heights of the same moment.
-- A `ttl_ms` of 0 deletes the record and its entry. docs/PROTOCOL.md sections 2 and 6.
local admission_key, sequencers_key, sequencer_key, history_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local cluster, node_id, ttl_ms, id, history, needs_room = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5], ARGV[6]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua

local DAY_MS, KEPT = 86400000, 64

local ttl = whole(ttl_ms)
if not ttl then return bad('ttl_ms') end
if id == '' then return bad('id') end
if #ARGV < 8 or #ARGV % 2 ~= 0 or #ARGV > 258 then return bad('pairs') end

-- A node that came back from a dump may be of an earlier generation. A recovery must still find this sequencer there.
local named = redis.pcall('HGET', admission_key, 'cluster')
if type(named) == 'string' and named ~= cluster then
  local family, generation = string.match(cluster, '^(.*)%.(%d+)$')
  local its_family, its_generation = string.match(named, '^(.*)%.(%d+)$')
  if family and its_family == family and tonumber(its_generation) < tonumber(generation) then cluster = named end
end

-- include common/identity.lua

local index = redis.pcall('ZCARD', sequencers_key)
if type(index) == 'table' then return failed(index, sequencers_key) end
local known = redis.pcall('HLEN', sequencer_key)
if type(known) == 'table' then return failed(known, sequencer_key) end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

local memory = redis.pcall('INFO', 'memory')
-- A search for plain text is many times as fast as one for a pattern.
local function bytes(field)
  local at = type(memory) == 'string' and string.find(memory, '\n' .. field .. ':', 1, true)
  return at and tonumber(string.match(memory, '^%d+', at + #field + 2)) or 0
end
-- Clients' buffers are gone in a moment, and trimming does not free them. So they do not count. Redis itself does
-- not count the buffers of its append-only file and of its replicas against maxmemory.
local function used_bytes()
  return math.max(0, bytes('used_memory') - bytes('mem_clients_normal') - bytes('mem_not_counted_for_evict'))
end
local used, limit, expendable = used_bytes(), bytes('maxmemory'), 0

local first = redis.pcall('DEL', sequencer_key)
if type(first) == 'table' then return first end
must('HSET', sequencer_key, unpack(ARGV, 7))
local head = redis.pcall('HGET', admission_key, 'head')
if type(head) == 'string' and head ~= '0' then must('HSET', sequencer_key, 'nodeHead', head) end
must('PEXPIRE', sequencer_key, ttl_ms)
if history ~= '' then must('SET', history_key, history) end
-- The score 0 makes the next command remove the id, because the ACL rule has no ZREM.
must('ZADD', sequencers_key, string.format('%d', ttl == 0 and 0 or now), id)
must('ZREMRANGEBYSCORE', sequencers_key, '-inf', string.format('(%d', now - DAY_MS))
must('ZREMRANGEBYRANK', sequencers_key, 0, -(KEPT + 1))

-- include common/expendable.lua

local streams = limit > 0 and expendable_index()
if streams then
  local freed
  freed, expendable = free_expendable(streams, used - limit * (needs_room == '1' and 0.5 or 0.9))
  if freed > 0 then
    -- INFO shows too much if the server frees in the background, and `freed` is too little if a size was unknown.
    memory = redis.pcall('INFO', 'memory')
    used = math.max(0, math.min(used - freed, used_bytes()))
  end
end
return { 'accepted', incarnation, string.format('%d', used), string.format('%d', limit), string.format('%d', now),
  string.format('%d', expendable) }
