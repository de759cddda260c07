-- bootstrap_commit: phase 2 of the bootstrap: if the nonce is still there, admit the node at floor 0, epoch 0.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 orphans
-- The first configuration of the cluster (config) is noted in the record.
-- ARGV 1 cluster · 2 node · 3 nonce · 4 genesis · 5 config · 6 challenge
-- accepted: incarnation
-- refused: STALE_NONCE (actual) · NOT_ADMITTED (why: restarted) · NOT_PRISTINE (why) · WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A repeated call on the node that it admitted is accepted again and changes nothing, while the node is at epoch 0.
-- docs/PROTOCOL.md section 8.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local orphans_key = KEYS[5]
local cluster, node_id, nonce, genesis, config = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local challenge = ARGV[6]

-- include common/node.lua
-- include common/notice.lua
-- include common/node_field.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/hashes.lua
-- include common/run_id.lua

if nonce == '' then return bad('nonce') end
if not is_hash(genesis) then return bad('genesis') end
if not config or #config > 16384 then return bad('config') end
if not challenge then return bad('challenge') end

local record = redis.pcall('HMGET', admission_key, 'cluster', 'node', 'run', 'incarnation', 'pending', 'challenge')
if record.err then return failed(record, admission_key) end
local token = redis.pcall('GET', epoch_key)
if type(token) == 'table' then return failed(token, epoch_key) end
if not record[1] then return { 'refused', 'STALE_NONCE', 'actual', '' } end
if record[1] ~= cluster then return { 'refused', 'WRONG_CLUSTER', 'why', 'cluster', 'actual', record[1] } end
if id_in(record[2]) ~= node_id then return { 'refused', 'WRONG_CLUSTER', 'why', 'node', 'actual', record[2] or '' } end
local server, replication = redis.pcall('INFO', 'server'), redis.pcall('INFO', 'replication')
local run = run_id(server, replication, record[3])
if run == '' then return nameless end
if not record[5] and record[4] == nonce and record[3] == run and token == '0' then return { 'accepted', nonce } end
if record[5] ~= 'bootstrap:' .. nonce or (challenge ~= '' and challenge ~= record[6]) then
  return { 'refused', 'STALE_NONCE', 'actual', record[5] or '' }
end
if record[3] ~= run then return { 'refused', 'NOT_ADMITTED', 'why', 'restarted' } end
if redis.call('EXISTS', lock_key, epoch_key, stream_key, orphans_key) > 0 then
  return { 'refused', 'NOT_PRISTINE', 'why', 'wiped' }
end

local first = redis.pcall('HDEL', admission_key, 'pending', 'challenge')
if type(first) == 'table' then return first end
must('SET', epoch_key, '0')
must('HSET', admission_key, 'incarnation', nonce, 'claimant', '', 'head', '0', 'head_epoch', '0', 'head_hash', genesis,
  'floor', '0', 'floor_hash', genesis, 'node', node_field(record[2], config))
if config ~= '' then must('HSET', admission_key, 'config', config) end
return { 'accepted', nonce }
