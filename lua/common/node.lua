-- The id in a record's field `node`. At format level 2 a notice follows it. A later level matches no id.
local function id_in(field) return field and (string.match(field, '^(%S+) %S+ format level 2 ') or field) end
