-- raise_format: raise the record of this node to a format level. From then on no script of an older release accepts the
-- node. Nothing else changes, so a term goes on. The level never falls, and a repeated call changes nothing.
-- KEYS 1 admission
-- ARGV 1 cluster · 2 node · 3 level
-- accepted: incarnation
-- refused: NOT_ADMITTED (why: wiped) · WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- docs/PROTOCOL.md section 2.
local admission_key = KEYS[1]
local cluster, node_id, level = ARGV[1], ARGV[2], ARGV[3]

-- include common/node.lua
-- include common/notice.lua
-- include common/refusals.lua

if not string.match(level or '', '^[2-5]$') then return bad('level') end

local record = redis.pcall('HMGET', admission_key, 'cluster', 'node', 'incarnation')
if record.err then return failed(record, admission_key) end
if not record[1] then return { 'refused', 'NOT_ADMITTED', 'why', 'wiped' } end
if record[1] ~= cluster then return { 'refused', 'WRONG_CLUSTER', 'why', 'cluster', 'actual', record[1] } end
if id_in(record[2]) ~= node_id then return { 'refused', 'WRONG_CLUSTER', 'why', 'node', 'actual', record[2] or '' } end

if level_in(record[2], node_id) < tonumber(level) then
  local first = redis.pcall('HSET', admission_key, 'node', node_id .. NOTICES[tonumber(level)])
  if type(first) == 'table' then return first end
end
return { 'accepted', record[3] or '' }
