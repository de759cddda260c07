-- What the operator saw must still be true: '=<leader id>' ('=' for no leader) and the node's epoch; '' checks nothing.
local leader = lock and (string.match(lock, '^(.*)/') or lock) or ''
if expect_leader ~= '' and expect_leader ~= '=' .. leader then
  return { 'refused', 'EXPECTATION', 'why', 'leader', 'actual', leader }
end
if expect_epoch ~= '' and whole(expect_epoch) ~= epoch then
  return { 'refused', 'EXPECTATION', 'why', 'epoch', 'actual', string.format('%d', epoch) }
end
