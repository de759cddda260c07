-- Format level 2 locks older releases out: their scripts compare the whole field `node`, and their messages quote it.
-- They take a node's id from that field when it has none, so it holds one byte that no UTF-8 argument can match.
local NOTICE = ' \183 format level 2 needs seq 0.2.0 or later'
