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
-- common: fences
-- A fence may be too large for a double, so it stays a text. One that no cluster can have reached counts as none.
local function is_fence(text)
  return text and find(text, '^[1-9]%d*$') ~= nil and (#text < 19 or (#text == 19 and text < '9200000000000000000'))
end
local function higher(one, other)
  if not is_fence(one) then return is_fence(other) and other or '0' end
  if not is_fence(other) or #one > #other or (#one == #other and one > other) then return one end
  return other
end
-- end common

local busy = whole(busy_ms)
if fence ~= '0' and not is_fence(fence) then return bad('fence') end
if busy_ms ~= '' and (not busy or busy > 120000) then return bad('busy_ms') end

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
-- common: admission
-- First identity, then whether this server's memory is known to be intact (section 8). No payload is read: XLEN and the
-- absence of entries above the head show every cut, hole and stray entry that Redis itself can make.
local record = redis.pcall('HMGET', admission_key, 'cluster', 'node', 'run', 'incarnation', 'claimant',
  'head', 'head_epoch', 'head_hash', 'floor', 'floor_hash', 'pending')
if record.err then return failed(record, admission_key) end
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
local length = redis.pcall('XLEN', stream_key)
if type(length) == 'table' then return failed(length, stream_key) end
if not record[1] then return { 'refused', 'NOT_ADMITTED', 'why', 'wiped' } end
if record[1] ~= cluster then return { 'refused', 'WRONG_CLUSTER', 'why', 'cluster', 'actual', record[1] } end
if id_in(record[2]) ~= node_id then return { 'refused', 'WRONG_CLUSTER', 'why', 'node', 'actual', record[2] or '' } end
if record[11] then
  return { 'refused', 'NOT_ADMITTED', 'why', string.sub(record[11], 1, 10) == 'bootstrap:' and 'bootstrap' or 'admitting' }
end
local server, replication = redis.pcall('INFO', 'server'), redis.pcall('INFO', 'replication')
local memory = run_id(server, replication, record[3])
if memory == '' then return nameless end
if record[3] ~= memory then return { 'refused', 'NOT_ADMITTED', 'why', 'restarted' } end
local incarnation, claimant, head_hash, floor_hash = record[4], record[5], record[8], record[10]
local epoch, head, head_epoch, floor = whole(token), whole(record[6]), whole(record[7]), whole(record[9])
if not (epoch and head and head_epoch and floor and incarnation and claimant and head_hash and floor_hash)
  or length ~= head - floor
  or (length > 0 and #redis.call('XREVRANGE', stream_key, '+', '(' .. record[6] .. '-' .. record[7], 'COUNT', '1') > 0) then
  return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' }
end
-- end common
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
