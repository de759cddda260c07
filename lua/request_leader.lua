-- request_leader: leave a request for the term of `epoch`. The term finds the request with its next write_block.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 request
-- ARGV 1 cluster · 2 node · 3 ttl_ms · 4 expect_leader · 5 expect_epoch · 6 id · 7 kind · 8 to · 9 plan · 10 by · 11 reason · 12 for_epoch · 13 channel
-- accepted: incarnation
-- refused: EXPECTATION (why: leader, epoch; actual) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A later request replaces an earlier one. Publishes `request`. docs/PROTOCOL.md section 4.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local request_key = KEYS[5]
local cluster, node_id, ttl_ms, expect_leader, expect_epoch = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local id, kind, to, plan, by = ARGV[6], ARGV[7], ARGV[8], ARGV[9], ARGV[10]
local reason, for_epoch, channel = ARGV[11], ARGV[12], ARGV[13]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua

local KINDS = { stepdown = true, repair = true, admit = true, rebase = true, replace = true, resize = true, set = true }
local PLAN_BYTES = 65536

local ttl = whole(ttl_ms)
if not ttl or ttl == 0 then return bad('ttl_ms') end
if expect_epoch ~= '' and not whole(expect_epoch) then return bad('expect_epoch') end
if id == '' then return bad('id') end
if not KINDS[kind] then return bad('kind') end
if #plan > PLAN_BYTES then return bad('plan') end
if not whole(for_epoch) then return bad('epoch') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/expectation.lua

local waiting = redis.pcall('HLEN', request_key)
if type(waiting) == 'table' then return failed(waiting, request_key) end

local first = redis.pcall('DEL', request_key)
if type(first) == 'table' then return first end
must('HSET', request_key, 'id', id, 'kind', kind, 'to', to, 'plan', plan, 'by', by, 'reason', reason, 'epoch', for_epoch)
must('PEXPIRE', request_key, ttl_ms)
redis.pcall('PUBLISH', channel, 'request')
return { 'accepted', incarnation }
