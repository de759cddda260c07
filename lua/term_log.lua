-- term_log: add records to the lane's term log, and read the newest ones. The log is a sorted set in which every score
-- is 0, so the records are in lexicographic order and adding one twice changes nothing. The newest max_records stay.
-- KEYS 1 admission · 2 terms
-- ARGV 1 cluster · 2 node · 3 max_records · 4 read_count · 5 …records
-- accepted: incarnation · digest · the newest read_count records, oldest first
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- The digest is the SHA-1 of all records, one per line. It is empty when read_count is 0. The script also works on a
-- node that is not admitted. Without records it writes nothing and works on any node, because each record names its
-- cluster. The event log has the same form, and its callers pass its key as KEYS 2. docs/PROTOCOL.md section 2.
local admission_key, terms_key = KEYS[1], KEYS[2]
local cluster, node_id, max_records, read_count = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local added = { unpack(ARGV, 5) }

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua

local MAX_RECORDS = 1024

local max, count = whole(max_records), whole(read_count)
if not max or max == 0 or max > MAX_RECORDS then return bad('max_records') end
if not count or count > MAX_RECORDS then return bad('read_count') end
if #added > max then return bad('records') end

if #added == 0 then
  local named = redis.pcall('HMGET', admission_key, 'cluster', 'node')
  if not named.err and named[1] then cluster, node_id = named[1], id_in(named[2]) end
end

-- include common/identity.lua

local size = redis.pcall('ZCARD', terms_key)
if type(size) == 'table' then return failed(size, terms_key) end

if #added > 0 then
  local first = redis.pcall('ZADD', terms_key, 0, added[1])
  if type(first) == 'table' then return first end
  for i = 2, #added do must('ZADD', terms_key, 0, added[i]) end
  must('ZREMRANGEBYRANK', terms_key, 0, -(max + 1))
end

local reply = { 'accepted', incarnation, '' }
if count == 0 then return reply end
local records = must('ZRANGE', terms_key, -MAX_RECORDS, -1)
reply[3] = redis.sha1hex(table.concat(records, '\n'))
for i = math.max(1, #records - count + 1), #records do reply[#reply + 1] = records[i] end
return reply
