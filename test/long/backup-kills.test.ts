// Prunes and restores are killed, and lose their power, beside two writers. Every block that a writer called saved can
// be restored afterwards.
//
// After each fault, `verify` must find no damage. The target is a directory, so the test does not cover S3.
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { restoreBackup } from '../../src/cli/compose/backup-restore.js';
import { folderTarget } from '../../src/adapters/backup/folder-target.js';
import { snapshotFolder } from '../../src/adapters/snapshot/folder.js';
import { LaneStores } from '../../src/adapters/store/lane-stores.js';
import { openStoreFolder } from '../../src/adapters/store/lmdb-reader.js';
import { configurationAt, damagesIn, watcher } from '../support/states/backups.js';
import { ChainMaker, keyed } from '../support/states/blocks.js';
import { scaled } from '../support/scale.js';
import { bin, environment, newHome } from '../support/spawn-seq.js';

const KILLS = scaled(20, 2);
const LIMIT_MS = 120_000 + KILLS * 30_000;
const LANES = ['t-1', 't-2', 't-3'];
/** Their children leave a digest of each block, and take a snapshot of every tenth. */
const WITH_CHILD = ['t-2', 't-3'];
const AGE_S = 20;

let base: string;
const at = (name: string): string => join(base, name);
const running = new Set<ChildProcess>();
let stopGrowing: () => Promise<void>;
/** By lane: the hash of each block, and the highest block that a writer has called saved. */
let hashes: Map<string, string[]>;
let claimed: Map<string, number>;
let failures: unknown[];

beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), 'seq-backup-kills-'));
  hashes = new Map(LANES.map((lane) => [lane, []]));
  claimed = new Map();
  failures = [];
});
afterEach(async () => {
  await killAll();
  await stopGrowing();
  spawnSync('umount', [at('disk')]);
  rmSync(base, { recursive: true, force: true });
});

/** A block for each lane every 200 ms. */
async function growStore(level: number): Promise<void> {
  const stores = await LaneStores.open(at('store'));
  const lanes = await Promise.all(
    LANES.map(async (lane) => {
      const store = await stores.lane({ cluster: 'c1', lane });
      store.keepSettings(configurationAt(level, { dedupItems: 20 }));
      await stores.noteChild(lane, WITH_CHILD.includes(lane));
      return { lane, store, maker: new ChainMaker('c1', lane) };
    }),
  );
  const grow = () =>
    Promise.all(
      lanes.map(async ({ lane, store, maker }) => {
        const block = maker.block(keyed(`k${maker.height + 1}`), { timestamp: Date.now() });
        hashes.get(lane)!.push(block.hash);
        await store.append(block);
        if (!WITH_CHILD.includes(lane)) return;
        const { height, hash } = block;
        store.history.keep({ height, hash, digest: `d${height}` });
        store.history.note({ agreed: height, disputed: false, revision: 0 });
        await store.history.flush();
        if (height % 10 > 0) return;
        const draft = await snapshotFolder(at('store'), { cluster: 'c1', lane }).draft();
        writeFileSync(join(draft.path, 'state'), hash);
        await draft.publish({ height, hash, by: 'a' });
      }),
    );
  await grow();
  const over = new AbortController();
  const growing = (async () => {
    while (!over.signal.aborted) await Promise.all([grow(), delay(200)]);
  })();
  stopGrowing = async () => {
    over.abort();
    await growing;
    await stores.close();
  };
}

function start(...words: string[]) {
  const child = spawn(process.execPath, [bin, 'backup', ...words], { env: environment(newHome()) });
  running.add(child);
  child.once('close', () => running.delete(child));
  return child;
}

async function killAll(): Promise<void> {
  await Promise.all([...running].map((child) => (child.kill('SIGKILL'), once(child, 'close'))));
}

/** Resolves when each has had a round. One takes turns, as a sequencer's does, and one writes whenever it can. */
async function startWriters(target: string): Promise<void> {
  const firstRounds = [['--in-turns'], []].map((flags) => {
    const child = start('create', target, '--store', at('store'), '--watch', '--interval=400ms', '-ondjson', ...flags);
    const lines = createInterface({ input: child.stdout });
    child.stderr.resume();
    lines.on('line', (line) => {
      const { data, error } = JSON.parse(line);
      if (error) failures.push(error);
      else failures.push(...data.failures);
      for (const { lane, height } of data?.lanes ?? [])
        claimed.set(lane, Math.max(Number(height), claimed.get(lane) ?? 0));
    });
    return once(lines, 'line');
  });
  await Promise.all(firstRounds);
}

/** `atWork` resolves when the command says that its changes begin. */
function startJob(kind: 'prune' | 'restore', target: string, store: string) {
  const flags =
    kind === 'restore' ? ['--store', store] : ['--keep', Math.random() < 0.5 ? 'all' : `${AGE_S}s`, '--yes'];
  const child = start(kind, target, ...flags, '-v');
  let errors = '';
  child.stdout.resume();
  const atWork = new Promise<void>((begun) =>
    child.stderr.on('data', (text) => /compacting and deleting|restoring the store/.test((errors += text)) && begun()),
  );
  const ended = once(child, 'close').then(([code, signal]) => {
    if (code !== 0 && signal !== 'SIGKILL') failures.push(errors);
    return { isKilled: signal !== null };
  });
  return { child, ended, atWork: Promise.race([atWork, ended]) };
}

/**
 * The store has each lane up to its claim, from the beginning of the age on, and every block is the source's.
 * A child has its digests, and a snapshot from which it reaches the head.
 */
async function expectRestored(dir: string, claims: ReadonlyMap<string, number>): Promise<void> {
  const folder = openStoreFolder(dir);
  for (const lane of LANES) {
    const chain = folder.chainOf(lane)!;
    const blocks = [...chain.range(chain.first())];
    expect(chain.head().height).toBeGreaterThanOrEqual(claims.get(lane)!);
    expect(blocks.map(({ hash }) => hash)).toEqual(hashes.get(lane)!.slice(chain.first() - 1, chain.head().height));
    if (chain.first() > 1) expect(blocks[0]!.timestamp).toBeLessThan(Date.now() - 1000 * AGE_S);
    if (!WITH_CHILD.includes(lane)) continue;
    const agreed = blocks.filter(({ height }) => height <= chain.history.mark().agreed);
    expect(agreed.map(({ height }) => chain.history.get(height)?.digest)).toEqual(
      agreed.map(({ height }) => `d${height}`),
    );
    const snapshots = snapshotFolder(dir, { cluster: 'c1', lane });
    const [id] = await snapshots.list();
    expect((id === undefined ? 0 : (await snapshots.prove(id)).height) + 1).toBeGreaterThanOrEqual(chain.first());
  }
  await folder.close();
  rmSync(dir, { recursive: true });
}

async function expectWhole(target: string): Promise<void> {
  const claims = new Map(claimed);
  expect([failures, await damagesIn(folderTarget(target))]).toEqual([[], []]);
  await restoreBackup({ target: folderTarget(target), dir: at('checked'), ...watcher });
  await expectRestored(at('checked'), claims);
}

/** The longest wait before a job is struck. It grows with a hit and shrinks with a miss, so it stays as long as a job. */
class Aim {
  private withinMs = 200;
  wait = (): Promise<void> => delay(Math.random() * this.withinMs);
  learn(hasHit: boolean): void {
    this.withinMs *= hasHit ? 1.25 : 0.5;
  }
}

test.each([
  ['layout 1', 2],
  ['layout 2', 3],
])(
  'kill -9: of prunes and restores, side by side, in %s → every saved block is restored',
  async (_name, level) => {
    const target = at('backup');
    await growStore(level);
    await startWriters(target);
    const aims = { prune: new Aim(), restore: new Aim() };
    const kills = { prune: 0, restore: 0 };
    const strike = async (kind: 'prune' | 'restore'): Promise<void> => {
      const { child, atWork, ended } = startJob(kind, target, at('restored'));
      await atWork.then(aims[kind].wait);
      child.kill('SIGKILL');
      const { isKilled } = await ended;
      aims[kind].learn(isKilled);
      kills[kind] += Number(isKilled);
    };
    while (Math.min(kills.prune, kills.restore) < KILLS / 2) {
      const claims = new Map(claimed);
      await Promise.all([strike('prune'), strike('restore')]);
      if (existsSync(at('restored/lanes.mdb'))) await expectRestored(at('restored'), claims);
      await expectWhole(target);
    }
    console.log(`${JSON.stringify(kills)} kills, ${claimed.get('t-1')} blocks in each lane`);
  },
  LIMIT_MS,
);

const mount = (image: string) => execFileSync('mount', ['-o', 'loop,commit=300', image, at('disk')]);

test.skipIf(process.getuid?.() !== 0 || !existsSync('/dev/loop-control')).each([
  ['layout 1', 2],
  ['layout 2', 3],
])(
  'power cut (needs root): the page cache is lost during a prune and a restore, in %s → every saved block is restored',
  async (_name, level) => {
    const target = at('disk/backup');
    const restored = at('disk/restored');
    mkdirSync(at('disk'));
    execFileSync('mkfs.ext4', ['-q', at('0.img'), '64M']);
    mount(at('0.img'));
    await growStore(level);
    for (let cut = 1; cut <= Math.ceil(KILLS / 10); cut++) {
      await startWriters(target);
      await startJob('prune', target, restored).ended;
      const claims = new Map(claimed);
      const jobs = [startJob('prune', target, restored), startJob('restore', target, restored)];
      await jobs[cut % 2]!.atWork.then(new Aim().wait);
      // Only what has reached the device is in its image. A process that is dead has no write under way.
      await killAll();
      execFileSync('cp', ['--sparse=always', at(`${cut - 1}.img`), at(`${cut}.img`)]);
      execFileSync('umount', [at('disk')]);
      rmSync(at(`${cut - 1}.img`));
      mount(at(`${cut}.img`));
      await expectWhole(target);
      if (!existsSync(join(restored, 'lanes.mdb'))) await startJob('restore', target, restored).ended;
      expect(failures).toEqual([]);
      await expectRestored(restored, claims);
      execFileSync('sync', ['-f', at('disk')]);
    }
  },
  LIMIT_MS,
);
