-- promote_leader: take the free lock once, if the epoch is the one that the caller saw. Or renew the caller's own term
-- (previous_owner).
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 hold · 6 handover
-- ARGV 1 cluster · 2 node · 3 owner · 4 expected_epoch · 5 ttl_ms · 6 previous_owner
-- accepted: incarnation · epoch
-- refused: HELD (by, why, pttlMs) · HANDOVER (to, pttlMs) · LOCK_HELD (holder, pttlMs) · EPOCH_MOVED (epoch) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I1, I3, I12: a second run finds the lock taken or the epoch changed. docs/PROTOCOL.md sections 4, 5.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local hold_key, handover_key = KEYS[5], KEYS[6]
local cluster, node_id, owner, expected_epoch, ttl_ms = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local previous_owner = ARGV[6]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/owners.lua

local expected, ttl = whole(expected_epoch), whole(ttl_ms)
if not is_owner(owner) then return bad('owner') end
if not expected or expected > 281474976710655 then return bad('expected_epoch') end
if not ttl or ttl == 0 then return bad('ttl_ms') end
if previous_owner ~= '' and not is_owner(previous_owner) then return bad('previous_owner') end

-- include common/run_id.lua
-- include common/admission.lua

local hold = redis.pcall('HMGET', hold_key, 'by', 'reason')
if hold.err then return failed(hold, hold_key) end
local handover = redis.pcall('GET', handover_key)
if type(handover) == 'table' then return failed(handover, handover_key) end

-- A renewed term takes nothing from anybody: hold and handover do not stop it.
if previous_owner == '' or lock ~= previous_owner then
  if hold[1] then
    return { 'refused', 'HELD', 'by', hold[1], 'why', hold[2] or '', 'pttlMs', redis.call('PTTL', hold_key) }
  end
  if handover and handover ~= string.match(owner, '^(.+)/') then
    return { 'refused', 'HANDOVER', 'to', handover, 'pttlMs', redis.call('PTTL', handover_key) }
  end
  if lock then return { 'refused', 'LOCK_HELD', 'holder', lock, 'pttlMs', redis.call('PTTL', lock_key) } end
end
if epoch ~= expected then return { 'refused', 'EPOCH_MOVED', 'epoch', string.format('%d', epoch) } end

local promised = string.format('%d', expected + 1)
local first = redis.pcall('DEL', lock_key)
if type(first) == 'table' then return first end
must('SET', lock_key, owner, 'PX', ttl_ms)
must('SET', epoch_key, promised)
must('HSET', admission_key, 'claimant', owner)
return { 'accepted', incarnation, promised }
