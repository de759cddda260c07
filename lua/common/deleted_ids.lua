-- Redis remembers the highest id that a stream ever had, and refuses every id up to it, also after XDEL. Only XADD shows
-- that. So after a refused XADD, try an id of Redis' own choice. If that works, the id was the cause, and the new entry
-- above the head makes the node `damaged` for every release. Otherwise nothing is written, and the caller goes on.
local function fail_if_id_is_used()
  if type(redis.pcall('XADD', stream_key, '*', 'damage', 'an entry above the head was deleted')) == 'string' then
    error('half done: the stream refuses new blocks, because an entry above its head was deleted')
  end
end
