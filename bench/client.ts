// What does a program get through the client library, beside what it would use instead? Each product is called through
// its own client for Node, single items against single items and batches against batches, with 200 bytes an item.
// The callers of a row share one client, except in the rows of client/separate.ts and with Redis Streams.
// `--only NAME` runs one row, and starts only the servers that it needs.
import { startEtcdPeer } from './client/etcd.js';
import { floor } from './client/floor.js';
import { startJetStream } from './client/jetstream.js';
import { overLanes } from './client/over-lanes.js';
import { perBlock } from './client/per-block.js';
import { fillWindows, using, type Log } from './client/product.js';
import { crowd, live, reading, writing, type Writing } from './client/rows.js';
import { separateRows } from './client/separate.js';
import { startSeq } from './client/seq.js';
import { startStreams } from './client/streams.js';
import { atLeast, type Bench, type Measuring } from './harness/words.js';
import { findEtcd } from './support/etcd.js';
import { findProgram } from './support/peer.js';

/** The most operations that etcd takes in one transaction by default. */
const BATCH = 128;
const SINGLES: Writing[] = [
  { name: 'one-caller', what: '1 caller', callers: 1, items: 1, goal: atLeast(0.5) },
  { name: '64-callers', what: '64 callers, shared client', callers: 64, items: 1, goal: atLeast(1.6) },
  { name: '1024-callers', what: '1,024 callers, shared client', callers: 1024, items: 1, goal: atLeast(3.5) },
];
const BATCHES: Writing = { name: 'batches', what: `8 callers, batches of ${BATCH}`, callers: 8, items: BATCH };
const SYNCED: Writing[] = [
  { name: 'synced-one', what: '1 caller, all synced', callers: 1, items: 1, goal: atLeast(0.8) },
  { name: 'synced-64', what: '64 callers, shared client, all synced', callers: 64, items: 1 },
  { name: 'synced-batch', what: `8 callers, batches of ${BATCH}, all synced`, callers: 8, items: BATCH },
];

async function againstJetStream(on: Measuring): Promise<void> {
  const singles = SINGLES.filter(({ name }) => on.wants(name));
  const writes = singles.length > 0 || ['floor', 'live', BATCHES.name].some((name) => on.wants(name));
  if (!writes && !on.wants('reading')) return;
  const { path, why } = findProgram('nats-server', 'nats-server');
  if (path === null) return on.skip(`JetStream: ${why}`);
  const withBoth = (work: (seq: Log, peer: Log) => Promise<void>) =>
    using(startSeq('none'), (seq) => using(startJetStream(path), (peer) => work(seq, peer)));
  if (writes)
    await withBoth(async (seq, peer) => {
      await fillWindows(on, [seq, peer]);
      for (const row of singles) await writing(on, row, [seq, peer]);
      if (on.wants('floor')) await floor(on, seq, peer);
      if (on.wants('live')) await live(on, seq, peer);
      if (on.wants(BATCHES.name))
        await using(startStreams('none'), (streams) => writing(on, BATCHES, [seq, peer, streams]));
    });
  if (on.wants('reading')) await withBoth((seq, peer) => reading(on, seq, peer));
}

async function againstEtcd(on: Measuring): Promise<void> {
  const rows = SYNCED.filter(({ name }) => on.wants(name));
  if (rows.length === 0) return;
  const { path, why } = findEtcd();
  if (path === null) return on.skip(`etcd: ${why}`);
  await using(startSeq('always'), (seq) =>
    using(startEtcdPeer(path), async (etcd) => {
      await fillWindows(on, [seq, etcd]);
      for (const row of rows) await writing(on, row, [seq, etcd]);
    }),
  );
}

export const bench: Bench = {
  title: 'through the client library, against JetStream, etcd and Redis Streams',
  limitS: 1000,
  fullLimitS: 4500,
  async run(on) {
    const parts = [...separateRows(on), () => againstJetStream(on), () => againstEtcd(on)];
    if (on.wants('over-lanes')) parts.push(() => overLanes(on));
    if (on.wants('per-block')) parts.push(() => perBlock(on));
    if (on.wants('crowd')) parts.push(() => using(startSeq('none'), (seq) => crowd(on, seq)));
    // Each part has its own servers, so the others can still be measured after a failure.
    const failures: unknown[] = [];
    for (const part of parts) await part().catch((error: unknown) => failures.push(error));
    if (failures.length > 0) throw new AggregateError(failures, failures.map(String).join('; '));
  },
};
