-- write_block: put one block at its height under the term's epoch and renew the lease. This is the hot path. Height
-- rules: 1-5 of section 4. trim_to (appends only; at most height-2) moves the floor up; trim_hash is the hash of that
-- block. Superseded entries are copied to `orphans`, capped by count and bytes (record field orphans_bytes).
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 orphans · 6 request
-- ARGV 1 cluster · 2 node · 3 owner · 4 writer_epoch_text · 5 ttl_ms · 6 mode · 7 height_text · 8 hash · 9 parent · 10 timestamp_text · 11 entry_epoch_text · 12 trim_to_text · 13 trim_hash · 14 data
-- accepted: incarnation · head · the pair `orphan`, hash when a block was superseded · pairs of the pending request when it is meant for this epoch
-- refused: FENCING_ERROR (check: lock, holder; or check: epoch, epoch) · HEIGHT_EXISTS (epoch, hash) · GAP (head) · PARENT_MISMATCH (head, epoch, hash) · TRIMMED (floor) · CONFLICT (epoch, hash) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I2, I3, I6, I8. docs/PROTOCOL.md sections 4, 6.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local orphans_key, request_key = KEYS[5], KEYS[6]
local cluster, node_id, owner, writer_epoch_text, ttl_ms = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local mode, height_text, hash, parent, timestamp_text = ARGV[6], ARGV[7], ARGV[8], ARGV[9], ARGV[10]
local entry_epoch_text, trim_to_text, trim_hash, data = ARGV[11], ARGV[12], ARGV[13], ARGV[14]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/hashes.lua
-- include common/owners.lua
-- include common/first_entry.lua
-- include common/deleted_ids.lua

local ORPHANS_KEPT, ORPHANS_BYTES = 100, 33554432

local writer_epoch, ttl, height = whole(writer_epoch_text), whole(ttl_ms), whole(height_text)
local entry_epoch, trim_to = entry_epoch_text == writer_epoch_text and writer_epoch or whole(entry_epoch_text), whole(trim_to_text)
if not is_owner(owner) then return bad('owner') end
if not writer_epoch then return bad('epoch') end
if not ttl or ttl == 0 then return bad('ttl_ms') end
if mode ~= 'append' and mode ~= 'repair' then return bad('mode') end
if not height then return bad('height') end
if not is_hash(hash) then return bad('hash') end
if not is_hash(parent) then return bad('parent') end
if not whole(timestamp_text) then return bad('timestamp') end
if not entry_epoch or entry_epoch > writer_epoch then return bad('entry_epoch') end
if trim_to_text ~= '' and (not trim_to or trim_to > height - 2 or not is_hash(trim_hash)) then return bad('trim') end
if not data then return bad('data') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/fencing.lua

local id, old_id = height_text .. '-' .. entry_epoch_text, record[6] .. '-' .. record[7]
-- What has to be written: nothing, the entry, or the entry in place of the head (the old head is copied to orphans).
local appends, replaces, orphan = false, false, nil

if height <= floor then return { 'refused', 'TRIMMED', 'floor', string.format('%d', floor) } end
if height > head + 1 then return { 'refused', 'GAP', 'head', string.format('%d', head) } end
if height == head + 1 then
  if parent ~= head_hash then
    return { 'refused', 'PARENT_MISMATCH', 'head', string.format('%d', head), 'epoch', string.format('%d', head_epoch), 'hash', head_hash }
  end
  appends = true
elseif height < head then
  local there = redis.call('XRANGE', stream_key, height_text, height_text)[1]
  if not there then return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' } end
  local there_hash = named(there)
  if there_hash ~= hash then
    return { 'refused', 'CONFLICT', 'epoch', string.match(there[1], '-(%d+)$'), 'hash', there_hash or '' }
  end
elseif hash == head_hash then
  replaces = head_epoch < entry_epoch
  -- Up to release 0.9.0, a leader whose XADD was refused could move the record without the entry.
  if not redis.call('XRANGE', stream_key, old_id, old_id)[1] then return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' } end
else
  local exists = head_epoch > entry_epoch or mode == 'append'
  if head_epoch == entry_epoch or not exists then
    orphan = head_epoch < entry_epoch and redis.call('XRANGE', stream_key, old_id, old_id)[1] or nil
    if head_epoch < entry_epoch and not orphan then return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' } end
    local orphan_hash, orphan_parent
    if orphan then orphan_hash, orphan_parent = named(orphan) end
    if not orphan or orphan_parent ~= parent then
      return { 'refused', 'CONFLICT', 'epoch', string.format('%d', head_epoch), 'hash', head_hash }
    end
    if orphan_hash ~= head_hash then return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' } end
    replaces = true
  else
    return { 'refused', 'HEIGHT_EXISTS', 'epoch', string.format('%d', head_epoch), 'hash', head_hash }
  end
end

local orphans_bytes = 0
if orphan then
  local kind = redis.call('TYPE', orphans_key)['ok']
  if kind ~= 'none' and kind ~= 'stream' then return { 'refused', 'WRONG_TYPE', 'why', orphans_key } end
  orphans_bytes = kind == 'stream' and whole(redis.call('HGET', admission_key, 'orphans_bytes')) or 0
end
-- A request that cannot be read must not stop the chain.
local request = redis.pcall('HGETALL', request_key)

-- Renew the lease first: Redis never refuses PEXPIRE for lack of memory, nor a command that follows the first write.
local first = redis.pcall('PEXPIRE', lock_key, ttl_ms)
if type(first) == 'table' then return first end
if orphan then
  local fields, size = orphan[2], 0
  for i = 2, #fields, 2 do size = size + #fields[i] end
  local time = must('TIME')
  fields[#fields + 1] = 'superseded_by'
  fields[#fields + 1] = hash
  fields[#fields + 1] = 'at'
  fields[#fields + 1] = string.format('%d', time[1] * 1000 + math.floor(time[2] / 1000))
  must('XADD', orphans_key, '*', unpack(fields))
  orphans_bytes = orphans_bytes + size
  local kept = must('XLEN', orphans_key)
  while kept > 1 and (kept > ORPHANS_KEPT or orphans_bytes > ORPHANS_BYTES) do
    local oldest = must('XRANGE', orphans_key, '-', '+', 'COUNT', 1)[1]
    local old_fields = oldest[2]
    for i = 2, #old_fields - 4, 2 do orphans_bytes = orphans_bytes - #old_fields[i] end
    must('XDEL', orphans_key, oldest[1])
    kept = kept - 1
  end
  must('HSET', admission_key, 'orphans_bytes', string.format('%d', math.max(0, orphans_bytes)))
end
if appends or replaces then
  local trims = appends and trim_to and trim_to > floor
  -- Within a term these fields stay the same from block to block. Writing them again would cost as much as the fields
  -- that change.
  local same = record[7] == entry_epoch_text and claimant == owner
  local added
  if trims then
    added = redis.pcall('XADD', stream_key, 'MINID', '=', string.format('%d-0', trim_to + 1), id, 'height', height_text, 'data', data,
      'epoch', entry_epoch_text, 'timestamp', timestamp_text, 'parent', parent, 'hash', hash, 'owner', owner)
  else
    added = redis.pcall('XADD', stream_key, id, 'height', height_text, 'data', data, 'epoch', entry_epoch_text, 'timestamp', timestamp_text,
      'parent', parent, 'hash', hash, 'owner', owner)
  end
  if type(added) == 'table' then
    fail_if_id_is_used()
    error('half done: ' .. added.err)
  end
  if trims then
    must('HSET', admission_key, 'head', height_text, 'head_hash', hash, 'floor', trim_to_text, 'floor_hash', trim_hash)
  else
    if replaces then must('XDEL', stream_key, old_id) end
    must('HSET', admission_key, 'head', height_text, 'head_hash', hash)
  end
  if not same then must('HSET', admission_key, 'head_epoch', entry_epoch_text, 'claimant', owner) end
end
if writer_epoch > epoch then
  must('SET', epoch_key, writer_epoch_text)
  if not (appends or replaces) then must('HSET', admission_key, 'claimant', owner) end
end

local reply = { 'accepted', incarnation, appends and height_text or record[6] }
if orphan then reply[4], reply[5] = 'orphan', head_hash end
if not request.err and #request > 0 then
  local meant = false
  for i = 1, #request, 2 do meant = meant or (request[i] == 'epoch' and request[i + 1] == writer_epoch_text) end
  if meant then for i = 1, #request do reply[#reply + 1] = request[i] end end
end
return reply
