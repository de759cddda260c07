// @module-tag slow
// Each kind of copy is damaged in each way, on real processes. `seq status` must show it without a command being run,
// unless a sequencer has cured it by then, and the printed cure must end in OK.
import { readdirSync, readFileSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { keysOf } from '../../../../src/adapters/redis/keys.js';
import { lanesPath } from '../../../../src/adapters/store/lmdb/environment.js';
import { Prng } from '../../../sim/random.js';
import { wordsOf } from '../../../rehearsal/answer.js';
import { editOnRedis } from '../../../rehearsal/damage/editors.js';
import { BACKUP_DAMAGES, STORE_DAMAGES } from '../../../rehearsal/damage/file-kinds.js';
import { endAll, flagsOf, redis } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

/** A pass of the scrub begins a minute after the start, and then every minute and a half. */
const SCRUB_TIMEOUT_MS = 300_000;

interface Report {
  reasonCode: string;
  next: string[];
}

class Site {
  readonly home = newHome();
  readonly backup = join(this.home, 'backup');
  readonly running = new Map<string, SequencerProcess>();
  servers: Record<string, RedisServer> = {};

  constructor(
    readonly lane: string,
    private readonly runFlags: string[],
  ) {}

  get flags(): string[] {
    return [...flagsOf(this.servers), '--node-timeout', '2s'];
  }

  dirOf(id: string): string {
    return join(this.home, id);
  }

  async ask(...words: string[]): Promise<Report & { exit: number | null; text: string }> {
    const { code, stdout } = await runSeq(this.home, [
      ...words,
      '--json',
      ...(words[0] === 'backup' ? [] : this.flags),
    ]);
    return { ...(JSON.parse(stdout) as { data: Report }).data, exit: code, text: stdout };
  }

  async succeed(...words: string[]): Promise<void> {
    const { exit, text } = await this.ask(...words);
    expect(exit, text).toBe(0);
  }

  launch(id: string): SequencerProcess {
    const own = ['--id', id, '--store', this.dirOf(id), '--http', '127.0.0.1:0', '--rest', '--eager', '--ttl', '8s'];
    const backup = id === 'a' ? ['--backup', this.backup, '--backup-every', '2s'] : ['--priority', '1'];
    this.running.set(id, startSequencer(this.home, [...this.flags, ...own, ...backup, ...this.runFlags]));
    return this.running.get(id)!;
  }

  async stop(id: string): Promise<void> {
    await this.running.get(id)!.stop();
  }

  async commit(blocks: number): Promise<void> {
    const url = `${await this.running.get('a')!.url()}/v1${this.lane && `/lanes/${this.lane}`}/submit`;
    for (let sent = 0; sent < blocks; sent++)
      await until('a receipt', async () => (await fetch(url, { method: 'POST', body: 'item' })).ok || undefined);
  }

  async poll<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
    return (await vi
      .waitUntil(look, { timeout: SCRUB_TIMEOUT_MS, interval: 2000 })
      .catch(async () => expect.fail(`${what}: ${(await this.ask('status')).text}`))) as T;
  }

  /** Returns the steps that `status` prints. No check may pass meanwhile. */
  async untilShown(code: string): Promise<string[]> {
    const { next } = await this.poll(code, async () => {
      const status = await this.ask('status');
      return status.text.includes(`"${code}"`) ? status : undefined;
    });
    expect((await this.ask('check', 'all')).exit).not.toBe(0);
    return next;
  }

  /** A `verify` that comes before the writer has restored a file records damage, which the next one withdraws. */
  async untilIntact(): Promise<void> {
    await this.poll('OK', async () => {
      const isOk = (await this.ask('status')).reasonCode === 'OK';
      return ((await this.ask('verify', '--backup', this.backup)).exit === 0 && isOk) || undefined;
    });
  }

  async onNode(act: (server: Redis, stream: string) => Promise<unknown>): Promise<void> {
    const server = new Redis(this.servers['r2']!.url);
    await act(server, keysOf(this.lane).stream).finally(() => server.disconnect());
  }

  backupFiles(): string[] {
    const names = readdirSync(this.backup, { recursive: true, encoding: 'utf8' });
    return names
      .map((name) => join(this.backup, name))
      .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
  }

  /** Commits blocks, and waits until the backup has them. */
  async extendBackup(): Promise<void> {
    const before = this.backupFiles().length;
    await this.commit(3);
    await this.poll('a round', async () => this.backupFiles().length > before || undefined);
  }
}

/** A node whose stream does not match its record shows that itself, and the leader rebuilds it. */
function breaksStream(damage: (server: Redis, stream: string, site: Site) => Promise<unknown>) {
  return async (site: Site): Promise<void> => {
    const incarnation = async () => {
      let id: string | null = null;
      await site.onNode(async (server) => (id = await server.hget(keysOf(site.lane).admission, 'incarnation')));
      return id;
    };
    const before = await incarnation();
    await site.onNode((server, stream) => damage(server, stream, site));
    const { reasonCode } = await site.ask('status');
    expect(reasonCode !== 'OK' || (await incarnation()) !== before).toBe(true);
  };
}

/** The cure of each is a restart on an empty directory. */
function losesStore(code: string, damage: (dir: string, site: Site) => Promise<void> | void) {
  return async (site: Site): Promise<void> => {
    await damage(site.dirOf('b'), site);
    await site.untilShown(code);
    await site.stop('b');
    rmSync(site.dirOf('b'), { recursive: true, force: true });
    await site.launch('b').url();
  };
}

/** Only `seq verify` reads the content of a backup. */
function breaksBackupFile(kind: string) {
  return async (site: Site): Promise<void> => {
    await site.extendBackup();
    BACKUP_DAMAGES[kind]!(site.backup, new Prng(1, kind));
    expect((await site.ask('verify', '--backup', site.backup)).exit).toBe(1);
    expect((await site.untilShown('BACKUP_CHECK_FAILED')).join()).toContain('seq verify --backup');
    const listed = JSON.parse((await site.ask('backup', 'verify', site.backup)).text) as {
      data: { damages: { file: string | null }[] };
    };
    for (const { file } of listed.data.damages) if (file !== null) rmSync(join(site.backup, file), { force: true });
    await site.succeed('backup', 'create', site.backup, '--store', site.dirOf('a'));
    await site.poll(
      'the cure',
      async () => (await site.ask('verify', '--backup', site.backup)).exit === 0 || undefined,
    );
  };
}

const ROWS: Record<string, (site: Site) => Promise<void>> = {
  // One row, because each waits for the first pass of a scrub.
  'a block on a node and a block in a store are changed': async (site) => {
    await site.stop('b');
    await STORE_DAMAGES['corrupt payload']!(site.dirOf('b'), site.lane, new Prng(1, 'store'));
    const standby = site.launch('b');
    await editOnRedis(site.servers['r2']!.url, site.lane, { is: 'corrupt', index: 3, field: 'data' });
    await site.poll('the repair', async () => standby.lines().find(({ state }) => state === 'repaired'));
    const [cure] = await site.untilShown('NODE_BLOCK_DAMAGED');
    const words = wordsOf(cure!.split(' --node ')[0]!).slice(1);
    const { digest } = (await site.ask(...words, '--dry-run')) as unknown as { digest: string };
    await site.succeed(...words, '--confirm', digest);
  },
  "a node's stream is truncated": breaksStream((server, stream) => server.xtrim(stream, 'MAXLEN', 5)),
  "a node's stream is deleted": breaksStream((server, stream) => server.del(stream)),
  "a node's stream is replaced by an older one": breaksStream(async (server, stream, site) => {
    const older = await server.dumpBuffer(stream);
    await site.commit(3);
    await server.restore(stream, 0, older, 'REPLACE');
  }),
  'a store is truncated': losesStore('START_BLOCKED', async (dir, site) => {
    await site.stop('b');
    truncateSync(lanesPath(dir), 10_000);
    site.launch('b');
  }),
  'a store is deleted': losesStore('STORE_DELETED', (dir) => rmSync(dir, { recursive: true })),
  'a store is replaced by an older one': losesStore('STORE_DELETED', async (dir, site) => {
    writeFileSync(join(dir, 'older'), readFileSync(lanesPath(dir)));
    await site.commit(3);
    renameSync(join(dir, 'older'), lanesPath(dir));
  }),
  'a file of the backup is changed': breaksBackupFile('flipped bit'),
  'a file of the backup is truncated': breaksBackupFile('truncated file'),
  'a file of the backup is deleted': async (site) => {
    await site.extendBackup();
    BACKUP_DAMAGES['deleted file']!(site.backup, new Prng(1, 'deleted'));
  },
  'the backup is replaced by an older one': async (site) => {
    const older = new Set(site.backupFiles());
    await site.extendBackup();
    for (const path of site.backupFiles()) if (!older.has(path)) rmSync(path, { force: true });
  },
};

const sites: Site[] = [];
afterAll(async () => {
  for (const { running } of sites) for (const { child } of running.values()) child.kill('SIGKILL');
  await endAll();
});

describe.concurrent('every copy is damaged in every way', { timeout: 570_000 }, () => {
  test.each([
    ['one lane', '', []],
    ['a fleet with a group', 't-1', ['--lanes', 't-*', '--group', 'g1']],
  ])('%s → status shows it or a sequencer cures it, and all copies end intact', async (_, lane, runFlags) => {
    const site = new Site(lane, runFlags);
    sites.push(site);
    site.servers = { r1: await redis(), r2: await redis(), r3: await redis() };
    await site.succeed('cluster', 'init', '--no-auto-recover');
    if (lane !== '') await site.succeed('lane', 'add', lane);
    site.launch('a');
    await site.commit(20);
    await site.launch('b').url();
    await site.untilIntact();
    for (const [name, row] of Object.entries(ROWS))
      await row(site)
        .then(() => site.untilIntact())
        .catch((cause: unknown) => expect.fail(`${name}: ${String(cause)}`));
  });
});
