// Corrupts a block of a lane in place, as a bad disk would.
import type { Redis } from 'ioredis';

const REWRITE = `
  local entries = redis.call('XRANGE', KEYS[1], '-', '+')
  local fields = entries[tonumber(ARGV[1])][2]
  for i = 1, #fields, 2 do
    local data = fields[i + 1]
    if fields[i] == 'data' then fields[i + 1] = data:sub(1, -2) .. string.char(((data:byte(-1) or 0) + 1) % 256) end
  end
  redis.call('DEL', KEYS[1])
  for _, entry in ipairs(entries) do redis.call('XADD', KEYS[1], entry[1], unpack(entry[2])) end`;

/** Changes the last byte of the entry at this position, which counts from 1. An empty block gains a byte. */
export async function corruptBlock(redis: Redis, lane: string, position: number): Promise<void> {
  await redis.eval(REWRITE, 1, `seq:${lane}:block:stream`, position);
}
