// What do backups and a bounded store cost? Backup and restore against tar, commits with and without --backup and
// --keep, and the size of a store through which ten times its bound has gone. Real processes.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PrivateCluster, type PrivateClusterOptions } from '../src/lab/private-cluster.js';
import { ChainMaker } from '../test/support/states/blocks.js';
import { openStore } from '../test/support/store/open-store.js';
import { interleave, timed } from './harness/rounds.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { itemsBody, submitClient } from './support/load.js';
import { runSeq } from './support/program.js';

const MIB = 1024 ** 2;
const ONLY = 'seq-a';

const shell = (line: string, cwd: string): Promise<number> =>
  timed(() => promisify(execFile)('sh', ['-ec', line], { cwd }));

/** Blocks of 64 items of 1,000 hex digits, which compress to about a half. One item of each block has a key. */
async function fillStore(dir: string, megabytes: number): Promise<void> {
  const store = await openStore({ dir, cluster: 'c1', lane: '' });
  const maker = new ChainMaker();
  const item = (_: unknown, at: number) => ({
    data: Buffer.from(randomBytes(500).toString('hex')),
    ...(at === 0 && { key: `k${maker.height}` }),
  });
  while (maker.height * 64_000 < megabytes * 1e6)
    await Promise.all(Array.from({ length: 125 }, () => store.append(maker.block(Array.from({ length: 64 }, item)))));
  await store.close();
}

/** tar gets the same compression, gzip -1, and syncs what it has written, as seq does. */
async function againstTar(on: Measuring, base: string, megabytes: number, withTar: boolean): Promise<void> {
  const at = (name: string): string => join(base, name);
  const size = `${megabytes} MB`;
  await fillStore(at('store'), megabytes);
  const options = { watchMemory: true, limitMs: 1_800_000 };
  const backup = await runSeq(['backup', 'create', at('backup'), '--store', at('store')], options);
  const tarMs = withTar ? await shell('tar -c store | gzip -1 > store.tgz; sync store.tgz', base) : 0;
  rmSync(at('store'), { recursive: true });
  const restore = await runSeq(['backup', 'restore', at('backup'), '--store', at('restored')], options);
  rmSync(at('restored'), { recursive: true });
  const untarMs = withTar ? await shell('gzip -dc store.tgz | tar -x; sync store/lanes.mdb', base) : 0;
  for (const [name, run, theirMs] of [
    ['backup', backup, tarMs],
    ['restore', restore, untarMs],
  ] as const) {
    on.figure({ what: `${name} of ${size}`, value: (1000 * megabytes) / run.ms, unit: 'MB/s' });
    if (withTar)
      on.figure({ what: `${name} of ${size}, speed ÷ tar's`, value: theirMs / run.ms, unit: '×', goal: atLeast(0.5) });
    on.figure({ what: `${name} of ${size}: most memory`, value: run.peakMb, unit: 'MB', goal: atMost(200) });
  }
}

async function withClusters(options: PrivateClusterOptions[], use: (clusters: PrivateCluster[]) => Promise<void>) {
  const clusters: PrivateCluster[] = [];
  try {
    for (const one of options) clusters.push(await PrivateCluster.start({ eager: true, sequencers: 1, ...one }));
    for (const cluster of clusters) await cluster.waitForLeader();
    await use(clusters);
  } finally {
    for (const cluster of clusters) await cluster.close();
  }
}

async function commits(on: Measuring, base: string): Promise<void> {
  const bounded = ['--backup', join(base, 'backup'), '--backup-every', '1s', '--keep', '2000'];
  await withClusters([{}, { runArgs: bounded }], async (clusters) => {
    const clients = clusters.map((cluster) => submitClient(cluster.port(ONLY), itemsBody(1, 1024), 1));
    const [plain, both] = ['without', '--backup every second, --keep 2000'] as const;
    const sides = [plain, both].map((name, at) => ({ name, work: async () => void (await clients[at]!.send()) }));
    const measured = await interleave(sides, { rounds: on.pick(20, 8), perRound: 500, warm: 6 });
    for (const client of clients) client.close();
    if (Number((await clusters[1]!.status(ONLY))?.['firstHeight']) <= 1) throw new Error('nothing was trimmed');
    on.table({ title: 'one caller, one item of 1 KiB: submit → receipt', unit: 'ms', rows: measured.rows });
    const what = 'commit p50 with --backup and --keep ÷ without';
    on.ratio({ id: 'disk.commit', what, ...measured.ratio(plain, both), goal: atMost(1.1) });
  });
}

/** Items of many sizes, as fast as four callers can send them. */
async function tenTimes(on: Measuring, boundMib: number): Promise<void> {
  const runArgs = ['--keep', `${boundMib}MiB`, '--retain-bytes', `${boundMib / 8}MiB`, '--dedup-items', '2000'];
  await withClusters([{ runArgs }], async ([cluster]) => {
    const file = join(cluster!.dataDirectory(ONLY), 'lanes.mdb');
    let written = 0;
    let count = 0;
    const caller = async (): Promise<void> => {
      while (written < 10 * boundMib * MIB) {
        const bytes = 2 ** (5 + 8 * Math.random());
        const items = Array.from({ length: 16 }, () => ({ key: `k${count++}`, data: 'x'.repeat(bytes) }));
        if ((await cluster!.submit(ONLY, items, 60_000)).status === 200) written += 16 * bytes;
      }
    };
    const ms = await timed(() => Promise.all(Array.from({ length: 4 }, caller)));
    // The file never shrinks, so its last size is its greatest.
    const what = `ten times --keep ${boundMib}MiB written at ${Math.round(written / 1000 / ms)} MB/s: file ÷ bound`;
    on.figure({ what, value: (statSync(file).blocks * 512) / (boundMib * MIB), unit: '×', goal: atMost(1.25) });
  });
}

export const bench: Bench = {
  title: 'backup and restore against tar, and what --backup and --keep cost',
  limitS: 180,
  async run(on) {
    const base = mkdtempSync(join(tmpdir(), 'seq-bench-disk-'));
    const fresh = (name: string): string => (mkdirSync(join(base, name)), join(base, name));
    process.once('exit', () => rmSync(base, { recursive: true, force: true }));
    if (on.wants('commit')) await commits(on, fresh('commit'));
    if (on.wants('ten times')) await tenTimes(on, on.pick(64, 32));
    if (on.wants('tenth')) await againstTar(on, fresh('tenth'), on.pick(104, 24), false);
    if (on.wants('tar')) await againstTar(on, fresh('tar'), on.pick(1040, 240), true);
  },
};
