-- report_start: write the report of a sequencer that cannot start, and delete the reports that it replaces. The script
-- works on a node in any state, also on one of another cluster, and changes no other key.
-- KEYS 1 start_reports
-- ARGV 1 cluster · 2 node · 3 name · 4 text · 5 ttl_ms · 6 drop
-- accepted: incarnation
-- refused: BAD_ARGUMENT (why) · WRONG_TYPE (why)
-- A report is the field `name`, with the value `<written at> <expires at> <text>` in the server's ms. An empty `name`
-- writes none. `drop` has names with spaces between them. Keeps I18. docs/PROTOCOL.md section 8.
local start_reports_key = KEYS[1]
local name, text, ttl_ms, drop = ARGV[3], ARGV[4], ARGV[5], ARGV[6]

-- include common/numbers.lua
-- include common/refusals.lua
-- include common/writes.lua

local MAX_REPORTS, MAX_TEXT_BYTES = 64, 8192

local ttl = whole(ttl_ms)
if not ttl then return bad('ttl_ms') end
if #text > MAX_TEXT_BYTES then return bad('text') end
local stored = redis.pcall('HGETALL', start_reports_key)
if stored.err then return failed(stored, start_reports_key) end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

local kept, deleted = {}, { name }
for at = 1, #stored, 2 do
  local expires = tonumber(string.match(stored[at + 1], '^%d+ (%d+) ')) or 0
  if expires <= now or string.find(' ' .. name .. ' ' .. drop .. ' ', ' ' .. stored[at] .. ' ', 1, true) then
    deleted[#deleted + 1] = stored[at]
  else
    kept[#kept + 1] = { name = stored[at], expires = expires }
  end
end
-- Reports of a chain live longest, so they are evicted last.
table.sort(kept, function(a, b) return a.expires > b.expires end)
if name ~= '' and #kept >= MAX_REPORTS then deleted[#deleted + 1] = kept[#kept].name end

-- A full server refuses HSET only as the first write of a script.
local first = redis.pcall('HDEL', start_reports_key, unpack(deleted))
if type(first) == 'table' then return first end
if name ~= '' then
  must('HSET', start_reports_key, name, string.format('%d %d ', now, now + ttl) .. text)
  must('PEXPIRE', start_reports_key, string.format('%d', math.max(ttl, kept[1] and kept[1].expires - now or 0)))
end
return { 'accepted', '' }
