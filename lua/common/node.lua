-- The id in a record's field `node`. At format levels 2 to 5 a notice follows it. A later level matches no id.
local function id_in(field) return field and (string.match(field, '^(%S+) %S+ format level [2-5] ') or field) end
