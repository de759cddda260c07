-- claim: raise this node to the term's epoch and read its head, in one step. acquire_ttl_ms also takes a free lock. The
-- node notes the configuration that the term counts by (config). It refuses a term whose configuration is earlier than
-- the one that the node knows, or another one of the same version. It also refuses a term whose configuration counts
-- another incarnation of this node. A configuration without this node is noted: it ends what the node was good for.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream
-- ARGV 1 cluster · 2 node · 3 owner · 4 writer_epoch_text · 5 acquire_ttl_ms · 6 config
-- accepted: incarnation · head · head_epoch · head_hash · floor · floor_hash
-- refused: FENCING_ERROR (check: lock, holder; or check: epoch, epoch) · CONFIG_STALE (actual: the configuration it knows; why: other, when both have one version) · NOT_MEMBER (actual: its incarnation) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- Keeps I1, I3, I13: after a claim no older term can change the head that is returned. A claim may be repeated.
-- docs/PROTOCOL.md sections 4, 5.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local cluster, node_id, owner, writer_epoch_text, acquire_ttl_ms = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local config = ARGV[6]

-- include common/node.lua
-- include common/notice.lua
-- include common/node_field.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/owners.lua

local writer_epoch, acquire_ttl = whole(writer_epoch_text), whole(acquire_ttl_ms)
if not is_owner(owner) then return bad('owner') end
if not writer_epoch then return bad('epoch') end
if acquire_ttl_ms ~= '' and (not acquire_ttl or acquire_ttl == 0) then return bad('acquire_ttl_ms') end
if not config or #config > 16384 or (config ~= '' and not string.find(config, '^%d+%.%d+ ')) then return bad('config') end

-- include common/run_id.lua
-- include common/admission.lua

local acquiring = acquire_ttl and not lock
if acquiring then lock = owner end
-- include common/fencing.lua

-- include common/configuration.lua

-- Two configurations of one version that differ by more than addresses: one of them was written by hand, or operators
-- have said of two lists that each is complete.
local function contradicts(one, other)
  return not earlier(other, one) and string.gsub(one, '@%S+', '') ~= string.gsub(other, '@%S+', '')
end

local here = redis.pcall('HGET', admission_key, 'config')
if type(here) == 'table' then return here end
here = here or ''
if earlier(config, here) then return { 'refused', 'CONFIG_STALE', 'actual', here } end
if contradicts(config, here) then return { 'refused', 'CONFIG_STALE', 'why', 'other', 'actual', here } end
if config ~= '' then
  local _, last = find(config, ' ' .. node_id .. '=', find(config, '|', 1, true) or #config, true)
  if last and string.match(config, '^[^@ ]+', last + 1) ~= incarnation then
    return { 'refused', 'NOT_MEMBER', 'actual', incarnation }
  end
end

-- I14: after a change of the members, a quorum may lack every node that knows of a lease of `seq lock`. Quorums meet
-- across one removal, so the node may then still say what it knows. A node that joins, or a second removal, is blind.
local function doubt_about_locks()
  local before, members = string.match(here, '|(.*)'), string.match(config, '|(.*)')
  if not before or not members then return nil end
  local joins, removed = not find(before, ' ' .. node_id .. '=', 1, true), 0
  for member in string.gmatch(before, ' [^ =]+=') do
    if not find(members, member, 1, true) then removed = removed + 1 end
  end
  if removed == 0 and not joins then return nil end
  -- include common/lock_times.lua
  local sees = removed == 1 and not joins and left_of(redis.call('HGET', admission_key, 'locks_doubt')) == 0
  return after(LONGEST_LOCK_MS) .. (sees and ' sees' or ' blind')
end

-- A stored record without `+` names the data in another form (common/run_id.lua). The claim rewrites it.
local renamed = not string.find(record[3], '+', 1, true) and run_id(server, replication)
local field = node_field(record[2], config)
local doubt = here ~= config and doubt_about_locks()
if acquiring or writer_epoch > epoch or here ~= config or renamed or field ~= record[2] then
  local first = redis.pcall('HDEL', admission_key, 'claimant')
  if type(first) == 'table' then return first end
  if acquiring then must('SET', lock_key, owner, 'PX', acquire_ttl_ms) end
  must('SET', epoch_key, string.format('%d', writer_epoch))
  must('HSET', admission_key, 'claimant', owner)
  if here ~= config then must('HSET', admission_key, 'config', config) end
  if field ~= record[2] then must('HSET', admission_key, 'node', field) end
  if doubt then must('HSET', admission_key, 'locks_doubt', doubt) end
  if renamed then must('HSET', admission_key, 'run', renamed) end
end
return { 'accepted', incarnation, record[6], record[7], head_hash, record[9], floor_hash }
