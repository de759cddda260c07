// Repairs metadata records before a writer uses them. Each function throws STORE_WRITE_FAILED if a write fails.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { parseObject } from '../../../core/net/http-answer.js';
import { evictionCause, type KeyLimits } from '../../../core/protocol/key-window.js';
import type { Height } from '../../../core/protocol/types.js';
import {
  META,
  countKeys,
  isInvalidCount,
  lastHeight,
  readCount,
  readFirst,
  readHeader,
  written,
  type ChainFile,
} from '../chain-file.js';
import { LANE_RECORDS, STORE_RECORDS } from '../records/checked-meta.js';
import { laneFile, lanesIn, type Environment } from '../lmdb/environment.js';
import type { KeyWindow } from '../records/records.js';

/** A longer unverified window is not recounted, because that would delay the first start after an upgrade. */
const MAX_RECOUNTED_BLOCKS = 10_000;

/** Writes corrected records back. It must precede other writes, which would hide a stale checksum of `config`. */
export async function rewriteCorrected(environment: Environment, dir: string): Promise<void> {
  const writes: (() => Promise<boolean>)[] = [];
  for (const lane of lanesIn(environment)) {
    const { meta } = laneFile(environment, lane);
    for (const key of lane === DEFAULT_LANE ? [...LANE_RECORDS, ...STORE_RECORDS] : LANE_RECORDS) {
      const record = meta.check(key);
      const hasStaleChecksum = key === META.config && record?.state === 'unverified' && meta.get(META.configChecksum);
      if (record && (record.state === 'corrected' || hasStaleChecksum)) writes.push(() => meta.put(key, record.value));
    }
  }
  await written(dir, Promise.all(writes.map((write) => write())));
}

/** Protects the records that have no checksum. Call it once the chain has passed its checks. */
export function addChecksums({ meta }: ChainFile, dir: string): Promise<void> {
  const writes = LANE_RECORDS.flatMap((key) => {
    const record = meta.check(key);
    return record?.state === 'unverified' ? [meta.put(key, record.value)] : [];
  });
  return written(dir, Promise.all(writes));
}

/** Replaces each invalid record that the blocks can supply. */
export async function rebuildInvalid(file: ChainFile, dir: string, limits: KeyLimits): Promise<void> {
  const { meta, root } = file;
  const rebuilt = new Map<Buffer, Height | KeyWindow>();
  if (readCount(file, META.head) === undefined) rebuilt.set(META.head, lastHeight(file));
  if (isInvalidCount(file, META.first)) rebuilt.set(META.first, readFirst(file));
  if (!hasValidWindow(file)) rebuilt.set(META.window, await computeWindow(file, limits));
  if (rebuilt.size === 0) return;
  const transaction = root.batch(() => {
    for (const [key, value] of rebuilt) void meta.put(key, Buffer.from(JSON.stringify(value)));
    // The lost record also said which keys have been pruned.
    if (rebuilt.has(META.window)) void meta.put(META.rebuild, Buffer.from('1'));
  });
  await written(dir, transaction);
  for (const key of rebuilt.keys()) meta.report(key, 'rebuilt');
}

function hasValidWindow(file: ChainFile): boolean {
  const head = lastHeight(file);
  const record = file.meta.check(META.window);
  if (record === undefined) return head === 0;
  const { from = NaN, keyed = NaN, prunedTo = NaN } = (parseObject(record.value) ?? {}) as Partial<KeyWindow>;
  if (![from, keyed, prunedTo].every((count) => Number.isSafeInteger(count) && count >= 0)) return false;
  if (from < readFirst(file) || from > Math.max(1, head) || prunedTo >= from) return false;
  if (record.state !== 'unverified' || head - from >= MAX_RECOUNTED_BLOCKS) return true;
  let counted = 0;
  for (let height = from; height <= head; height++) counted += readHeader(file, height)?.keyed ?? 0;
  return counted === keyed;
}

/** The newest blocks that cover the limits. It yields after each block, because other lanes may be running. */
async function computeWindow(file: ChainFile, limits: KeyLimits): Promise<KeyWindow> {
  const first = readFirst(file);
  let from = Math.max(1, lastHeight(file));
  let keyed = countKeys(file, from);
  const headMs = readHeader(file, from)?.timestamp ?? 0;
  const isOlderThan = (ageMs: number): boolean => (readHeader(file, from - 1)?.timestamp ?? Infinity) < headMs - ageMs;
  while (from > first && evictionCause(limits, { newerKeys: keyed, isOlderThan }) === undefined) {
    keyed += countKeys(file, --from);
    await nextTurn();
  }
  return { from, keyed, prunedTo: from - 1 };
}
