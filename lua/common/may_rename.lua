-- Hardened servers often lack RENAME, which follows the first write. Renaming a key to itself changes nothing.
if redis.call('EXISTS', stream_key) == 1 then
  local renamed = redis.pcall('RENAME', stream_key, stream_key)
  if renamed.err then return renamed end
end
