// @module-tag slow
// `seq verify` on real processes: it finds every damage of the generator, and raises no false alarm.
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../../../scripts/releases.mjs';
import { editOnRedis } from '../../../rehearsal/damage/editors.js';
import { BACKUP_DAMAGES, STORE_DAMAGES } from '../../../rehearsal/damage/file-kinds.js';
import { DAMAGES, DIVERGENCES } from '../../../rehearsal/damage/kinds.js';
import { keysOf } from '../../../../src/adapters/redis/keys.js';
import { RedisNode } from '../../../../src/adapters/redis/node.js';
import { Prng } from '../../../sim/random.js';
import { client, endAll, flagsOf, redis } from '../../../support/live-sequencers.js';
import { eventually, until } from '../../../support/patience.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

interface Row {
  kind: string;
  name: string;
  lane: string | null;
  result: string;
}
interface Verified {
  exit: number | null;
  next: string[];
  locations: (Row & { heightFrom: string; heightTo: string })[];
  problems: (Row & { code: string; why: string })[];
}

const TIMEOUT_MS = 300_000;
const BLOCKS = 30;

class Site {
  readonly home = newHome();
  readonly backup = join(this.home, 'backup');
  private readonly running = new Map<string, SequencerProcess>();
  private servers: Record<string, RedisServer> = {};

  constructor(
    readonly lane: string,
    private readonly runFlags: string[],
  ) {}

  async open(...setUp: string[][]): Promise<void> {
    this.servers = { r1: await redis(), r2: await redis(), r3: await redis() };
    for (const words of setUp) await this.succeed(...words);
  }

  get node(): RedisServer {
    return this.servers['r2']!;
  }

  get flags(): string[] {
    return [...flagsOf(this.servers), '--node-timeout', '2s'];
  }

  dirOf(id: string): string {
    return join(this.home, id);
  }

  async succeed(...words: string[]): Promise<void> {
    const { code, stderr } = await runSeq(this.home, [...words, ...(words[0] === 'backup' ? [] : this.flags)]);
    expect(code, stderr).toBe(0);
  }

  async start(id: string, more: string[] = [], bin?: string): Promise<void> {
    const own = ['--id', id, '--store', this.dirOf(id), '--http', '127.0.0.1:0', '--eager', '--ttl', '8s'];
    const sequencer = startSequencer(this.home, [...this.flags, ...own, ...this.runFlags, ...more], { bin });
    this.running.set(id, sequencer);
    await sequencer.url();
  }

  async stop(id: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const { child, ended } = this.running.get(id)!;
    child.kill(signal);
    await ended;
    this.running.delete(id);
  }

  async commit(id: string, blocks: number, token = ''): Promise<void> {
    const path = this.runFlags.includes('--lanes') ? `/v1/lanes/${this.lane}/submit` : '/v1/submit';
    const url = `${await this.running.get(id)!.url()}${path}`;
    const request = { method: 'POST', body: 'item', headers: { authorization: `Bearer ${token}` } };
    for (let sent = 0; sent < blocks; sent++)
      await until('a receipt', async () => (await fetch(url, request)).ok || undefined);
  }

  async verify(...more: string[]): Promise<Verified> {
    const { code, stdout } = await runSeq(this.home, ['verify', '--json', ...this.flags, ...more]);
    const { data } = JSON.parse(stdout) as { data: Verified | null };
    expect(data, stdout).not.toBeNull();
    return { ...data!, exit: code };
  }

  async close(): Promise<void> {
    for (const { child } of this.running.values()) child.kill('SIGKILL');
    await endAll();
  }
}

const damagedIn = ({ problems }: Verified): string[] => [
  ...new Set(problems.filter(({ result }) => result === 'damaged').map(({ kind, name }) => `${kind} ${name}`.trim())),
];

const heightOf = ({ locations }: Verified, name: string, lane: string): number =>
  Number(locations.find((row) => row.name === name && row.lane === lane)?.heightTo);

const LAYOUTS: [name: string, lane: string, setUp: string[][], runFlags: string[]][] = [
  ['one lane', '', [['cluster', 'init']], []],
  ['a lane of its own', 'own', [['cluster', 'init', '--lane', 'own']], ['--lane', 'own']],
  [
    'a fleet with a group',
    't-1',
    [
      ['cluster', 'init'],
      ['lane', 'add', 't-1', 't-2'],
    ],
    ['--lanes', 't-*', '--group', 'g1'],
  ],
];

describe.each(LAYOUTS)('%s', { timeout: TIMEOUT_MS }, (_, lane, setUp, runFlags) => {
  const site = new Site(lane, [...runFlags, '--retain-blocks', '10', '--retain-uncopied', '0']);
  const copy = join(site.home, 'copy');
  const saveRound = () => site.succeed('backup', 'create', site.backup, '--store', site.dirOf('a'));
  const freshCopy = (of: string): string => {
    rmSync(copy, { recursive: true, force: true });
    cpSync(of, copy, { recursive: true });
    return copy;
  };

  beforeAll(async () => {
    await site.open(...setUp);
    await site.start('a');
    for (let round = 0; round < 3; round++) {
      await site.commit('a', BLOCKS / 3);
      await saveRound();
    }
    await site.start('b');
    await eventually(async () => {
      const { exit, locations, problems } = await site.verify('--backup', site.backup);
      expect({ exit, problems }).toEqual({ exit: 0, problems: [] });
      const complete = locations.filter(
        (row) => row.lane === lane && Number(row.heightFrom) === 1 && Number(row.heightTo) >= BLOCKS,
      );
      expect(complete.map(({ name }) => name)).toEqual(expect.arrayContaining(['a', 'b', site.backup]));
    });
    await site.stop('b');
  }, TIMEOUT_MS);
  afterAll(() => site.close());

  test.each(Object.keys(STORE_DAMAGES))('a stopped store has a %s → exit 1, and only it is named', async (kind) => {
    await STORE_DAMAGES[kind]!(freshCopy(site.dirOf('b')), lane, new Prng(1, `${lane} ${kind}`));
    const verified = await site.verify('--store', copy);
    expect([verified.exit, damagedIn(verified)], JSON.stringify(verified.problems)).toEqual([1, [`store ${copy}`]]);
  });

  test.each(Object.keys(BACKUP_DAMAGES))('the backup has a %s → exit 1, and only it is named', async (kind) => {
    BACKUP_DAMAGES[kind]!(freshCopy(site.backup), new Prng(1, `${lane} ${kind}`));
    const verified = await site.verify('--backup', copy);
    expect([verified.exit, damagedIn(verified)], JSON.stringify(verified.problems)).toEqual([1, [`backup ${copy}`]]);
  });

  test('the cure for a damaged backup file, in the order in which it is printed → exit 0', async () => {
    BACKUP_DAMAGES['flipped bit']!(freshCopy(site.backup), new Prng(1, `${lane} cure`));
    const { stdout } = await runSeq(site.home, ['verify', '-o', 'table', '--backup', copy, ...site.flags]);
    const steps = stdout.match(/seq backup verify|move the damaged files|seq backup create/g);
    expect(steps, stdout).toEqual(['seq backup verify', 'move the damaged files', 'seq backup create']);
    const listed = await runSeq(site.home, ['backup', 'verify', copy, '--json']);
    const { damages } = (JSON.parse(listed.stdout) as { data: { damages: { file: string | null }[] } }).data;
    for (const { file } of damages) if (file !== null) rmSync(join(copy, file), { force: true });
    await site.succeed('backup', 'create', copy, '--store', site.dirOf('a'));
    expect((await site.verify('--backup', copy)).problems).toEqual([]);
  });

  test.each(['--store', '--backup'])('%s names nothing → exit 3', async (flag) => {
    const verified = await site.verify(flag, join(site.home, 'absent'));
    expect([verified.exit, damagedIn(verified)]).toEqual([3, []]);
  });

  test.runIf(lane === 't-1')('--lane names no lane → LANE_NOT_FOUND, and no damage', async () => {
    expect((await runSeq(site.home, ['verify', '--lane', 'absent', ...site.flags])).code).toBe(66);
  });

  test('load, trimming, pruning and a failover → no damage is reported', async () => {
    await site.start('b');
    await site.commit('b', 1);
    let isLoaded = true;
    const load = (async () => {
      while (isLoaded) await site.commit('b', 1);
    })();
    const changes = (async () => {
      await saveRound();
      await site.succeed('backup', 'prune', site.backup, '--keep', '1s', '--yes');
      await site.stop('a', 'SIGKILL');
      await site.commit('b', 3);
      await site.start('a');
      await site.commit('a', 1);
    })().finally(() => (isLoaded = false));
    while (isLoaded)
      expect(
        (await site.verify('--backup', site.backup)).problems.filter(
          ({ result, code }) => result === 'damaged' || code !== 'NOT_CHECKED',
        ),
      ).toEqual([]);
    await Promise.all([load, changes]);
    await eventually(async () => expect((await site.verify('--backup', site.backup)).problems).toEqual([]));
  });

  test('a running store has a corrupt block → exit 1, and then its sequencer has replaced the block', async () => {
    // The nodes have trimmed the block, so the only other copy is that of a, which may still be catching up from b.
    await eventually(async () => {
      const verified = await site.verify();
      expect(heightOf(verified, 'a', lane)).toBeGreaterThanOrEqual(heightOf(verified, 'b', lane));
    });
    await site.stop('b');
    await STORE_DAMAGES['corrupt payload']!(site.dirOf('b'), lane, new Prng(2, lane));
    await site.start('b');
    await site.commit('b', 1);
    const verified = await site.verify();
    // The sequencer's own scrub may have come first.
    if (verified.exit !== 0) expect([verified.exit, damagedIn(verified)]).toEqual([1, ['store b']]);
    await eventually(async () => expect((await site.verify()).problems).toEqual([]));
    await site.stop('b');
    expect((await site.verify('--store', site.dirOf('b'))).problems).toEqual([]);
  });

  test('no sequencer runs → exit 3 for the blocks that the nodes have trimmed, and 0 with a store', async () => {
    await site.stop('a');
    expect((await site.verify()).exit).toBe(3);
    expect((await site.verify('--store', site.dirOf('a'))).problems).toEqual([]);
  });

  // The other kinds leave every block and record as the protocol could have written it.
  const NODE_DAMAGES = Object.entries({ ...DAMAGES, conflict: DIVERGENCES['conflict']! }).filter(
    ([kind]) => !['raised epoch', 'deleted stray entry', 'restart'].includes(kind),
  );
  test.each(NODE_DAMAGES)('a node has a %s → exit 1, and only the nodes are named', async (kind, damage) => {
    const { url } = site.node;
    const { stream, admission, epoch } = keysOf(lane);
    const keys = [stream, admission, epoch];
    const server = client(site.node);
    const intact = await Promise.all(keys.map((key) => server.dumpBuffer(key)));
    const node = new RedisNode({ id: 'r2', guessed: true, url, identity: { cluster: '', lane } });
    const read = await node.read({ from: 0, to: Infinity, limit: 10_000, data: true }, 10_000);
    await node.close();
    for (const edit of damage(read.outcome === 'accepted' ? read.value.entries : [], new Prng(1, kind)))
      if (edit.is !== 'restart') await editOnRedis(url, lane, edit);
    const verified = await site.verify('--store', site.dirOf('a'));
    for (const [at, key] of keys.entries()) await server.restore(key, 0, intact[at]!, 'REPLACE');
    expect([verified.exit, damagedIn(verified)], JSON.stringify(verified.problems)).toEqual([1, ['nodes']]);
  });
});

describe('a store that cannot be checked', { timeout: TIMEOUT_MS }, () => {
  const site = new Site('', []);
  const unchecked = ({ exit, problems }: Verified) => [exit, problems.map(({ name, result }) => `${name} ${result}`)];
  const previous = (): string => join(builtRelease(PREVIOUS), 'bin/run.js');
  beforeAll(async () => {
    await site.open();
    expect((await runSeq(site.home, ['cluster', 'init', ...site.flags], { bin: previous() })).code).toBe(0);
  }, TIMEOUT_MS);
  afterAll(() => site.close());

  test('its sequencer is of the previous release → it is checked all the same', async () => {
    await site.start('a', [], previous());
    await site.commit('a', 3);
    expect(unchecked(await site.verify())).toEqual([0, []]);
    expect(unchecked(await site.verify('--store', site.dirOf('a')))).toEqual([0, []]);
    await site.stop('a');
  });

  test('the caller has no token → exit 3', async () => {
    const token = 'Zk3v9Qw8Lr2Xy7Pn4Tb6Hs1Md5Cj0GaE';
    const file = join(site.home, 'token');
    writeFileSync(file, token, { mode: 0o600 });
    await site.start('a', ['--http-token-file', file]);
    await site.commit('a', 1, token);
    expect(unchecked(await site.verify())).toEqual([3, ['a unchecked']]);
    expect(unchecked(await site.verify('--http-token-file', file))).toEqual([0, []]);
  });
});

describe('the backup that a sequencer writes', { timeout: TIMEOUT_MS }, () => {
  const site = new Site('', []);
  afterAll(() => site.close());

  test('it is not named → exit 3; its newest files are gone → exit 1', async () => {
    const older = join(site.home, 'older');
    await site.open(['cluster', 'init']);
    await site.start('a');
    await site.commit('a', 3);
    await site.succeed('backup', 'create', older, '--store', site.dirOf('a'));
    await site.commit('a', 3);
    await site.stop('a');
    await site.start('a', ['--backup', site.backup, '--backup-every', '1h']);
    await eventually(async () => {
      const { exit, problems } = await site.verify();
      expect([exit, problems.map(({ name }) => name)]).toEqual([3, [site.backup]]);
    });
    expect((await site.verify('--backup', site.backup)).problems).toEqual([]);
    rmSync(site.backup, { recursive: true });
    cpSync(older, site.backup, { recursive: true });
    const verified = await site.verify('--backup', site.backup);
    expect([verified.exit, damagedIn(verified)]).toEqual([1, [`backup ${site.backup}`]]);
  });
});

describe('a default lane and a fleet, with a backup each', { timeout: TIMEOUT_MS }, () => {
  const site = new Site('', []);
  const ofFleet = join(site.home, 'fleet-backup');
  beforeAll(async () => {
    await site.open(['cluster', 'init'], ['lane', 'add', 't-1']);
    await site.start('a', ['--backup', site.backup, '--backup-every', '1s']);
    await site.commit('a', 1);
    await site.start('f', ['--lanes', 't-*', '--backup', ofFleet, '--backup-every', '1s']);
    await eventually(async () =>
      expect((await site.verify()).problems.map(({ name }) => name)).toEqual([site.backup, ofFleet]),
    );
  }, TIMEOUT_MS);
  afterAll(() => site.close());

  test.each([
    ['neither', []],
    ['one', ['--backup', site.backup]],
    ['the other', ['--backup', ofFleet]],
  ])('%s is named → exit 3, and one step that checks both', async (_, flags) => {
    const { exit, next } = await site.verify(...flags);
    expect([exit, next.length]).toEqual([3, 1]);
    const { code, stdout } = await runSeq(site.home, next[0]!.split(' ').slice(1), { env: { SEQ_NODE_TIMEOUT: '2s' } });
    expect(code, stdout).toBe(0);
  });
});

describe.each(LAYOUTS)('the backup of a stopped writer, in %s', { timeout: TIMEOUT_MS }, (_, lane, setUp, runFlags) => {
  const site = new Site(lane, runFlags);
  afterAll(() => site.close());

  test('complete → exit 0; rolled back → exit 3, and exit 1 with the store of the writer', async () => {
    const older = join(site.home, 'older');
    await site.open(...setUp);
    await site.start('a', ['--backup', site.backup, '--backup-every', '1s']);
    await site.commit('a', 3);
    await site.succeed('backup', 'create', older, '--store', site.dirOf('a'));
    await site.commit('a', 3);
    await eventually(async () => {
      const verified = await site.verify('--backup', site.backup, '--backup', older);
      expect(heightOf(verified, site.backup, lane)).toBeGreaterThan(heightOf(verified, older, lane));
    });
    await site.stop('a');
    // On a busy machine, the sequencer's last round may not finish in time.
    await site.succeed('backup', 'create', site.backup, '--store', site.dirOf('a'));
    expect((await site.verify('--backup', site.backup)).problems).toEqual([]);
    rmSync(site.backup, { recursive: true });
    cpSync(older, site.backup, { recursive: true });
    // Until its last heartbeat expires, the writer still proves the damage.
    const alone = await until('the end of the heartbeat', async () => {
      const verified = await site.verify('--backup', site.backup);
      return verified.exit === 1 ? undefined : verified;
    });
    expect(alone.exit).toBe(3);
    expect(alone.problems).toContainEqual(expect.objectContaining({ kind: 'backup', lane, code: 'NOT_CHECKED' }));
    const withStore = await site.verify('--backup', site.backup, '--store', site.dirOf('a'));
    expect([withStore.exit, damagedIn(withStore)]).toEqual([1, [`backup ${site.backup}`]]);
  });
});

describe('nodes without a cluster', { timeout: TIMEOUT_MS }, () => {
  const site = new Site('', []);
  afterAll(() => site.close());

  test('→ exit 3 with NOT_INITIALISED, and no damage', async () => {
    await site.open();
    const { exit, problems } = await site.verify();
    expect([exit, problems]).toMatchObject([3, [{ code: 'NOT_INITIALISED', result: 'unchecked' }]]);
  });
});
