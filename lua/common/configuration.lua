-- Who the nodes are (`<epoch>.<turn> <settings> | r1=<incarnation>@<address> …`). `earlier`: whether one version is earlier
-- than another; '' is the earliest.
local function earlier(one, other)
  local epoch, turn = string.match(one, '^(%d+)%.(%d+) ')
  local its_epoch, its_turn = string.match(other, '^(%d+)%.(%d+) ')
  if not its_epoch then return false end
  if not epoch then return true end
  epoch, its_epoch = tonumber(epoch), tonumber(its_epoch)
  return epoch < its_epoch or (epoch == its_epoch and tonumber(turn) < tonumber(its_turn))
end
