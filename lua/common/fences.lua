-- A fence may be too large for a double, so it stays a text. One that no cluster can have reached counts as none.
local function is_fence(text)
  return text and find(text, '^[1-9]%d*$') ~= nil and (#text < 19 or (#text == 19 and text < '9200000000000000000'))
end
local function higher(one, other)
  if not is_fence(one) then return is_fence(other) and other or '0' end
  if not is_fence(other) or #one > #other or (#one == #other and one > other) then return one end
  return other
end
