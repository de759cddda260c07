// Finds the keys of `seq` that must last and have an expiry, such as one that a clean-up job has set.
import type { ExpiringKey } from '../../core/ports/ports.js';
import { send } from './connection.js';
import { keysOf, type KeyName, type NodeKeys } from './keys.js';
import { list, text } from './replies.js';
import { isErrorReply, type Wire } from './wire/wire.js';

/** The other keys expire by design, or are written again by themselves. */
const OF_LANE: readonly KeyName[] = ['stream', 'admission', 'epoch', 'audit', 'terms', 'cordons', 'checks'];
const OF_SERVER: readonly KeyName[] = ['lanes', 'lane_index', 'roster', 'locks'];
const PAGE_KEYS = 2000;
/** A server that is shared with other applications may have millions of keys. */
const MAX_SCAN_MS = 500;

/** The keys of the default lane stand for all lanes. Without the right to scan, only the given lane is covered. */
export async function findExpiringKeys(client: Wire, keys: NodeKeys): Promise<ExpiringKey[]> {
  const isDefaultLane = keys.stream === keysOf('').stream;
  const own = [...OF_LANE, ...(isDefaultLane ? OF_SERVER : [])].map((name) => keys[name]);
  const names = [...new Set([...own, ...(isDefaultLane ? await scanLaneKeys(client).catch(ifDenied([])) : [])])];
  const ttls = await Promise.all(names.map((key) => send(client, 'pttl', [key]).catch(ifDenied(-1))));
  return names.map((key, at) => ({ key, ttlMs: Number(ttls[at]) })).filter(({ ttlMs }) => ttlMs >= 0);
}

async function scanLaneKeys(client: Wire): Promise<string[]> {
  const suffixes = new Set(OF_LANE.map((name) => keysOf('')[name].slice('seq:'.length)));
  const endAt = performance.now() + MAX_SCAN_MS;
  const found: string[] = [];
  let cursor = '0';
  do {
    const [next, page] = list(await send(client, 'scan', [cursor, 'MATCH', 'seq:*', 'COUNT', PAGE_KEYS]));
    cursor = text(next);
    for (const key of list(page).map((one) => text(one)))
      if (suffixes.has(key.split(':').slice(2).join(':'))) found.push(key);
  } while (cursor !== '0' && performance.now() < endAt);
  return found;
}

function ifDenied<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (isErrorReply(error)) return fallback;
    throw error;
  };
}
