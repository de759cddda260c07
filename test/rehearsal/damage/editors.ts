// The edits by which a story damages one lane of one node, in memory and on a real server. Each is atomic.
import { Redis } from 'ioredis';
import { keysOf } from '../../../src/adapters/redis/keys.js';
import type { Block } from '../../../src/core/protocol/types.js';
import { addStrayEntry, deleteEntries, type MemoryNodeState } from '../../support/memory/memory-state.js';

/** `index` counts from the oldest entry, and -1 is the newest. */
export type Edit =
  | { is: 'corrupt'; index: number; field: 'data' | 'hash' | 'parent' }
  | { is: 'delete'; index: number; count: number }
  | { is: 'add stray' | 'delete epoch' | 'delete record' }
  | { is: 'raise epoch'; by: number }
  /** The stream and the record become those of a node that got `length` entries, and then `block`. */
  | { is: 'rewrite'; length: number; block?: Block & { epoch: number } };

const flipped = (hash: string): string => hash.slice(0, -1) + (hash.endsWith('1') ? '2' : '1');

export function editInMemory(state: MemoryNodeState, edit: Edit): void {
  const { entries, record } = state;
  if (edit.is === 'corrupt') {
    const entry = entries.at(edit.index);
    if (entry === undefined || entry.isStray) return;
    const changed = edit.field === 'data' ? { data: Buffer.from('?') } : { [edit.field]: flipped(entry[edit.field]) };
    entries.splice(edit.index, 1, { ...entry, ...changed, damage: 'its hash does not match its content' });
  } else if (edit.is === 'delete') deleteEntries(state, edit.index, edit.count);
  else if (edit.is === 'add stray') addStrayEntry(state);
  else if (edit.is === 'delete epoch') state.epoch = null;
  else if (edit.is === 'delete record') state.record = null;
  else if (edit.is === 'raise epoch') state.epoch = (state.epoch ?? 0) + edit.by;
  else if (edit.is === 'rewrite') {
    state.entries = entries.slice(0, edit.length);
    if (edit.block) state.entries.push({ ...edit.block, owner: record!.claimant, damage: '' });
    const { height, epoch, hash } = state.entries.at(-1)!;
    Object.assign(record!, { head: height, headEpoch: epoch, headHash: hash });
  }
}

/** Redis cannot change an entry in place, so `store` writes the stream again. */
const EDIT_STREAM = `
local stream, record, edit = KEYS[1], KEYS[2], cjson.decode(ARGV[1])
local all = redis.call('XRANGE', stream, '-', '+')
local at = edit.index and (edit.index < 0 and #all or edit.index + 1)
local function place(entry, name)
  for i = 1, #entry[2], 2 do if entry[2][i] == name then return i + 1 end end
end
local function store()
  redis.call('DEL', stream)
  for _, entry in ipairs(all) do redis.call('XADD', stream, entry[1], unpack(entry[2])) end
end
if edit.is == 'delete' then
  for i = at, at + edit.count - 1 do if all[i] then redis.call('XDEL', stream, all[i][1]) end end
elseif edit.is == 'corrupt' then
  local i = all[at] and place(all[at], edit.field)
  if not i then return end
  local value = all[at][2][i]
  all[at][2][i] = value:sub(1, -2) .. (value:sub(-1) == '1' and '2' or '1')
  store()
else
  while #all > edit.length do all[#all] = nil end
  local b = edit.block
  if b then
    all[#all + 1] = { b.height .. '-' .. b.epoch, { 'height', b.height, 'data', ARGV[2], 'epoch', b.epoch,
      'timestamp', b.timestamp, 'parent', b.parent, 'hash', b.hash, 'owner', redis.call('HGET', record, 'claimant') } }
  end
  store()
  local height, epoch = all[#all][1]:match('(%d+)-(%d+)')
  redis.call('HSET', record, 'head', height, 'head_epoch', epoch, 'head_hash', all[#all][2][place(all[#all], 'hash')])
end`;

export async function editOnRedis(url: string, lane: string, edit: Edit): Promise<void> {
  const { stream, admission, epoch } = keysOf(lane);
  const redis = new Redis(url);
  try {
    if (edit.is === 'add stray') await redis.xadd(stream, '*', 'note', 'by hand');
    else if (edit.is === 'delete epoch') await redis.del(epoch);
    else if (edit.is === 'delete record') await redis.del(admission);
    else if (edit.is === 'raise epoch') await redis.incrby(epoch, edit.by);
    else {
      const block = edit.is === 'rewrite' ? edit.block : undefined;
      const fields = block && Object.fromEntries(Object.entries(block).map(([name, value]) => [name, String(value)]));
      const json = JSON.stringify({ ...edit, block: fields && { ...fields, data: undefined } });
      await redis.eval(EDIT_STREAM, 2, stream, admission, json, Buffer.from(block?.data ?? []));
    }
  } finally {
    redis.disconnect();
  }
}
