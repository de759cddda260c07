-- backfill: step 2 of re-admission: append one committed block to the stream of a node that is being admitted. It
-- renews no lease and sets no epoch. XADD is the first write on purpose: a node that is short of memory refuses it
-- (OOM), and nothing has changed. `+copy` behind the owner says that the entry is no evidence of who led.
-- `…blocks` are the successors of the block, each as arguments 6 to 11. With them, all blocks are appended or none is.
-- KEYS 1 admission · 2 stream
-- ARGV 1 cluster · 2 node · 3 owner · 4 writer_epoch_text · 5 nonce · 6 height_text · 7 hash · 8 parent · 9 timestamp_text · 10 entry_epoch_text · 11 data · 12 challenge · 13 …blocks
-- accepted: incarnation · head
-- refused: STALE_NONCE (actual) · FENCING_ERROR (check: epoch, epoch) · GAP (head) · PARENT_MISMATCH (head, epoch, hash) · TRIMMED (floor) · CONFLICT (epoch, hash) · NOT_ADMITTED (why: wiped, restarted, damaged) · WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I6, I7. docs/PROTOCOL.md section 8.
local admission_key, stream_key = KEYS[1], KEYS[2]
local cluster, node_id, owner, writer_epoch_text, nonce = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local height_text, hash, parent, timestamp_text, entry_epoch_text = ARGV[6], ARGV[7], ARGV[8], ARGV[9], ARGV[10]
local data, challenge, given = ARGV[11], ARGV[12], ARGV

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/hashes.lua
-- include common/owners.lua
-- include common/first_entry.lua
-- include common/deleted_ids.lua

local writer_epoch, height, entry_epoch = whole(writer_epoch_text), whole(height_text), whole(entry_epoch_text)
if not is_owner(owner) then return bad('owner') end
if not writer_epoch then return bad('epoch') end
if nonce == '' then return bad('nonce') end
if not height then return bad('height') end
if not is_hash(hash) then return bad('hash') end
if not is_hash(parent) then return bad('parent') end
if not whole(timestamp_text) then return bad('timestamp') end
if not entry_epoch or entry_epoch > writer_epoch then return bad('entry_epoch') end
if not data then return bad('data') end
if not challenge then return bad('challenge') end
if #given % 6 ~= 0 then return bad('blocks') end
local last_height_text, last_hash, last_epoch_text = height_text, hash, entry_epoch_text
for at = 13, #given, 6 do
  local next_epoch = whole(given[at + 4])
  if whole(given[at]) ~= tonumber(last_height_text) + 1 or not is_hash(given[at + 1]) or given[at + 2] ~= last_hash
    or not whole(given[at + 3]) or not next_epoch or next_epoch > writer_epoch then return bad('blocks') end
  last_height_text, last_hash, last_epoch_text = given[at], given[at + 1], given[at + 4]
end

-- include common/run_id.lua
-- include common/admission_under_way.lua

if height <= floor then return { 'refused', 'TRIMMED', 'floor', string.format('%d', floor) } end
if height > head + 1 then return { 'refused', 'GAP', 'head', string.format('%d', head) } end
if height <= head then
  if #given > 12 then return bad('blocks') end
  local there = redis.call('XRANGE', stream_key, height_text, height_text)[1]
  if not there then return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' } end
  local there_hash = named(there)
  if there_hash ~= hash then
    return { 'refused', 'CONFLICT', 'epoch', string.match(there[1], '-(%d+)$'), 'hash', there_hash or '' }
  end
  return { 'accepted', '', string.format('%d', head) }
end
if parent ~= head_hash then
  return { 'refused', 'PARENT_MISMATCH', 'head', string.format('%d', head), 'epoch', string.format('%d', head_epoch), 'hash', head_hash }
end

local copier = owner .. '+copy'
local function entry(at)
  return given[at] .. '-' .. given[at + 4], 'height', given[at], 'data', given[at + 5], 'epoch', given[at + 4],
    'timestamp', given[at + 3], 'parent', given[at + 2], 'hash', given[at + 1], 'owner', copier
end
local first = redis.pcall('XADD', stream_key, entry(6))
if type(first) == 'table' and first.err then
  fail_if_id_is_used()
  return first
end
for at = 13, #given, 6 do
  must('XADD', stream_key, entry(at))
end
must('HSET', admission_key, 'head', last_height_text, 'head_epoch', last_epoch_text, 'head_hash', last_hash)
return { 'accepted', '', last_height_text }
