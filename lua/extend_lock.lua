-- extend_lock: the lock of a term that leads, and has no work, lasts for ttl_ms again. The checks are those of a write.
-- It raises nothing, writes no block, and changes no record. A term with work never asks (I8).
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 request
-- ARGV 1 cluster · 2 node · 3 owner · 4 writer_epoch_text · 5 ttl_ms
-- accepted: incarnation · head · pairs of the pending request when it is meant for this epoch
-- refused: FENCING_ERROR (check: lock, holder; or check: epoch, epoch) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- docs/PROTOCOL.md sections 4 and 6.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local request_key = KEYS[5]
local cluster, node_id, owner, writer_epoch_text, ttl_ms = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]

-- include common/node.lua
-- include common/numbers.lua
-- include common/owners.lua
-- include common/refusals.lua

local writer_epoch, ttl = whole(writer_epoch_text), whole(ttl_ms)
if not is_owner(owner) then return bad('owner') end
if not writer_epoch then return bad('epoch') end
if not ttl or ttl == 0 then return bad('ttl_ms') end

-- include common/run_id.lua
-- include common/admission.lua

-- I3: the lock is mine, and this node has promised my term, and no later one.
if lock ~= owner then
  if lock then return { 'refused', 'FENCING_ERROR', 'check', 'lock', 'holder', lock } end
  return { 'refused', 'FENCING_ERROR', 'check', 'lock' }
end
if writer_epoch ~= epoch or claimant ~= owner then
  return { 'refused', 'FENCING_ERROR', 'check', 'epoch', 'epoch', string.format('%d', epoch) }
end

-- A request that cannot be read must not end a lease.
local request = redis.pcall('HGETALL', request_key)

local first = redis.pcall('PEXPIRE', lock_key, ttl_ms)
if type(first) == 'table' then return first end
local reply = { 'accepted', incarnation, record[6] }
if not request.err and #request > 0 then
  local meant = false
  for i = 1, #request, 2 do meant = meant or (request[i] == 'epoch' and request[i + 1] == writer_epoch_text) end
  if meant then for i = 1, #request do reply[3 + i] = request[i] end end
end
return reply
