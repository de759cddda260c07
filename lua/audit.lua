-- audit: append one operator record to the audit stream, which keeps the newest max_records.
-- KEYS 1 admission · 2 audit
-- ARGV 1 cluster · 2 node · 3 max_records · 4 …pairs
-- accepted: incarnation
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Works also on a node that is not admitted. docs/PROTOCOL.md section 2.
local admission_key, audit_key = KEYS[1], KEYS[2]
local cluster, node_id, max_records = ARGV[1], ARGV[2], ARGV[3]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua

local max = whole(max_records)
if not max or max == 0 then return bad('max_records') end
if #ARGV < 5 or #ARGV % 2 ~= 1 or #ARGV > 257 then return bad('pairs') end

-- include common/identity.lua

local length = redis.pcall('XLEN', audit_key)
if type(length) == 'table' then return failed(length, audit_key) end

local first = redis.pcall('XTRIM', audit_key, 'MAXLEN', '=', string.format('%d', max - 1))
if type(first) == 'table' and first.err then return first end
must('XADD', audit_key, '*', unpack(ARGV, 4))
return { 'accepted', incarnation }
