-- Hash and parent of a raw entry {id, {field, value, …}}; nil for a missing field.
local function named(entry)
  local hash, parent
  for i = 1, #entry[2], 2 do
    if entry[2][i] == 'hash' then hash = entry[2][i + 1] elseif entry[2][i] == 'parent' then parent = entry[2][i + 1] end
  end
  return hash, parent
end
