-- set_hold: nobody may promote on this node for ttl_ms. A present leader stays.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 hold
-- ARGV 1 cluster · 2 node · 3 by · 4 reason · 5 ttl_ms · 6 expect_leader · 7 expect_epoch
-- accepted: incarnation
-- refused: EXPECTATION (why: leader, epoch; actual) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A repeated call starts the time again. docs/PROTOCOL.md section 4.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local hold_key = KEYS[5]
local cluster, node_id, by, reason, ttl_ms = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local expect_leader, expect_epoch = ARGV[6], ARGV[7]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua

local ttl = whole(ttl_ms)
if not ttl or ttl == 0 then return bad('ttl_ms') end
if expect_epoch ~= '' and not whole(expect_epoch) then return bad('expect_epoch') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/expectation.lua

local held = redis.pcall('HLEN', hold_key)
if type(held) == 'table' then return failed(held, hold_key) end

local first = redis.pcall('DEL', hold_key)
if type(first) == 'table' then return first end
must('HSET', hold_key, 'by', by, 'reason', reason)
must('PEXPIRE', hold_key, ttl_ms)
return { 'accepted', incarnation }
