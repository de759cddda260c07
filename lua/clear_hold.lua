-- clear_hold: remove the hold, so that promotion is allowed again.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 hold
-- ARGV 1 cluster · 2 node · 3 expect_leader · 4 expect_epoch
-- accepted: incarnation
-- refused: EXPECTATION (why: leader, epoch; actual) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A repeated call is accepted and changes nothing. docs/PROTOCOL.md section 4.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local hold_key = KEYS[5]
local cluster, node_id, expect_leader, expect_epoch = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua

if expect_epoch ~= '' and not whole(expect_epoch) then return bad('expect_epoch') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/expectation.lua

local first = redis.pcall('DEL', hold_key)
if type(first) == 'table' then return first end
return { 'accepted', incarnation }
