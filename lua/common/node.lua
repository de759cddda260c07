-- The id in a record's field `node`. At format levels 2 and 3 a notice follows it. A later level matches no id.
local function id_in(field) return field and (string.match(field, '^(%S+) %S+ format level [23] ') or field) end
