-- No lease of `seq lock` is longer. A time that is more than twice as far ahead is from before a step of the clock.
local LONGEST_LOCK_MS = 60000
local clock = redis.call('TIME')
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)
local function left_of(text)
  local left = (tonumber(string.match(text or '', '^%d+')) or 0) - now
  return (left > 0 and left <= 2 * LONGEST_LOCK_MS) and left or 0
end
local function after(ms) return string.format('%d', now + ms) end
