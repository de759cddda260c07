-- Asks without an entry in the ACL log. acl_check_cmd raises an error for a command that the server does not have.
local function may_call(...)
  if not redis.acl_check_cmd then return true end
  local is_known, is_allowed = pcall(redis.acl_check_cmd, ...)
  return is_known and is_allowed
end
-- The index of the streams that were set aside after a restart, oldest first. They yield their memory to blocks
-- without a second copy (section 6). A member is `<bytes> <key>`, and its score is the running total of the bytes.
-- All lanes of a server share one index, because they share its memory. A user whose ACL rule covers one lane only has
-- an index in that lane.
local function expendable_index()
  local own = string.sub(admission_key, 1, -#'node:admission' - 1) .. 'expendable'
  for _, index in ipairs({ 'seq:expendable', own }) do
    local may_use = may_call('ZRANGE', index, '0', '0') and may_call('ZADD', index, '0', 'member')
    if may_use and type(redis.pcall('ZCARD', index)) == 'number' then return index end
  end
end
-- Drops the oldest members whose stream is gone, and deletes the oldest streams until `wanted_bytes` are freed. Returns
-- the bytes that were freed, and those that are left. It must follow the script's first write.
local function free_expendable(index, wanted_bytes)
  local MAX_STEPS = 128
  local freed = 0
  for step = 1, MAX_STEPS do
    local oldest = must('ZRANGE', index, 0, 0, 'WITHSCORES')
    if #oldest == 0 then return freed, 0 end
    local bytes, key = string.match(oldest[1], '^(%d+) (seq:.*block:orphans:.+)$')
    local exists = key and redis.pcall('EXISTS', key) == 1
    if step == MAX_STEPS or (exists and freed >= wanted_bytes) then
      return freed, must('ZRANGE', index, -1, -1, 'WITHSCORES')[2] - oldest[2] + (bytes or 0)
    end
    if exists and redis.pcall('DEL', key) == 1 then freed = freed + bytes end
    must('ZREMRANGEBYRANK', index, 0, 0)
  end
end
