-- note_lanes: store entries of the lane registry. Of two entries for one lane the higher version stays, then the
-- greater writer. So the order in which entries arrive does not matter, and a repeated call changes nothing.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 lanes · 6 lane_index
-- ARGV 1 cluster · 2 node · 3 version · 4 fills · 5 marks · 6 …pairs
-- accepted: incarnation · changed
-- refused: CONFIG_STALE (actual) · EXPECTATION (why: lanes, incarnation; actual) · WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A pair is a lane and `<version> <state> <writer, hex> at=<ms> by=<who> …`. A node takes entries only while it
-- remembers the registry: its incarnation is that of the bootstrap, or its mark names the incarnation that counts. `fills` names
-- an incarnation without a mark, which gets what the others have. With `marks` this call is the last one, and sets the mark.
-- `version` is that of the configuration that the caller counts by. docs/PROTOCOL.md section 2.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local lanes_key, lane_index_key = KEYS[5], KEYS[6]
local cluster, node_id, version, fills, marks, given = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5], ARGV

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/lane_index.lua

local MOST_PAIRS, MOST_BYTES = 128, 512
local STATES = { open = true, closed = true, removed = true }

-- The version and the writer of an entry. A text that no version of seq wrote has none, and every entry replaces it.
local function rank_of(text)
  if not text or #text > MOST_BYTES then return nil end
  local count, state, writer, at, rest = string.match(text, '^(%d+) (%l+) ([0-9a-f]+) at=(%d+) by=([%w%p][%w%p ]*)$')
  count = whole(count)
  if not count or not STATES[state] or not whole(at) then return nil end
  return count, writer
end

if not marks or not find(version, '^%d*%.?%d*$') then return bad('version') end
if marks ~= '0' and marks ~= '1' then return bad('marks') end
if marks == '1' and fills == '' then return bad('fills') end
if #given % 2 ~= 1 or #given > 5 + 2 * MOST_PAIRS or (#given == 5 and marks == '0') then return bad('pairs') end
local names = {}
for at = 6, #given, 2 do
  local name = given[at]
  if #name > 64 or not find(name, '^[%w_.-]+$') then return bad('lane') end
  if not rank_of(given[at + 1]) then return bad('entry') end
  names[#names + 1] = name
end

-- include common/run_id.lua
-- include common/admission.lua

local stored = redis.pcall('HMGET', lanes_key, MARK, unpack(names))
if stored.err then return failed(stored, lanes_key) end
local config = redis.pcall('HGET', admission_key, 'config')
if type(config) == 'table' then return config end
config = config or ''
if version ~= (string.match(config, '^%S+') or '') then return { 'refused', 'CONFIG_STALE', 'actual', config } end
if fills == '' then
  if stored[1] ~= incarnation and not find(incarnation, '.', 1, true) then
    return { 'refused', 'EXPECTATION', 'why', 'lanes', 'actual', stored[1] or '' }
  end
elseif fills ~= incarnation then
  return { 'refused', 'EXPECTATION', 'why', 'incarnation', 'actual', incarnation }
end

local size = redis.call('HLEN', lanes_key) - (stored[1] and 1 or 0)
local time = redis.call('TIME')
local position = size == 0 and 0 or math.max(0, score_at(-1))
local changes, scores, count, opens = {}, {}, 0, false
for index, name in ipairs(names) do
  local text = given[2 * index + 5]
  local its_version, writer = rank_of(text)
  local known, known_writer = rank_of(stored[index + 1])
  if not known or its_version > known or (its_version == known and writer > known_writer) then
    changes[#changes + 1] = name
    changes[#changes + 1] = text
    count = count + 1
    if is_removed(name, text) then position = position + 1 end
    scores[#scores + 1] = is_removed(name, text) and string.format('%d', position) or '0'
    scores[#scores + 1] = name
    opens = opens or find(text, '^%d+ open ') ~= nil
  end
end
if marks == '1' then
  changes[#changes + 1] = MARK
  changes[#changes + 1] = incarnation
end
if #changes > 0 then
  -- A full server refuses HSET only as the first write of a script. Closing and removing lanes frees memory.
  if not opens and fills == '' then redis.pcall('HDEL', lanes_key, '') end
  local first = redis.pcall('HSET', lanes_key, unpack(changes))
  if type(first) == 'table' then return first end
end
if count > 0 then
  if size == 0 then
    must('DEL', lane_index_key)
    must('ZADD', lane_index_key, built_score(time), BUILT)
  end
  if score_at(0) < 0 then must('ZADD', lane_index_key, unpack(scores)) end
  -- A hint for the processes of a fleet. They also poll, so a user without the right to publish only makes them late.
  if fills == '' then redis.pcall('PUBLISH', 'seq:_fleet:hints', 'request') end
end
return { 'accepted', incarnation, string.format('%d', count) }
