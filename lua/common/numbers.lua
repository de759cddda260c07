-- A number of the protocol: digits only, no leading zero, at most 2^48; nil otherwise. No cluster counts up to 2^48. A
-- larger number was written by hand or by mistake. To count on from it would leave the range in which a double is
-- exact.
local find, tonumber = string.find, tonumber
local function whole(text)
  if text == '0' then return 0 end
  if not text or text == '' or #text > 15 or not find(text, '^[1-9][0-9]*$') then return nil end
  local value = text + 0 -- Cheaper than a call of tonumber.
  if value > 281474976710656 then return nil end
  return value
end
