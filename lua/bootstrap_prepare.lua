-- bootstrap_prepare: phase 1 of the bootstrap: write the mark `bootstrap:<nonce>` on a node that has no key of ours. A
-- repeated call with the same nonce notes the run id again, so that a bootstrap can continue after a restart. With the
-- mark the node notes a challenge of its own. Phase 2 brings it back: a copy of both phases cannot admit a node that
-- has lost its data in between.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 orphans
-- ARGV 1 cluster · 2 node · 3 nonce
-- accepted: incarnation
-- refused: NOT_PRISTINE (why: the state it is in) · WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I7: a node that may have made a promise never looks new. docs/PROTOCOL.md section 8.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local orphans_key = KEYS[5]
local cluster, node_id, nonce = ARGV[1], ARGV[2], ARGV[3]

-- include common/node.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/run_id.lua

if cluster == '' then return bad('cluster') end
if node_id == '' then return bad('node') end
if nonce == '' then return bad('nonce') end

local record = redis.pcall('HMGET', admission_key, 'cluster', 'node', 'run', 'pending', 'challenge')
if record.err then return failed(record, admission_key) end
local server, replication = redis.pcall('INFO', 'server'), redis.pcall('INFO', 'replication')
local run = run_id(server, replication, record[3])
if run == '' then return nameless end
local others = redis.call('EXISTS', lock_key, epoch_key, stream_key, orphans_key)
if redis.call('EXISTS', admission_key) == 1 then
  if not record[1] then return { 'refused', 'NOT_PRISTINE', 'why', 'damaged' } end
  if record[1] ~= cluster then return { 'refused', 'WRONG_CLUSTER', 'why', 'cluster', 'actual', record[1] } end
  if id_in(record[2]) ~= node_id then return { 'refused', 'WRONG_CLUSTER', 'why', 'node', 'actual', record[2] or '' } end
  if record[4] ~= 'bootstrap:' .. nonce or others > 0 then
    local why = 'admitted'
    if record[4] then why = string.sub(record[4], 1, 10) == 'bootstrap:' and 'bootstrap' or 'admitting'
    elseif record[3] ~= run then why = 'restarted' end
    return { 'refused', 'NOT_PRISTINE', 'why', why }
  end
elseif others > 0 then
  return { 'refused', 'NOT_PRISTINE', 'why', 'wiped' }
end

local time = redis.call('TIME')
local first = redis.pcall('DEL', admission_key)
if type(first) == 'table' then return first end
must('HSET', admission_key, 'cluster', cluster, 'node', node_id, 'run', run_id(server, replication), 'pending', 'bootstrap:' .. nonce,
  'challenge', record[5] or time[1] .. '.' .. time[2])
return { 'accepted', '' }
