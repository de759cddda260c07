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

-- common: node
-- The id in a record's field `node`. At format level 2 a notice follows it. A later level matches no id.
local function id_in(field) return field and (string.match(field, '^(%S+) %S+ format level 2 ') or field) end
-- end common
-- common: numbers
-- A number of the protocol: digits only, no leading zero, at most 2^48; nil otherwise. No cluster counts up to 2^48. A
-- larger number was written by hand or by mistake. To count on from it would leave the range in which a double is
-- exact.
local find, byte, tonumber = string.find, string.byte, tonumber
local function whole(text)
  if not text or #text > 15 or not find(text, '^%d+$') then return nil end
  local first = byte(text)
  if not first or (first == 48 and #text > 1) then return nil end
  local value = tonumber(text)
  if value > 281474976710656 then return nil end
  return value
end
-- end common
-- common: refusals
local function bad(name) return { 'refused', 'BAD_ARGUMENT', 'why', name } end
-- A read failed before anything was written. A key of another type is a refusal; Redis' own errors are passed on
-- unchanged.
local function failed(reply, key)
  if string.find(reply.err, 'WRONGTYPE', 1, true) then return { 'refused', 'WRONG_TYPE', 'why', key } end
  return reply
end
-- end common
-- common: writes
-- After the first write a failure leaves the node half-changed. It must never look like a refusal of Redis, which means
-- that nothing was executed.
local function must(...)
  local reply = redis.pcall(...)
  if type(reply) == 'table' and reply.err then error('half done: ' .. reply.err) end
  return reply
end
-- end common
-- common: hashes
-- 64 lower-case hex digits. (An anchored repeat costs half as much as a search for a character that is not one.)
local function is_hash(text) return #text == 64 and string.find(text, '^%x+$') ~= nil and string.lower(text) == text end
-- end common
-- common: owners
-- <sequencer id>/<nonce>
local function is_owner(text) return #text <= 512 and string.find(text, '/', 2, true) ~= nil and string.byte(text, -1) ~= 47 end
-- end common

local writer_epoch, ttl, want_head = whole(writer_epoch_text), whole(ttl_ms), whole(want_head_text)
if not is_owner(owner) then return bad('owner') end
if not writer_epoch then return bad('epoch') end
if nonce == '' then return bad('nonce') end
if not ttl or ttl == 0 then return bad('ttl_ms') end
if not want_head then return bad('head') end
if not is_hash(want_head_hash) then return bad('head_hash') end
if not challenge then return bad('challenge') end

-- common: run id
-- The name of this server's memory: `<run id>+<master_replid>`, the server process and the history of its data. The
-- second part changes whenever another server's data may have replaced this server's data. No value ever comes back.
-- The name is '' for a replica and for a server that does not show both ids; `nameless` is then the error to return.
-- A record of the first release has no `+`. It is compared in its own form until the next claim notes the new form.
local nameless = { err = 'READONLY a replica has no memory of its own' }
local function unsupported(why)
  nameless = { err = 'UNSUPPORTED ' .. why, unsupported = true }
  return ''
end
local function id_after(text, name)
  local _, last = string.find(text, name, 1, true)
  local id = last and string.sub(text, last + 1, last + 40) or ''
  return #id == 40 and string.find(id, '^0*[1-9a-f][0-9a-f]*$') and id
end
local function run_id(server, replication, noted)
  if type(server) ~= 'string' then return unsupported('no-info ' .. tostring(server and server.err)) end
  if type(replication) ~= 'string' then return unsupported('no-info ' .. tostring(replication and replication.err)) end
  if string.find(replication, 'role:slave', 1, true) then return '' end
  local run, history = id_after(server, 'run_id:'), id_after(replication, 'master_replid:')
  if not run then return unsupported('no-memory-id run_id') end
  if not history then return unsupported('no-memory-id master_replid') end
  if not string.find(replication, 'role:master', 1, true) then return unsupported('no-memory-id role:master') end
  if not noted or string.find(noted, '+', 1, true) then return run .. '+' .. history end
  local former = id_after(replication, 'master_replid2:')
  if not former then return run end
  return run .. '/' .. former .. ':' .. (string.match(replication, 'second_repl_offset:(%d+)') or '')
end
-- end common
-- common: admission under way
-- The admission that `nonce` began is still pending and belongs to this term, and the server has not restarted since.
-- `challenge` is what the node answered then: '' from a caller that was not told.
local record = redis.pcall('HMGET', admission_key, 'cluster', 'node', 'run', 'pending', 'pending_owner', 'pending_epoch',
  'head', 'head_epoch', 'head_hash', 'floor', 'floor_hash', 'challenge')
if record.err then return failed(record, admission_key) end
if not record[1] then return { 'refused', 'NOT_ADMITTED', 'why', 'wiped' } end
if record[1] ~= cluster then return { 'refused', 'WRONG_CLUSTER', 'why', 'cluster', 'actual', record[1] } end
if id_in(record[2]) ~= node_id then return { 'refused', 'WRONG_CLUSTER', 'why', 'node', 'actual', record[2] or '' } end
if record[4] ~= nonce or (challenge ~= '' and challenge ~= record[12]) then
  return { 'refused', 'STALE_NONCE', 'actual', record[4] or '' }
end
if record[5] ~= owner or whole(record[6]) ~= writer_epoch then
  return { 'refused', 'FENCING_ERROR', 'check', 'epoch', 'epoch', record[6] or '0' }
end
local server, replication = redis.pcall('INFO', 'server'), redis.pcall('INFO', 'replication')
local memory = run_id(server, replication, record[3])
if memory == '' then return nameless end
if record[3] ~= memory then return { 'refused', 'NOT_ADMITTED', 'why', 'restarted' } end
local length = redis.pcall('XLEN', stream_key)
if type(length) == 'table' then return failed(length, stream_key) end
local head, head_epoch, head_hash = whole(record[7]), whole(record[8]), record[9]
local floor, floor_hash = whole(record[10]), record[11]
if not (head and head_epoch and head_hash and floor and floor_hash) or length ~= head - floor
  or (length > 0 and #redis.call('XREVRANGE', stream_key, '+', string.format('(%d-%d', head, head_epoch), 'COUNT', '1') > 0) then
  return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' }
end
-- end common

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

-- common: lock times
-- No lease of `seq lock` is longer. A time that is more than twice as far ahead is from before a step of the clock.
local LONGEST_LOCK_MS = 60000
local clock = redis.call('TIME')
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)
local function left_of(text)
  local left = (tonumber(string.match(text or '', '^%d+')) or 0) - now
  return (left > 0 and left <= 2 * LONGEST_LOCK_MS) and left or 0
end
local function after(ms) return string.format('%d', now + ms) end
-- end common

local first = redis.pcall('HDEL', admission_key, 'pending', 'pending_owner', 'pending_epoch', 'challenge')
if type(first) == 'table' then return first end
must('SET', lock_key, owner, 'PX', ttl_ms)
must('SET', epoch_key, writer_epoch_text)
must('HSET', admission_key, 'incarnation', nonce, 'claimant', owner)
-- I14: the former memory may have held a lease of `seq lock`. There are none below format level 2.
if record[2] ~= node_id then must('HSET', admission_key, 'locks_doubt', after(LONGEST_LOCK_MS) .. ' blind') end
return { 'accepted', nonce, string.format('%d', head), string.format('%d', head_epoch), head_hash, string.format('%d', floor), floor_hash }
