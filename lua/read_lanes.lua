-- read_lanes: entries of this node's lane registry, in no order, and the mark of its incarnation.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 stream · 5 lanes · 6 lane_index
-- ARGV 1 cluster · 2 node · 3 part · 4 selector
-- accepted: incarnation · epoch · config · mark · size · last · next · lane, entry, …
-- refused: WRONG_CLUSTER (why: cluster, node; actual) · NOT_ADMITTED (why: wiped, restarted, damaged, bootstrap, admitting) · BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- `part` is '' (all entries), `active` (those that are not removed), `named` (those of the names in `selector`) or
-- `removed` (one page after the cursor in `selector`). A cursor is `<incarnation>/<index> <position>`. `last` is the
-- cursor of the newest removal, or '' if no index was used, and `next` is the cursor after the page. `removed`,
-- and `active` with the selector `indexed`, first rebuild an index that a write without it or an edit by hand has made
-- incomplete. Each call does one step of that, and returns no entries until it is done. No other call writes.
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

local PAGE_SIZE, INDEX_STEP = 256, 1000
if part ~= '' and part ~= 'active' and part ~= 'named' and part ~= 'removed' then return bad('part') end

-- include common/run_id.lua
-- include common/admission.lua

local mark = redis.pcall('HGET', lanes_key, MARK)
if type(mark) == 'table' then return failed(mark, lanes_key) end
local config = redis.pcall('HGET', admission_key, 'config')
if type(config) == 'table' then return config end
local size = redis.call('HLEN', lanes_key) - (mark and 1 or 0)
-- While the index is being built, its second member has the score -1 - (the cursor of HSCAN).
local function has_index() return redis.pcall('ZCARD', lane_index_key) == size + 1 and score_at(0) < 0 and score_at(1) >= 0 end
local needs_index = part == 'removed' or (part == 'active' and selector == 'indexed')

if needs_index and size > 0 and not has_index() then
  local is_building, time = score_at(1) < 0, redis.call('TIME')
  local cursor = string.format('%.0f', is_building and -1 - score_at(1) or 0)
  local scan = size > INDEX_STEP and redis.pcall('HSCAN', lanes_key, cursor, 'COUNT', INDEX_STEP)
  -- The ACL rule does not include HSCAN. Without that right, the index is built in one step.
  if not scan or scan.err then scan = { '0', redis.call('HGETALL', lanes_key) } end
  local first = redis.pcall(unpack(is_building and { 'ZREMRANGEBYRANK', lane_index_key, 1, 1 } or { 'DEL', lane_index_key }))
  if type(first) == 'table' then return first end
  must('ZADD', lane_index_key, 'NX', built_score(time), BUILT)
  if scan[1] ~= '0' then must('ZADD', lane_index_key, string.format('%.0f', -1 - tonumber(scan[1])), '+scan') end
  local all, batch, position = scan[2], {}, math.max(0, score_at(-1))
  for at = 1, #all, 2 do
    if all[at] ~= MARK then
      local removed = is_removed(all[at], all[at + 1])
      if removed then position = position + 1 end
      batch[#batch + 1] = removed and string.format('%d', position) or '0'
      batch[#batch + 1] = all[at]
    end
    if #batch >= 2 * INDEX_STEP or (#batch > 0 and at + 1 == #all) then
      must('ZADD', lane_index_key, 'NX', unpack(batch))
      batch = {}
    end
  end
end

local is_indexed = part ~= '' and has_index()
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
elseif not needs_index then
  local all = must('HGETALL', lanes_key)
  for at = 1, #all, 2 do
    if part == '' or not is_removed(all[at], all[at + 1]) then add(all[at], all[at + 1]) end
  end
end
return answer
