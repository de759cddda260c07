-- raise_epoch: raise a node's epoch to a value, so that unequal nodes agree again. It never lowers an epoch.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream
-- ARGV 1 cluster · 2 node · 3 value_text · 4 of_owner · 5 highest_seen_text · 6 may_depose
-- accepted: incarnation · epoch (at least the value)
-- refused: WOULD_DEPOSE (holder) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I3: the new epoch belongs to of_owner while it holds the lock, else to nobody. docs/PROTOCOL.md section 4.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local cluster, node_id, value_text, of_owner, highest_seen_text = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local may_depose = ARGV[6]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/owners.lua

local value, highest_seen = whole(value_text), whole(highest_seen_text)
if not highest_seen then return bad('highest_seen') end
-- A leap of more than 2^32 would use up the numbers that are left below 2^48.
if not value or value > highest_seen + 4294967296 then return bad('value') end
if of_owner ~= '' and not is_owner(of_owner) then return bad('of_owner') end
if may_depose ~= '0' and may_depose ~= '1' then return bad('may_depose') end

-- include common/run_id.lua
-- include common/admission.lua

if epoch >= value then return { 'accepted', incarnation, string.format('%d', epoch) } end
local for_holder = lock and lock == of_owner
if lock and not for_holder and may_depose == '0' then return { 'refused', 'WOULD_DEPOSE', 'holder', lock } end

local first = redis.pcall('HDEL', admission_key, 'claimant')
if type(first) == 'table' then return first end
must('SET', epoch_key, value_text)
must('HSET', admission_key, 'claimant', for_holder and of_owner or '')
return { 'accepted', incarnation, value_text }
