-- hold_lock: one step of a lease of `seq lock`. `take` needs a free name, on a node that is in no doubt about leases.
-- `confirm` needs the caller's lease, and records its fence. `renew` does the same, and takes a free name, too: its
-- caller still has a valid lease. `free` deletes the caller's lease and publishes `released`.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 locks
-- ARGV 1 cluster · 2 node · 3 step · 4 name · 5 owner · 6 fence · 7 ttl_ms · 8 channel
-- accepted: incarnation · config · time_ms · fence (the highest that the node knows) · doubt_ms
-- refused: LOCK_HELD (holder, pttlMs) · NOT_READY (pttlMs) · FENCING_ERROR (check: lock) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I14 and I15. The caller counts the reply only under the configuration in it. docs/PROTOCOL.md section 13.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local locks_key = KEYS[5]
local cluster, node_id, step, name, owner = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local fence, ttl_ms, channel = ARGV[6], ARGV[7], ARGV[8]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/owners.lua
-- include common/fences.lua

local ttl = whole(ttl_ms)
if step ~= 'take' and step ~= 'confirm' and step ~= 'renew' and step ~= 'free' then return bad('step') end
if #name > 128 or not find(name, '^%w[%w_.:/-]*$') then return bad('name') end
if not is_owner(owner) then return bad('owner') end
if not is_fence(fence) and (fence ~= '0' or step == 'confirm' or step == 'renew') then return bad('fence') end
if not ttl or ttl == 0 or ttl > 60000 then return bad('ttl_ms') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/lock_times.lua

local noted = redis.call('HMGET', admission_key, 'config', 'locks_doubt')
local stored = redis.pcall('HMGET', locks_key, name, '+fence', '+busy')
if stored.err then return failed(stored, locks_key) end
local left, doubt = left_of(stored[1]), left_of(noted[2])
local holder = left > 0 and string.match(stored[1], '^%d+ %d+ (.+)$')
if holder and (holder ~= owner or step == 'take') then
  return { 'refused', 'LOCK_HELD', 'holder', holder, 'pttlMs', left }
end
if not holder and (step == 'confirm' or step == 'free') then return { 'refused', 'FENCING_ERROR', 'check', 'lock' } end
local gone = { name }
if step == 'take' then
  local wait = math.max(doubt, left_of(stored[3]))
  if wait > 0 then return { 'refused', 'NOT_READY', 'pttlMs', wait } end
  -- A holder that was killed leaves its field behind.
  local all = redis.call('HGETALL', locks_key)
  for index = 1, #all, 2 do
    if all[index] ~= '+fence' and left_of(all[index + 1]) == 0 and #gone < 1000 then gone[#gone + 1] = all[index] end
  end
end

local known = higher(stored[2], fence)
local first = redis.pcall('HDEL', locks_key, unpack(gone))
if type(first) == 'table' then return first end
if step == 'free' then
  redis.pcall('PUBLISH', channel, 'released')
else
  must('HSET', locks_key, name, after(ttl) .. ' ' .. fence .. ' ' .. owner, '+fence', known)
end
return { 'accepted', incarnation, noted[1] or '', after(0), known, doubt }
