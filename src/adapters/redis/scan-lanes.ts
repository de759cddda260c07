// Scans a server for the lanes that have keys on it. The registry knows only those that `seq lane add` listed, and only
// while a quorum remembers it.
import { LANE_NAME_PATTERN } from '../../core/text/lane-name.js';
import type { LanesScanned } from '../../core/ports/ports.js';
import type { NodeReply } from '../../core/protocol/types.js';
import { readAnswer, send, type Connection } from './connection.js';
import { keysOf } from './keys.js';
import { list, text } from './replies.js';

/** A lane's record, or the presence that its sequencers write on a server that has lost everything. */
const ALL_LANES = { glob: 'seq:*', key: new RegExp(`^seq:(${LANE_NAME_PATTERN}):(?:node:admission|sequencers)$`) };
/** A removed lane keeps its `admission`, and no epoch. The glob makes the server leave out keys that end in "on". */
const ACTIVE_LANES = { glob: 'seq:*[^o]?', key: new RegExp(`^seq:(${LANE_NAME_PATTERN}):(?:epoch:token|sequencers)$`) };

const PAGE_KEYS = 2000;

/** From this size on, a scan with a limit leaves out the entries of removed lanes. */
const LARGE_REGISTRY = 1000;
const REMOVED_ENTRY = /^\d+ removed /;

type NameFilter = (names: string[]) => Promise<NodeReply<string[]>>;

/** `limitMs` is for each page of keys. After about `mostKeys` it gives the lanes that it has found. */
export async function scanLanes(
  connection: Connection,
  limitMs: number,
  mostKeys = Infinity,
): Promise<NodeReply<LanesScanned>> {
  if (mostKeys > 0 && mostKeys < Infinity) {
    const answer = await connection.run(limitMs, (wire) => send(wire, 'zcard', [keysOf('').lane_index]));
    const size = readAnswer(answer, Number);
    if (size.outcome === 'unknown') return size;
    // Each removed lane has left one key, which must not use up the limit.
    if (size.outcome === 'accepted' && size.value > LARGE_REGISTRY)
      return scanActiveLanes(connection, limitMs, mostKeys + size.value);
  }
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

async function scanActiveLanes(
  connection: Connection,
  limitMs: number,
  mostKeys: number,
): Promise<NodeReply<LanesScanned>> {
  const keys = keysOf('');
  const listed = new Map<string, string>();
  const withoutRemoved: NameFilter = async (names) => {
    const answer = await connection.run(limitMs, (wire) => send(wire, 'hmget', [keys.lanes, ...names, '']));
    return readAnswer(answer, (raw) => {
      const entries = list(raw).map((entry) => (entry === null ? '' : text(entry)));
      const active = names.flatMap((name, at) =>
        REMOVED_ENTRY.test(entries[at]!) ? [] : { name, entry: entries[at] },
      );
      for (const { name, entry } of active) if (entry) listed.set(name, entry);
      return active.map(({ name }) => name);
    });
  };
  const answer = await connection.run(limitMs, (wire) => send(wire, 'zrange', [keys.lane_index, 0, 0, 'BYSCORE']));
  const indexed = readAnswer(answer, (raw) => list(raw).map(text));
  const active = indexed.outcome === 'accepted' ? await withoutRemoved(indexed.value) : indexed;
  const names = active.outcome === 'accepted' ? await scanNames(connection, limitMs, mostKeys, withoutRemoved) : active;
  if (names.outcome !== 'accepted') return names;
  return { ...names, value: { ...names.value, listed: [...listed].map(([name, entry]) => ({ name, text: entry })) } };
}

async function scanNames(
  connection: Connection,
  limitMs: number,
  mostKeys: number,
  filter?: NameFilter,
): Promise<NodeReply<Omit<LanesScanned, 'listed'>>> {
  const match = filter ? ACTIVE_LANES : ALL_LANES;
  const lanes = new Set<string>();
  let cursor = '0';
  for (let keys = PAGE_KEYS; ; keys += PAGE_KEYS) {
    const answer = await connection.run(limitMs, (wire) =>
      send(wire, 'scan', [cursor, 'MATCH', match.glob, 'COUNT', PAGE_KEYS]),
    );
    const scanned = readAnswer(answer, (raw) => {
      const [next, keys] = list(raw);
      cursor = text(next);
      return list(keys).flatMap((key) => match.key.exec(text(key))?.[1] ?? []);
    });
    const page =
      filter && scanned.outcome === 'accepted' && scanned.value.length > 0 ? await filter(scanned.value) : scanned;
    if (page.outcome !== 'accepted') return page;
    for (const lane of page.value) lanes.add(lane);
    if (cursor === '0' || keys >= mostKeys) return { ...page, value: { names: [...lanes], isPartial: cursor !== '0' } };
  }
}
