// What the tests of a new sequencer's backfill share.
import { createHash } from 'node:crypto';
import { openStoreReader } from '../../../src/adapters/store/lmdb-reader.js';
import type { RemoteStatus } from '../../../src/core/sequencer-api/sequencer-routes.js';

export async function statusAt({ url }: { url: string }): Promise<Partial<RemoteStatus>> {
  return fetch(`${url}/v1/status`)
    .then((response) => response.json() as Promise<RemoteStatus>)
    .catch(() => ({}));
}

/** A follower reads up to this many blocks from the recovered nodes, which cannot prove their epochs. */
const RECOVERED_BLOCKS = 1000;

/** Also covers the epochs of the copied blocks, which no hash does. Throws if a block is missing or damaged. */
export async function digestOfStore(dir: string, to: number): Promise<string> {
  const reader = openStoreReader(dir);
  const digest = createHash('sha256');
  for (const { height, hash, epoch } of reader.range(1, to))
    digest.update(`${hash} ${height > to - RECOVERED_BLOCKS ? '' : epoch}\n`);
  await reader.close();
  return digest.digest('hex');
}

/** The status for other data under a key of `generateAgedStore`. It is 409 if the sequencer knows the key. */
export async function reuseKey({ url }: { url: string }, height: number): Promise<number> {
  const headers = { 'idempotency-key': `k-${height}-0` };
  const response = await fetch(`${url}/v1/submit`, { method: 'POST', headers, body: 'other data' });
  await response.arrayBuffer();
  return response.status;
}
