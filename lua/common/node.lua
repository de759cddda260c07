-- The id in a record's field `node`. At format levels 2 to 4 a notice follows it. A later level matches no id.
local function id_in(field) return field and (string.match(field, '^(%S+) %S+ format level [234] ') or field) end
