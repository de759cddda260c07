// A stage of real processes on loopback: redis-server, the built program, and stores on the disk. It has no `maxmemory`
// and cannot set a clock back, and a process that is killed keeps its page cache.
import { spawn } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { RedisNode } from '../../src/adapters/redis/node.js';
import { lanesPath } from '../../src/adapters/store/lmdb/environment.js';
import { journalPath } from '../../src/adapters/store/journal/checkpoint.js';
import { openStoreFolder } from '../../src/adapters/store/lmdb-reader.js';
import { SeqError } from '../../src/core/errors/errors.js';
import type { NodePort, Receipt } from '../../src/core/ports/ports.js';
import { freePort } from '../../src/lab/free-port.js';
import { startRedis, type RedisServer } from '../support/servers/redis-server.js';
import { bin, environment } from '../support/spawn-seq.js';
import type { CopyKind, Ended, Published, Running, Stage } from './stage.js';
import type { Story } from './story.js';

const HTTP_LIMIT_MS = 5000;
/** A busy machine must not look like a lost node or leader. */
const LENIENT = { SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '5s', SEQ_ACCEPT_SINGLE_COPY: 'true' };

/** A module for `node --import`, which writes the typed answer of a command to stderr. */
const PUBLISH = `data:text/javascript,${encodeURIComponent(`
  import { subscribe } from 'node:diagnostics_channel';
  subscribe('seq:answer', ({ steps, data }) =>
    process.stderr.write('published ' + JSON.stringify({ steps, dataLoss: data?.dataLoss }) + '\\n'));`)}`;
const PUBLISHED = /^published (.*)\n/m;

export class RealStage implements Stage {
  readonly slowness = 4;
  private readonly home = mkdtempSync(join(tmpdir(), 'seq-rehearsal-'));
  private readonly servers = new Map<string, RedisServer>();
  private readonly loseTail = new Map<string, () => void>();
  private readonly down = new Set<string>();
  private readonly running = new Set<Running>();
  private readonly startedAt = performance.now();
  private isOver = false;

  constructor(
    private readonly story: Story,
    private readonly tell?: (line: string) => void,
    private readonly programFor: (words: readonly string[]) => string | undefined = () => undefined,
  ) {}

  /** Leaves no process and no file behind. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const killAll = () => this.running.forEach((one) => one.signal('SIGKILL'));
    process.on('exit', killAll);
    try {
      return await work();
    } finally {
      this.isOver = true;
      killAll();
      process.off('exit', killAll);
      await Promise.all([...this.running].map(({ ended }) => ended));
      await Promise.all([...this.servers.values()].map((server) => server.stop()));
      rmSync(this.home, { recursive: true, force: true });
    }
  }

  now(): number {
    return performance.now() - this.startedAt;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(() => this.isOver || resolve(), ms));
  }

  seq(words: readonly string[], nodes: string): Running {
    const env = environment(this.home, { ...LENIENT, SEQ_NODE: nodes });
    const child = spawn(process.execPath, ['--import', PUBLISH, this.programFor(words) ?? bin, ...words], {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let text = '';
    const keep = (more: string) => void (text += more);
    child.stderr.setEncoding('utf8').on('data', keep);
    child.stdout.setEncoding('utf8').on('data', words[0] === 'run' ? (log: string) => this.tell?.(log.trim()) : keep);
    const ended = new Promise<Ended>((resolve) =>
      child.once('close', (exit) => {
        this.running.delete(running);
        const published = JSON.parse(PUBLISHED.exec(text)?.[1] ?? '{"steps":[]}') as Published;
        resolve({ ...published, exit: exit ?? undefined, text: text.replace(PUBLISHED, '') });
      }),
    );
    const running: Running = { ended, signal: (name) => void child.kill(name) };
    this.running.add(running);
    return running;
  }

  async submit(address: string, lane: string, { key, data }: { key: string; data: Uint8Array }) {
    const base = `http://${address}/v1${lane && `/lanes/${lane}`}`;
    const options = { signal: AbortSignal.timeout(HTTP_LIMIT_MS), redirect: 'manual' } as const;
    try {
      const { role } = (await (await fetch(`${base}/status`, options)).json()) as { role?: string };
      if (role !== 'leader') return undefined;
      const headers = { 'idempotency-key': key };
      const answer = await fetch(`${base}/submit`, { ...options, method: 'POST', headers, body: Buffer.from(data) });
      const receipt = (await answer.json()) as Receipt;
      // The judge reads the store of the sequencer that gave the receipt.
      return answer.status === 200 && !answer.headers.has('seq-leader') ? receipt : undefined;
    } catch {
      return undefined;
    }
  }

  async newAddress(): Promise<string> {
    return `127.0.0.1:${await freePort()}`;
  }

  async startServer(name: string): Promise<string> {
    const { persistence, unsyncedItems } = this.story.deployment;
    const persist = persistence !== 'append-only' ? 'none' : unsyncedItems === undefined ? 'always' : 'everysec';
    const server = this.servers.get(name) ?? (await startRedis({ persist }));
    this.servers.set(name, server);
    if (this.down.delete(name)) await server.restart();
    return server.url;
  }

  async killServer(name: string): Promise<void> {
    this.down.add(name);
    await this.servers.get(name)!.kill();
    this.loseTail.get(name)?.();
    this.loseTail.delete(name);
  }

  lastSync(name: string): void {
    const dir = join(this.servers.get(name)!.dir, 'appendonlydir');
    const file = join(
      dir,
      readdirSync(dir).find((one) => one.endsWith('.incr.aof'))!,
    );
    const { size } = statSync(file);
    this.loseTail.set(name, () => truncateSync(file, size));
  }

  setClocksBack(ms: number): void {
    if (ms !== 0) throw new Error('the clock of a real server is not set back');
  }

  async dump(name: string): Promise<void> {
    const redis = new Redis(this.servers.get(name)!.url);
    await redis.save().finally(() => redis.disconnect());
  }

  loadDump(): void {
    throw new Error('a story on real processes loads no dump into another server');
  }

  openNode(name: string, lane: string): NodePort {
    return new RedisNode({
      id: name,
      url: this.servers.get(name)!.url,
      identity: { cluster: '', lane },
      guessed: true,
    });
  }

  dirOf(name: string): string {
    return join(this.home, name);
  }

  readStore(dir: string) {
    try {
      return openStoreFolder(dir);
    } catch (error) {
      if (error instanceof SeqError && error.code === 'STORE_NOT_FOUND') return undefined;
      throw error;
    }
  }

  copyStore(from: string, to: string, kind: CopyKind = 'copy'): void {
    if (kind !== 'copy') throw new Error(`a story on real processes makes no ${kind}`);
    mkdirSync(to, { recursive: true });
    for (const path of [journalPath, lanesPath]) if (existsSync(path(from))) copyFileSync(path(from), path(to));
  }

  removeStore(dir: string): void {
    rmSync(dir, { recursive: true, force: true });
  }
}
