-- clear_request: remove the request with this id. A request with another id stays.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 request
-- ARGV 1 cluster · 2 node · 3 id
-- accepted: incarnation
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A repeated call is accepted and changes nothing. docs/PROTOCOL.md section 4.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local request_key = KEYS[5]
local cluster, node_id, id = ARGV[1], ARGV[2], ARGV[3]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua

if id == '' then return bad('id') end

-- include common/run_id.lua
-- include common/admission.lua

local waiting = redis.pcall('HGET', request_key, 'id')
if type(waiting) == 'table' then return failed(waiting, request_key) end
if waiting == id then
  local first = redis.pcall('DEL', request_key)
  if type(first) == 'table' then return first end
end
return { 'accepted', incarnation }
