-- The name of this server's data: `<run id>+<master_replid>`, the server process and the history of its data. The
-- second part changes whenever another server's data may have replaced this server's data. No value ever comes back.
-- The name is '' for a replica and for a server that does not show both ids; `nameless` is then the error to return.
-- A stored record may have no `+`. It is compared in its own form until the next claim notes the new form.
local nameless = { err = 'READONLY a replica has no data of its own' }
local function unsupported(why)
  nameless = { err = 'UNSUPPORTED ' .. why, unsupported = true }
  return ''
end
local function id_after(text, name)
  local _, last = string.find(text, name, 1, true)
  local id = last and string.sub(text, last + 1, last + 40) or ''
  return #id == 40 and string.find(id, '^0*[1-9a-f][0-9a-f]*$') and id
end
local function run_id(server, replication, noted)
  if type(server) ~= 'string' then return unsupported('no-info ' .. tostring(server and server.err)) end
  if type(replication) ~= 'string' then return unsupported('no-info ' .. tostring(replication and replication.err)) end
  if string.find(replication, 'role:slave', 1, true) then return '' end
  local run, history = id_after(server, 'run_id:'), id_after(replication, 'master_replid:')
  if not run then return unsupported('no-memory-id run_id') end
  if not history then return unsupported('no-memory-id master_replid') end
  if not string.find(replication, 'role:master', 1, true) then return unsupported('no-memory-id role:master') end
  if not noted or string.find(noted, '+', 1, true) then return run .. '+' .. history end
  local former = id_after(replication, 'master_replid2:')
  if not former then return run end
  return run .. '/' .. former .. ':' .. (string.match(replication, 'second_repl_offset:(%d+)') or '')
end
