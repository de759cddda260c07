-- read_lanes: the lane registry of this node: every lane with its entry, in no order; and the mark of its incarnation.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 lanes
-- ARGV 1 cluster · 2 node
-- accepted: incarnation · epoch · config · mark · lane, entry, …
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- The node remembers the registry when the mark is the incarnation, or when that is the bootstrap's (it has a dot).
-- docs/PROTOCOL.md section 2.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local lanes_key = KEYS[5]
local cluster, node_id = ARGV[1], ARGV[2]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/run_id.lua
-- include common/admission.lua

local all = redis.pcall('HGETALL', lanes_key)
if all.err then return failed(all, lanes_key) end
local config = redis.pcall('HGET', admission_key, 'config')
if type(config) == 'table' then return config end
local answer = { 'accepted', incarnation, string.format('%d', epoch), config or '', '' }
for index = 1, #all, 2 do
  if all[index] == '+memory' then
    answer[5] = all[index + 1]
  else
    answer[#answer + 1] = all[index]
    answer[#answer + 1] = all[index + 1]
  end
end
return answer
