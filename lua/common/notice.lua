-- A format level locks older releases out: their scripts compare the whole field `node`, and their messages quote it.
-- They take a node's id from that field when it has none, so it holds one byte that no UTF-8 argument can match.
local NOTICES = { '', ' \183 format level 2 needs seq 0.2.0 or later', ' \183 format level 3 needs seq 0.3.0 or later', ' \183 format level 4 needs seq 0.5.0 or later', ' \183 format level 5 needs seq 0.6.0 or later' }
local function level_in(field, id) return field == id .. NOTICES[5] and 5 or field == id .. NOTICES[4] and 4 or field == id .. NOTICES[3] and 3 or field and field ~= id and 2 or 1 end
