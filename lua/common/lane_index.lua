-- The index of the lane registry scores each removed lane by its position in the order of removal, and other lanes
-- with 0. The member BUILT has the negated time at which the index was built, so a cursor fits only one index.
local MARK, BUILT = '+memory', '+built'
-- Every reader needs the entry that marks a lost registry, so it counts as active.
local function is_removed(name, text) return name ~= '-list-was-lost-' and string.find(text, '^%d+ removed ') ~= nil end
local function score_at(rank)
  local found = redis.pcall('ZRANGE', lane_index_key, rank, rank, 'WITHSCORES')
  return tonumber(found[2] or '0')
end
local function built_score(time) return string.format('-%d%06d', time[1], time[2]) end
