// How often does the journal sync, and how does it compare with etcd on a slow disk?
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { mayHang } from '../src/lab/chaos/faults/hung-disk.js';
import { startEtcdPeer } from './client/etcd.js';
import { sharingSide, using, type Product } from './client/product.js';
import { warmAll } from './client/rows.js';
import { atLeast, type Bench, type Measuring } from './harness/words.js';
import { startBuild, type Build } from './journal/build.js';
import { findEtcd } from './support/etcd.js';
import { load } from './support/load.js';
import { SEQ } from './support/program.js';

const ADDED_US = 2000;
const LANES = 100;

/** The rate of the second product over that of the first. */
async function inTurns(on: Measuring, title: string, callers: number, products: [Product, Product]): Promise<number> {
  const sides = products.map((product) => sharingSide(product, callers));
  const measured = await load(sides, { rounds: on.pick(20, 10), windowMs: on.pick(1500, 500), warm: 2, say: on.say });
  on.table({ title: `${title}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  return measured.ratio(products[0].name, products[1].name).value;
}

/** Of the leader, for two seconds. LMDB's second sync is a write of 128 bytes to a file that is open with O_DSYNC. */
async function countSyncs(build: Build, callers: number): Promise<{ syncs: number; items: number; seconds: number }> {
  const calls = 'trace=fsync,fdatasync,pwrite64';
  const strace = spawn('strace', ['-f', '-s', '0', '-e', calls, '-p', String(build.leaderPid)]);
  let traced = '';
  strace.stderr.on('data', (text: Buffer) => (traced += text.toString()));
  await once(strace.stderr, 'data');
  const from = traced.length;
  const { rows } = await load([sharingSide(build, callers)], { rounds: 1, windowMs: 2000, warm: 0 });
  strace.kill('SIGINT');
  await once(strace, 'close');
  const { n, perSecond } = rows[0]!;
  const syncs = traced.slice(from).match(/sync\(|pwrite64\(\d+, ""\.\.\., 128, /g)?.length ?? 0;
  return { syncs, items: n, seconds: n / perSecond! };
}

async function oneLane(on: Measuring, build: Build): Promise<void> {
  await warmAll(on, [build]);
  const { syncs, items } = await countSyncs(build, 1);
  on.figure({ what: "1 caller: the leader's syncs for a receipt", value: syncs / items, unit: '' });
}

async function busyLanes(on: Measuring, build: Build): Promise<void> {
  await load([sharingSide(build, LANES)], { rounds: 1, windowMs: 2000, warm: 1 });
  const { syncs, seconds } = await countSyncs(build, LANES);
  on.figure({ what: `${LANES} lanes with a caller each: the leader's syncs`, value: syncs / seconds, unit: '1/s' });
}

/** A filter in the kernel stops a program only at its syncs. With `-D` it stays the child, and can be ended. */
function withSlowSyncs(folder: string, name: string, program: string): string {
  const delay = `-e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_exit=${ADDED_US}`;
  const script = `#!/bin/sh\nexec strace -D -f --seccomp-bpf -o /dev/null ${delay} '${program}' "$@"\n`;
  writeFileSync(join(folder, name), script, { mode: 0o755 });
  return join(folder, name);
}

async function slowSyncs(on: Measuring): Promise<void> {
  const { path, why } = findEtcd();
  if (path === null) return on.skip(`etcd: ${why}`);
  const folder = mkdtempSync(join(tmpdir(), 'seq-bench-slow-'));
  const products: Product[] = [];
  try {
    const etcd = await startEtcdPeer(withSlowSyncs(folder, 'etcd', resolve(path)));
    products.push(etcd);
    const seq = await startBuild({ name: 'seq', bin: SEQ, node: withSlowSyncs(folder, 'node', process.execPath) });
    products.push(seq);
    await Promise.all(products.map((product) => warmAll(on, [product])));
    const what = `1 caller, ${ADDED_US / 1000} ms added to every sync, nodes without fsync`;
    const value = await inTurns(on, what, 1, [etcd, seq]);
    on.figure({ what: `${what}: items/s over etcd`, value, unit: '×', goal: atLeast(0.9) });
  } finally {
    for (const product of products) await product.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

export const bench: Bench = {
  title: 'one sync for a receipt, and the rate against etcd on a slow disk',
  limitS: 400,
  async run(on) {
    if (!mayHang()) return on.skip('strace is missing, or may not trace');
    if (on.wants('callers')) await using(startBuild({ name: 'seq', bin: SEQ }), (build) => oneLane(on, build));
    if (on.wants('lanes'))
      await using(startBuild({ name: 'seq', bin: SEQ, lanes: LANES }), (build) => busyLanes(on, build));
    if (on.wants('slow-syncs')) await slowSyncs(on);
  },
};
