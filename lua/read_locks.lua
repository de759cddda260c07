-- read_locks: the leases of `seq lock` on this node: that of one name, or all of them when the name is empty.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 locks
-- ARGV 1 cluster · 2 node · 3 name
-- accepted: incarnation · config · time_ms · fence · doubt_ms · blind · busy_ms · longest_ms · name, owner, fence, left_ms, …
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- longest_ms covers every name, and busy_ms. docs/PROTOCOL.md section 13.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local locks_key = KEYS[5]
local cluster, node_id, name = ARGV[1], ARGV[2], ARGV[3]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/fences.lua

if not name then return bad('name') end

-- include common/run_id.lua
-- include common/admission.lua
-- include common/lock_times.lua

local noted = redis.call('HMGET', admission_key, 'config', 'locks_doubt')
local all = redis.pcall('HGETALL', locks_key)
if all.err then return failed(all, locks_key) end
local doubt = left_of(noted[2])
local blind = (doubt > 0 and not find(noted[2], ' sees$')) and 1 or 0
local answer = { 'accepted', incarnation, noted[1] or '', after(0), '0', doubt, blind, 0, 0 }
for index = 1, #all, 2 do
  local field, text = all[index], all[index + 1]
  if field == '+fence' then
    answer[5] = higher(text, nil)
  else
    local left = left_of(text)
    local its_fence, holder = string.match(text, '^%d+ (%d+) (.+)$')
    answer[9] = math.max(answer[9], left)
    if field == '+busy' then
      answer[8] = left
    elseif left > 0 and holder and (name == '' or name == field) then
      for _, value in ipairs({ field, holder, its_fence, left }) do answer[#answer + 1] = value end
    end
  end
end
return answer
