-- The field `node` of a record that holds this configuration. The level of a record never falls.
local function node_field(field, configuration)
  local agreed = tonumber(string.match(configuration, ' format=([2-5]) ') or '1')
  return node_id .. NOTICES[math.max(level_in(field, node_id), agreed)]
end
