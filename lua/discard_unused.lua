-- discard_unused: undo the bootstrap of a lane that has no block on this node, so that the node is empty again. In the
-- default lane it also deletes the lane registry and the roster. Start reports and the audit log stay.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 hold · 6 handover · 7 request · 8 sequencers · 9 terms · 10 events
-- ARGV 1 cluster · 2 node · 3 unused
-- accepted: incarnation
-- refused: WRONG_CLUSTER (why: cluster; actual) · NOT_PRISTINE (why: used) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- `unused` is the cluster that the record must name. A node without a record accepts the call, and is not changed.
-- Keeps I18: no block is deleted, and to its cluster the node has merely lost its data. docs/PROTOCOL.md section 8.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local hold_key, handover_key, request_key, sequencers_key = KEYS[5], KEYS[6], KEYS[7], KEYS[8]
local terms_key, events_key = KEYS[9], KEYS[10]
local unused = ARGV[3]

-- include common/refusals.lua
-- include common/writes.lua

if unused == '' then return bad('unused') end
local record = redis.pcall('HMGET', admission_key, 'cluster', 'head')
if record.err then return failed(record, admission_key) end
if not record[1] then return { 'accepted', '' } end
if record[1] ~= unused then return { 'refused', 'WRONG_CLUSTER', 'why', 'cluster', 'actual', record[1] } end
local length = redis.pcall('XLEN', stream_key)
if type(length) == 'table' then return failed(length, stream_key) end
-- The keys of the whole cluster are not declared, because the ACL rule of a named lane does not cover them.
local is_default = admission_key == 'seq:node:admission'
local fence = is_default and redis.pcall('HGET', 'seq:locks', '+fence') or '0'
if length > 0 or (record[2] or '0') ~= '0' or fence ~= '0' then return { 'refused', 'NOT_PRISTINE', 'why', 'used' } end

local first = redis.pcall('DEL', admission_key, lock_key, epoch_key, stream_key, hold_key, handover_key, request_key,
  sequencers_key, terms_key, events_key)
if type(first) == 'table' then return first end
if is_default then must('DEL', 'seq:lanes', 'seq:lanes-index', 'seq:purges', 'seq:roster') end
return { 'accepted', '' }
