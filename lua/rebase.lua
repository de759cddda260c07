-- rebase: start an admitted node's stream anew at a committed height above its head, because its head is below the
-- leader's retained range. The old stream is kept for keep_ms under `<orphans>:<nonce>`. The stream that was set aside
-- before is deleted (record field aside). Epoch and admission do not change.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 orphans
-- ARGV 1 cluster · 2 node · 3 owner · 4 writer_epoch_text · 5 floor_text · 6 new_floor_hash · 7 nonce · 8 keep_ms
-- accepted: incarnation · head · head_epoch · head_hash · floor · floor_hash
-- refused: FENCING_ERROR (check: lock, holder; or check: epoch, epoch) · NOT_BEHIND (head) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I3, I6, I7: the node stays a voter. docs/PROTOCOL.md sections 4, 6.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local orphans_key = KEYS[5]
local cluster, node_id, owner, writer_epoch_text, floor_text = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local new_floor_hash, nonce, keep_ms = ARGV[6], ARGV[7], ARGV[8]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/hashes.lua
-- include common/owners.lua

local writer_epoch, new_floor, keep = whole(writer_epoch_text), whole(floor_text), whole(keep_ms)
if not is_owner(owner) then return bad('owner') end
if not writer_epoch then return bad('epoch') end
if not new_floor then return bad('floor') end
if not is_hash(new_floor_hash) then return bad('floor_hash') end
if nonce == '' then return bad('nonce') end
if not keep or keep == 0 then return bad('keep_ms') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/fencing.lua

if head >= new_floor then return { 'refused', 'NOT_BEHIND', 'head', string.format('%d', head) } end
local aside = redis.call('HGET', admission_key, 'aside')

-- include common/may_rename.lua

local first = redis.pcall('HDEL', admission_key, 'aside')
if type(first) == 'table' then return first end
if must('EXISTS', stream_key) == 1 then
  if aside then must('DEL', orphans_key .. ':' .. aside) end
  must('RENAME', stream_key, orphans_key .. ':' .. nonce)
  must('PEXPIRE', orphans_key .. ':' .. nonce, keep_ms)
  aside = nonce
end
if aside then must('HSET', admission_key, 'aside', aside) end
must('HSET', admission_key, 'head', floor_text, 'head_epoch', '0', 'head_hash', new_floor_hash, 'floor', floor_text,
  'floor_hash', new_floor_hash, 'claimant', owner)
if writer_epoch > epoch then must('SET', epoch_key, writer_epoch_text) end
return { 'accepted', incarnation, floor_text, '0', new_floor_hash, floor_text, new_floor_hash }
