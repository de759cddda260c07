-- vouch_locks: end this node's doubt about leases of `seq lock`. The caller has read a quorum under the configuration
-- of this version. No lease that they know lasts longer than busy_ms, and no fence is above this one. Without
-- busy_ms the doubt stays, and the node only learns the fence.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 locks
-- ARGV 1 cluster · 2 node · 3 meant · 4 version · 5 fence · 6 busy_ms
-- accepted: incarnation
-- refused: CONFIG_STALE (actual) · EXPECTATION (why: incarnation; actual) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I14 and I15. A late or repeated call only makes the node wait longer. docs/PROTOCOL.md section 13.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local locks_key = KEYS[5]
local cluster, node_id, meant, version, fence, busy_ms = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5], ARGV[6]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/fences.lua

local busy = whole(busy_ms)
if fence ~= '0' and not is_fence(fence) then return bad('fence') end
if busy_ms ~= '' and (not busy or busy > 120000) then return bad('busy_ms') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/lock_times.lua

local noted = redis.call('HMGET', admission_key, 'config', 'locks_doubt')
local stored = redis.pcall('HMGET', locks_key, '+fence', '+busy')
if stored.err then return failed(stored, locks_key) end
if meant ~= incarnation then return { 'refused', 'EXPECTATION', 'why', 'incarnation', 'actual', incarnation } end
if version ~= string.match(noted[1] or '', '^%S*') then return { 'refused', 'CONFIG_STALE', 'actual', noted[1] or '' } end

local known = higher(stored[1], fence)
local first = redis.pcall('HDEL', locks_key, '+fence')
if type(first) == 'table' then return first end
if known ~= '0' then must('HSET', locks_key, '+fence', known) end
if busy then must('HDEL', admission_key, 'locks_doubt') end
if busy and busy > left_of(stored[2]) then must('HSET', locks_key, '+busy', after(busy)) end
return { 'accepted', incarnation }
