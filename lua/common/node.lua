-- The id in a record's field `node`. At format levels 2 to 5 a notice follows it. A later level matches no id.
local function id_in(field) return field and (string.match(field, '^(%S+) %S+ format level [2-5] ') or field) end
-- How the stream contradicts the record: 'length', or 'above' for an entry above the head. Nil if it does not. No payload
-- is read, because these two show every cut, hole and stray entry that Redis itself can make.
local function stream_damage(key, length, head, head_epoch, floor)
  if length ~= head - floor then return 'length' end
  if length > 0 and redis.call('XREVRANGE', key, '+', string.format('(%d-%d', head, head_epoch), 'COUNT', '1')[1] then return 'above' end
end
