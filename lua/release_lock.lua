-- release_lock: give the lock back if it is mine, on an admitted node or not. It may name the only sequencer that may
-- promote next.
-- KEYS 1 lock · 2 admission · 3 handover
-- ARGV 1 cluster · 2 node · 3 owner · 4 handover_to · 5 handover_ttl_ms · 6 channel
-- accepted: incarnation
-- refused: FENCING_ERROR (check: lock, holder) · WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- It never takes a lock and never raises an epoch. It publishes `released`, or `handed-over` if it names a successor.
-- docs/PROTOCOL.md sections 4, 6.
local lock_key, admission_key, handover_key = KEYS[1], KEYS[2], KEYS[3]
local cluster, node_id, owner, handover_to, handover_ttl_ms = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local channel = ARGV[6]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua

local handover_ttl = whole(handover_ttl_ms)
-- Any text may be the owner: a lock that somebody wrote by hand is freed by what it holds.
if handover_to ~= '' and (not handover_ttl or handover_ttl == 0) then return bad('handover_ttl_ms') end

-- include common/identity.lua

local lock = redis.pcall('GET', lock_key)
if type(lock) == 'table' then return failed(lock, lock_key) end
local handover = redis.pcall('GET', handover_key)
if type(handover) == 'table' then return failed(handover, handover_key) end
if not lock then return { 'refused', 'FENCING_ERROR', 'check', 'lock' } end
if lock ~= owner then return { 'refused', 'FENCING_ERROR', 'check', 'lock', 'holder', lock } end

local first = redis.pcall('DEL', lock_key)
if type(first) == 'table' then return first end
if handover_to ~= '' then must('SET', handover_key, handover_to, 'PX', handover_ttl_ms) end
redis.pcall('PUBLISH', channel, handover_to == '' and 'released' or 'handed-over')
return { 'accepted', incarnation }
