// Scans a server for the lanes that have keys on it. The registry knows only those that `seq lane add` listed, and only
// while a quorum remembers it.
import type { LanesScanned } from '../../base/ports.js';
import type { NodeReply } from '../../protocol/types.js';
import { readAnswer, send, type Connection } from './connection.js';
import { keysOf } from './keys.js';
import { list, text } from './replies.js';

/** A lane's record, or the presence that its sequencers write on a server that has lost everything. */
const KEY_OF_LANE = /^seq:([a-z0-9-]{1,32}):(?:node:admission|sequencers)$/;

const PAGE_KEYS = 2000;

/** `limitMs` is for each page of keys. After about `mostKeys` it gives the lanes that it has found. */
export async function scanLanes(
  connection: Connection,
  limitMs: number,
  mostKeys = Infinity,
): Promise<NodeReply<LanesScanned>> {
  const names = await scanNames(connection, limitMs, mostKeys);
  if (names.outcome !== 'accepted') return names;
  // In capitals, because ioredis turns the answer to `hgetall` into an object.
  const answer = await connection.run(limitMs, (wire) => send(wire, 'HGETALL', [keysOf('').lanes]));
  return readAnswer(answer, (raw) => {
    const fields = list(raw).map(text);
    const listed = fields.flatMap((name, at) => (at % 2 === 0 ? [{ name, text: fields[at + 1] ?? '' }] : []));
    return { ...names.value, listed };
  });
}

async function scanNames(
  connection: Connection,
  limitMs: number,
  mostKeys: number,
): Promise<NodeReply<Omit<LanesScanned, 'listed'>>> {
  const lanes = new Set<string>();
  let cursor = '0';
  for (let keys = PAGE_KEYS; ; keys += PAGE_KEYS) {
    const answer = await connection.run(limitMs, (wire) =>
      send(wire, 'scan', [cursor, 'MATCH', 'seq:*', 'COUNT', PAGE_KEYS]),
    );
    const page = readAnswer(answer, (raw) => {
      const [next, keys] = list(raw);
      cursor = text(next);
      return list(keys).flatMap((key) => KEY_OF_LANE.exec(text(key))?.[1] ?? []);
    });
    if (page.outcome !== 'accepted') return page;
    for (const lane of page.value) lanes.add(lane);
    if (cursor === '0' || keys >= mostKeys) return { ...page, value: { names: [...lanes], isPartial: cursor !== '0' } };
  }
}
