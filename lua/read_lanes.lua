-- read_lanes: entries of this node's lane registry, in no order, and the mark of its incarnation.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 lanes · 6 lane_index
-- ARGV 1 cluster · 2 node · 3 part · 4 selector
-- accepted: incarnation · epoch · config · mark · size · last · next · lane, entry, …
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- `part` is '' (all entries), `active` (those that are not removed), `named` (those of the names in `selector`) or
-- `removed` (one page after the cursor in `selector`). A cursor is `<incarnation>/<index> <position>`. `last` is the
-- cursor of the newest removal, or '' if no index was used, and `next` is the cursor after the page. Only `removed`
-- writes, to rebuild an index that an older release or an edit by hand has made incomplete.
-- The node remembers the registry when the mark is the incarnation, or when that is the bootstrap's (it has a dot).
-- docs/PROTOCOL.md section 2.
local lock_key, epoch_key, admission_key, stream_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local lanes_key, lane_index_key = KEYS[5], KEYS[6]
local cluster, node_id, part, selector = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

-- include common/node.lua
-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua
-- include common/lane_index.lua

local PAGE_SIZE = 256
if part ~= '' and part ~= 'active' and part ~= 'named' and part ~= 'removed' then return bad('part') end

-- include common/run_id.lua
-- include common/admission.lua

local mark = redis.pcall('HGET', lanes_key, MARK)
if type(mark) == 'table' then return failed(mark, lanes_key) end
local config = redis.pcall('HGET', admission_key, 'config')
if type(config) == 'table' then return config end
local size = redis.call('HLEN', lanes_key) - (mark and 1 or 0)
local is_indexed = part ~= '' and redis.pcall('ZCARD', lane_index_key) == size + 1 and score_at(0) < 0

if part == 'removed' and not is_indexed and size > 0 then
  local all, time, batch, position = redis.call('HGETALL', lanes_key), redis.call('TIME'), {}, 0
  local first = redis.pcall('DEL', lane_index_key)
  if type(first) == 'table' then return first end
  must('ZADD', lane_index_key, built_score(time), BUILT)
  for at = 1, #all, 2 do
    if all[at] ~= MARK then
      local removed = is_removed(all[at], all[at + 1])
      if removed then position = position + 1 end
      batch[#batch + 1] = removed and string.format('%d', position) or '0'
      batch[#batch + 1] = all[at]
    end
    if #batch >= 2000 or (#batch > 0 and at + 1 == #all) then
      must('ZADD', lane_index_key, unpack(batch))
      batch = {}
    end
  end
  is_indexed = true
end

local index_id = is_indexed and string.format('%s/%.0f', incarnation, -score_at(0))
local function cursor_at(position) return is_indexed and string.format('%s %d', index_id, position) or '' end
local last = cursor_at(math.max(0, score_at(-1)))
local answer = { 'accepted', incarnation, string.format('%d', epoch), config or '', mark or '', string.format('%d', size), last, last }
local function add(name, text)
  if not text or name == MARK then return end
  answer[#answer + 1] = name
  answer[#answer + 1] = text
end

if part == 'named' then
  for name in string.gmatch(selector, '%S+') do add(name, must('HGET', lanes_key, name)) end
elseif part == 'active' and is_indexed then
  for _, name in ipairs(must('ZRANGE', lane_index_key, 0, 0, 'BYSCORE')) do add(name, must('HGET', lanes_key, name)) end
elseif part == 'removed' and is_indexed then
  local id, position = string.match(selector, '^(%S+) (%d+)$')
  local page = must('ZRANGE', lane_index_key, '(' .. (id == index_id and position or '0'), '+inf', 'BYSCORE', 'LIMIT', 0, PAGE_SIZE, 'WITHSCORES')
  for at = 1, #page, 2 do add(page[at], must('HGET', lanes_key, page[at])) end
  if #page > 0 then answer[8] = cursor_at(tonumber(page[#page])) end
else
  local all = must('HGETALL', lanes_key)
  for at = 1, #all, 2 do
    if part == '' or not is_removed(all[at], all[at + 1]) then add(all[at], all[at + 1]) end
  end
end
return answer
