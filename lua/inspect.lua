-- inspect: read everything small that this node knows, in one step. It writes nothing and refuses nothing.
-- The value is a flat list of names and values. A key of another type reads as absent and makes the node `damaged`.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 hold · 6 handover · 7 request · 8 sequencers · 9 sequencer · 10 orphans · 11 history · 12 start_reports · 13 cordons
-- ARGV 1 cluster · 2 node · 3 brief
-- accepted: incarnation · admission · why · run · time_ms · record · lock · lock_pttl · epoch · length · hold · hold_pttl · handover · handover_pttl · request · sequencers · absent · info · locks · history · start_reports · summaries · cordons · checks
-- refused: nothing of its own
-- A caller that does not know the cluster or the node id yet leaves it empty. Then the node is not called foreign
-- because of it. `brief` = 1 leaves `info` empty: four sections of INFO cost more than everything else, and a probe
-- before a promotion does not need them. No payload is read. Presence records are found through their index. `absent`
-- names the sequencers of the index whose record has expired, each with the time at which it was last written.
-- `locks` is 1 in a default lane without blocks, on a node that knows a fence of `seq lock`.
-- `brief` also leaves `summaries` empty. docs/PROTOCOL.md sections 4, 8, 9.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local hold_key, handover_key, request_key, sequencers_key = KEYS[5], KEYS[6], KEYS[7], KEYS[8]
local sequencer_key, orphans_key, history_key, start_reports_key = KEYS[9], KEYS[10], KEYS[11], KEYS[12]
local cordons_key = KEYS[13]
-- The key is not an argument, because the brief probes of a fleet's lanes would all carry it.
local checks_key = string.sub(cordons_key, 1, -#'cordons' - 1) .. 'checks'
local cluster, node_id, brief = ARGV[1], ARGV[2], ARGV[3]

-- include common/node.lua
-- include common/numbers.lua
-- include common/run_id.lua

-- for all lanes
local INFO_FIELDS = {
  server = { 'redis_version', 'valkey_version', 'server_name', 'redis_mode', 'uptime_in_seconds', 'tcp_port' },
  memory = { 'used_memory', 'mem_not_counted_for_evict', 'maxmemory', 'maxmemory_policy' },
  persistence = { 'loading', 'aof_enabled', 'aof_last_write_status', 'aof_last_bgrewrite_status', 'aof_delayed_fsync', 'rdb_last_bgsave_status',
    'rdb_last_save_time', 'rdb_changes_since_last_save' },
  replication = { 'role', 'connected_slaves' },
  cluster = { 'cluster_enabled' },
}
local OWN_COMMANDS = { evalsha = true, exec = true, info = true, xadd = true, xrange = true, xrevrange = true, xread = true, xtrim = true }

-- A retired server refuses every call, whoever asks.
local function why_retired(named, moved_to)
  if moved_to == 'removed' then return 'the lane was removed: its data here is retired' end
  local from = 'it was retired from cluster ' .. string.sub(named, 9)
  return string.find(moved_to, '^%l+://') and from .. ': its successor is at ' .. moved_to or from .. ' and counts for nothing'
end

-- A process of many lanes writes a lane's record only when it changes, under `<id>+`. The record lives as long as the
-- one record of that very process, and takes its age from there. Each process is read once in a call.
local PROCESS, PROCESSES, FROM_PROCESS = 'seq:_fleet:sequencer:', 'seq:_fleet:sequencers', { 'seenAtMs', 'recordTtlMs', 'draining', 'cordoned' }
local processes = {}
local function process_of(id)
  if not processes[id] then
    local process = redis.pcall('HMGET', PROCESS .. id, 'instance', unpack(FROM_PROCESS))
    process.left = process[1] and redis.call('PTTL', PROCESS .. id)
    processes[id] = process
  end
  return processes[id]
end
-- Returns the record's ms to live; nil when the process is gone.
local function join_process(id, key, presence)
  local role, instance
  for i = 1, #presence, 2 do
    if presence[i] == 'role' then role = presence[i + 1] elseif presence[i] == 'instance' then instance = presence[i + 1] end
  end
  -- The last record of a lane that stops stands by itself: it may say why the process has gone.
  if role == 'stopping' then return redis.call('PTTL', key) end
  local process = process_of(id)
  if not process[1] or process[1] ~= instance then return nil end
  for i, field in ipairs(FROM_PROCESS) do
    presence[#presence + 1] = field
    presence[#presence + 1] = process[i + 1] or ''
  end
  return process.left
end
local function process_ended_at(id)
  if redis.pcall('EXISTS', PROCESS .. id) ~= 0 then return nil end
  local index = redis.pcall('ZRANGE', PROCESSES, 0, -1, 'WITHSCORES')
  for i = 1, #index, 2 do if index[i] == id then return index[i + 1] end end
end

local time_ms
local function now()
  if not time_ms then
    local time = redis.call('TIME')
    time_ms = string.format('%d', time[1] * 1000 + math.floor(time[2] / 1000))
  end
  return time_ms
end
-- end for all lanes

local mistyped = nil
local denied = nil
local function ask(key, command, ...)
  local reply = redis.pcall(command, key, ...)
  if type(reply) == 'table' and reply.err then
    if string.find(reply.err, 'WRONGTYPE', 1, true) then mistyped = mistyped or key else denied = denied or reply end
    return nil
  end
  return reply
end

local pairs_of_record = ask(admission_key, 'HGETALL') or {}
local lock = ask(lock_key, 'GET')
local token = ask(epoch_key, 'GET')
local length = ask(stream_key, 'XLEN') or 0
local hold, handover, request, start_reports, cordons, checks = {}, false, {}, {}, {}, {}
-- As a rule none of the six is there.
if ask(hold_key, 'EXISTS', handover_key, request_key, start_reports_key, cordons_key, checks_key) ~= 0 then
  hold = ask(hold_key, 'HGETALL') or {}
  handover = ask(handover_key, 'GET')
  request = ask(request_key, 'HGETALL') or {}
  -- A report, a cordon or a check never affects the node's admission, even if its key has another type.
  start_reports = redis.pcall('HGETALL', start_reports_key)
  cordons = redis.pcall('HGETALL', cordons_key)
  checks = redis.pcall('HGETALL', checks_key)
end
local ids = ask(sequencers_key, 'ZRANGE', 0, -1, 'WITHSCORES') or {}
if denied then return denied end

local info, save_failed = {}, false
local server, replication = redis.pcall('INFO', 'server'), redis.pcall('INFO', 'replication')
if run_id(server, replication) == '' and nameless.unsupported then return nameless end
for section, fields in pairs(brief == '1' and {} or INFO_FIELDS) do
  local text = section == 'server' and server or redis.pcall('INFO', section)
  if type(text) == 'table' then return text end
  for _, field in ipairs(fields) do
    local value = string.match(text, '\n' .. field .. ':([^\r\n]*)')
    if value then
      info[#info + 1] = field
      info[#info + 1] = value
      save_failed = save_failed or value == 'err'
    end
  end
end

-- What the server spends its time on. It is optional, because a proxy may lack these sections. The commands that seq
-- spends its own time in, and those that have taken less than 0.1 s in all, are left out.
if brief ~= '1' then
  local cpu, stats = redis.pcall('INFO', 'cpu'), redis.pcall('INFO', 'commandstats')
  for field, seconds in string.gmatch(type(cpu) == 'string' and cpu or '', '(used_cpu_%l+):([%d.]+)') do
    info[#info + 1] = field
    info[#info + 1] = seconds
  end
  for command, usec in string.gmatch(type(stats) == 'string' and stats or '', 'cmdstat_([^:]+):calls=%d+,usec=(%d+)') do
    if #usec > 5 and not OWN_COMMANDS[command] then
      info[#info + 1] = 'usec_' .. command
      info[#info + 1] = usec
    end
  end
end

-- INFO shows that a server may refuse writes, but not whether it does. Only such a server is asked, with a write that
-- can change nothing: no key bears the bare prefix of presence records.
if save_failed or (brief ~= '1' and string.find(replication, 'min_slaves_good_slaves', 1, true)) then
  local tried = redis.pcall('PEXPIRE', sequencer_key, 1)
  -- Redis 6.2 puts the place in the script before the word.
  local word = type(tried) == 'table' and string.match(tried.err, '%u%u+')
  if word == 'NOREPLICAS' or word == 'MISCONF' then
    info[#info + 1] = 'write_refusal'
    info[#info + 1] = word
  end
end

local record = {}
for i = 1, #pairs_of_record, 2 do record[pairs_of_record[i]] = pairs_of_record[i + 1] end
local run = run_id(server, replication, record.run)
local admission, why = 'admitted', ''
local epoch, head, head_epoch, floor = whole(token), whole(record.head), whole(record.head_epoch), whole(record.floor)
if mistyped then
  admission, why = 'damaged', mistyped .. ' holds another type'
elseif not record.cluster then
  local bare = #pairs_of_record == 0 and redis.call('EXISTS', lock_key, epoch_key, stream_key, orphans_key) == 0
  admission = bare and 'pristine' or 'wiped'
  why = bare and '' or 'keys of a former life without an admission record'
elseif string.sub(record.cluster, 1, 8) == 'retired:' then
  admission, why = 'foreign', why_retired(record.cluster, record.moved_to or '')
elseif cluster ~= '' and record.cluster ~= cluster then
  admission, why = 'foreign', 'the server holds the data of cluster ' .. record.cluster
elseif node_id ~= '' and id_in(record.node) ~= node_id then
  admission, why = 'foreign', 'the server was set up as node ' .. (id_in(record.node) or '')
elseif record.pending then
  admission = string.sub(record.pending, 1, 10) == 'bootstrap:' and 'bootstrap' or 'admitting'
  if record.run ~= run then why = 'the server restarted since' end
elseif run == '' then
  admission, why = 'restarted', 'it is a replica: what it holds is the data of another server'
elseif record.run ~= run then
  admission = 'restarted'
  why = string.sub(record.run or '', 1, 40) == string.sub(run, 1, 40)
    and 'the history of its data is not the one that was admitted: it was a replica in between, or a replica was attached to it'
    or 'the server process is not the one that was admitted'
elseif not token then
  admission, why = 'damaged', 'the epoch key is gone'
elseif not epoch and string.find(token, '^[1-9]%d+$') then
  admission, why = 'damaged', string.format('the epoch key holds %s: no term can have reached it', string.sub(token, 1, 40))
elseif not (epoch and head and head_epoch and floor and record.incarnation and record.claimant and record.head_hash and record.floor_hash) then
  admission, why = 'damaged', 'the admission record or the epoch key is incomplete or not a number'
else
  local damage = stream_damage(stream_key, length, head, head_epoch, floor)
  if damage == 'length' then
    admission, why = 'damaged', string.format('the stream holds %d entries, the record says %d', length, head - floor)
  elseif damage then
    admission, why = 'damaged', string.format('the stream reaches above the head of the record, %d-%d', head, head_epoch)
  end
end

local sequencers, absent = {}, {}
for i = 1, #ids, 2 do
  local key, seen_at, left = sequencer_key .. ids[i], ids[i + 1], nil
  local id = string.match(ids[i], '^(.+)%+$') or ids[i]
  local presence = redis.pcall('HGETALL', key)
  if #presence > 0 and id == ids[i] then
    left = redis.call('PTTL', key)
  elseif #presence > 0 then
    left = join_process(id, key, presence)
    seen_at = not left and process_ended_at(id) or seen_at
  end
  if left then
    sequencers[#sequencers + 1] = { id, left, presence }
  elseif not presence.err and whole(seen_at) then
    absent[#absent + 1] = { id, seen_at, id ~= ids[i] and 'many' or '' }
  end
end

-- The key is not declared, because a user whose ACL rule is older than the locks must still be able to inspect.
local lock_fence = head == 0 and admission_key == 'seq:node:admission' and redis.pcall('HGET', 'seq:locks', '+fence')
local locks = (type(lock_fence) == 'string' and lock_fence ~= '0') and 1 or 0

local history = redis.pcall('GET', history_key)
-- The key is not an argument, because the brief probes of a fleet's lanes would all carry it.
local summaries = brief == '1' and {} or redis.pcall('HGETALL', string.sub(sequencers_key, 1, -#'sequencers' - 1) .. 'ops:summaries')

return { 'accepted', record.incarnation or '',
  'admission', admission, 'why', why, 'run', run,
  'time_ms', now(),
  'record', pairs_of_record,
  'lock', lock or '', 'lock_pttl', redis.call('PTTL', lock_key),
  'epoch', token or '', 'length', length,
  'hold', hold, 'hold_pttl', #hold == 0 and -2 or redis.call('PTTL', hold_key),
  'handover', handover or '', 'handover_pttl', handover and redis.call('PTTL', handover_key) or -2,
  'request', request, 'sequencers', sequencers, 'absent', absent, 'info', info, 'locks', locks,
  'history', type(history) == 'string' and history or '', 'start_reports', start_reports.err and {} or start_reports,
  'summaries', summaries.err and {} or summaries, 'cordons', cordons.err and {} or cordons, 'checks', checks.err and {} or checks }
