-- admit: step 4 of re-admission: from now on the node counts, under the leader's lock and epoch.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream
-- ARGV 1 cluster · 2 node · 3 owner · 4 writer_epoch_text · 5 nonce · 6 ttl_ms · 7 want_head_text · 8 want_head_hash · 9 challenge
-- accepted: incarnation · head · head_epoch · head_hash · floor · floor_hash
-- refused: STALE_NONCE (actual) · FENCING_ERROR (check: epoch, epoch) · NOT_READY (head, hash) · NOT_ADMITTED (why: wiped, restarted, damaged) · WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I3, I7, I11: it accepts only the pending nonce, on the server process that noted it. docs/PROTOCOL.md section
-- 8.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local cluster, node_id, owner, writer_epoch_text, nonce = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local ttl_ms, want_head_text, want_head_hash, challenge = ARGV[6], ARGV[7], ARGV[8], ARGV[9]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/hashes.lua
-- include common/owners.lua

local writer_epoch, ttl, want_head = whole(writer_epoch_text), whole(ttl_ms), whole(want_head_text)
if not is_owner(owner) then return bad('owner') end
if not writer_epoch then return bad('epoch') end
if nonce == '' then return bad('nonce') end
if not ttl or ttl == 0 then return bad('ttl_ms') end
if not want_head then return bad('head') end
if not is_hash(want_head_hash) then return bad('head_hash') end
if not challenge then return bad('challenge') end

-- include common/run_id.lua
-- include common/admission_under_way.lua

local texts = redis.pcall('MGET', lock_key, epoch_key)
if texts.err then return texts end
local lock, token = texts[1], texts[2]
if not lock or not token then
  -- MGET does not report a key of another type: read each key alone.
  lock = redis.pcall('GET', lock_key)
  if type(lock) == 'table' then return failed(lock, lock_key) end
  token = redis.pcall('GET', epoch_key)
  if type(token) == 'table' then return failed(token, epoch_key) end
end
local epoch = whole(token) or 0
-- An epoch that is more than any leap (2^32) above is no promise: begin_admission took the node in spite of it.
if epoch > writer_epoch and epoch <= writer_epoch + 4294967296 then
  return { 'refused', 'FENCING_ERROR', 'check', 'epoch', 'epoch', string.format('%d', epoch) }
end
if head ~= want_head or head_hash ~= want_head_hash then
  return { 'refused', 'NOT_READY', 'head', string.format('%d', head), 'hash', head_hash }
end

-- include common/lock_times.lua

local first = redis.pcall('HDEL', admission_key, 'pending', 'pending_owner', 'pending_epoch', 'challenge')
if type(first) == 'table' then return first end
must('SET', lock_key, owner, 'PX', ttl_ms)
must('SET', epoch_key, writer_epoch_text)
must('HSET', admission_key, 'incarnation', nonce, 'claimant', owner)
-- I14: the former incarnation may have held a lease of `seq lock`.
must('HSET', admission_key, 'locks_doubt', after(LONGEST_LOCK_MS) .. ' blind')
return { 'accepted', nonce, string.format('%d', head), string.format('%d', head_epoch), head_hash, string.format('%d', floor), floor_hash }
