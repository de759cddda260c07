-- note_cordon: store the cordon mark of one sequencer if it is newer than the stored one, and return the stored mark.
-- KEYS 1 admission · 2 cordons
-- ARGV 1 cluster · 2 node · 3 id · 4 mark
-- accepted: incarnation · mark
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A mark begins with its version, and an empty `mark` only reads. No safety rule depends on a cordon, so the node need
-- not be admitted. The results of checks have the same form, and their callers pass that key as KEYS 2.
-- docs/PROTOCOL.md sections 2 and 5.
local admission_key, cordons_key = KEYS[1], KEYS[2]
local cluster, node_id, id, mark = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

-- include common/node.lua
-- include common/refusals.lua
-- include common/writes.lua

local MAX_BYTES, MAX_DIGITS = 4096, 15

local function version_of(text)
  local digits = string.match(text, '^(%d+) ')
  return digits and #digits <= MAX_DIGITS and tonumber(digits) or 0
end

if #mark > MAX_BYTES then return bad('mark') end

-- include common/identity.lua

local stored = redis.pcall('HGET', cordons_key, id) or ''
if type(stored) == 'table' then return failed(stored, cordons_key) end
if version_of(mark) <= version_of(stored) then return { 'accepted', incarnation, stored } end

-- A full server refuses HSET only as the first write of a script.
local first = redis.pcall('HDEL', cordons_key, id)
if type(first) == 'table' then return first end
must('HSET', cordons_key, id, mark)
return { 'accepted', incarnation, mark }
