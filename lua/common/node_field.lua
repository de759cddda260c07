-- The field `node` of a record that holds this configuration. The level of a record never falls.
local function node_field(field, configuration)
  local raised = (field and field ~= node_id) or string.find(configuration, ' format=2 ', 1, true)
  return raised and node_id .. NOTICE or node_id
end
