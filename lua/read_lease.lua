-- read_lease: how long the lock lasts, and one line that changes whenever a follower has to probe this node again. It
-- costs a tenth of `inspect`. It writes nothing, refuses nothing, and proves nothing: nobody promotes on its answer.
-- KEYS 1 lock · 2 epoch · 3 admission · 4 hold
-- ARGV 1 cluster · 2 node
-- accepted: incarnation · lock · lock_pttl · head · state
-- refused: nothing of its own
-- `state` is `<epoch>|<cluster>|<pending>|<version of the configuration>|<1 when on hold>`. docs/PROTOCOL.md section 4.
local lock_key, epoch_key, admission_key, hold_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]

local texts = redis.pcall('MGET', lock_key, epoch_key)
if texts.err then return texts end
-- A record that cannot be read has no fields. The probe that follows says why.
local record = redis.pcall('HMGET', admission_key, 'incarnation', 'head', 'cluster', 'pending', 'config')
local state = (texts[2] or '0') .. '|' .. (record[3] or '') .. '|' .. (record[4] or '') .. '|'
  .. string.match(record[5] or '', '^[^ ]*') .. (redis.call('EXISTS', hold_key) == 1 and '|1' or '|')
return { 'accepted', record[1] or '', texts[1] or '', redis.call('PTTL', lock_key), record[2] or '0', state }
