-- The admission that `nonce` began is still pending and belongs to this term, and the server has not restarted since.
-- `challenge` is what the node answered then: '' from a caller that was not told.
local record = redis.pcall('HMGET', admission_key, 'cluster', 'node', 'run', 'pending', 'pending_owner', 'pending_epoch',
  'head', 'head_epoch', 'head_hash', 'floor', 'floor_hash', 'challenge')
if record.err then return failed(record, admission_key) end
if not record[1] then return { 'refused', 'NOT_ADMITTED', 'why', 'wiped' } end
if record[1] ~= cluster then return { 'refused', 'WRONG_CLUSTER', 'why', 'cluster', 'actual', record[1] } end
if id_in(record[2]) ~= node_id then return { 'refused', 'WRONG_CLUSTER', 'why', 'node', 'actual', record[2] or '' } end
if record[4] ~= nonce or (challenge ~= '' and challenge ~= record[12]) then
  return { 'refused', 'STALE_NONCE', 'actual', record[4] or '' }
end
if record[5] ~= owner or whole(record[6]) ~= writer_epoch then
  return { 'refused', 'FENCING_ERROR', 'check', 'epoch', 'epoch', record[6] or '0' }
end
local server, replication = redis.pcall('INFO', 'server'), redis.pcall('INFO', 'replication')
local data_id = run_id(server, replication, record[3])
if data_id == '' then return nameless end
if record[3] ~= data_id then return { 'refused', 'NOT_ADMITTED', 'why', 'restarted' } end
local length = redis.pcall('XLEN', stream_key)
if type(length) == 'table' then return failed(length, stream_key) end
local head, head_epoch, head_hash = whole(record[7]), whole(record[8]), record[9]
local floor, floor_hash = whole(record[10]), record[11]
if not (head and head_epoch and head_hash and floor and floor_hash) or stream_damage(stream_key, length, head, head_epoch, floor) then
  return { 'refused', 'NOT_ADMITTED', 'why', 'damaged' }
end
