// Three Redis servers with a cluster that continues an aged store. It does not need vitest, so benchmarks use it too.
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { disposableStoreVariables } from '../../../src/lab/environment.js';
import { freePort } from '../../../src/lab/free-port.js';
import { waitUntil } from '../../../src/lab/processes.js';
import { generateAgedStore, type AgedOptions, type AgedShape } from '../store/aged-store.js';
import { startRedis, type RedisServer } from '../servers/redis-server.js';

const CURRENT_BIN = resolve('bin/run.js');
const TIMEOUT_MS = 3_600_000;

interface AgedClusterShape extends AgedShape {
  /** r3 has been down since this height. */
  staleNodeAt?: number;
}

export interface AgedSequencer {
  pid: number;
  url: string;
  log(): string;
  /** Waits until a path such as `/leader` or `/readyz` responds with `status` (200). Rejects if the process exits. */
  waitFor(path: string, status?: number): Promise<void>;
  stop(signal?: NodeJS.Signals): Promise<void>;
}

export class AgedCluster {
  readonly home: string = mkdtempSync(join(tmpdir(), 'seq-aged-'));
  readonly env: NodeJS.ProcessEnv;
  private readonly processes: ChildProcess[] = [];

  private constructor(
    readonly servers: RedisServer[],
    readonly bin: string,
  ) {
    const nodes = servers.map(({ url }, at) => `r${at + 1}=${url}`).join(' ');
    this.env = {
      ...disposableStoreVariables(this.home),
      PATH: process.env['PATH'],
      HOME: this.home,
      SEQ_NODE: nodes,
      SEQ_NODE_TIMEOUT: '1s',
      SEQ_TTL: '5s',
    };
    process.once('exit', this.cleanUp);
  }

  /** The aged store belongs to the sequencer `a`, which is not started yet. `bin` may be that of release 0.8.0 or later. */
  static async create(shape: AgedClusterShape, bin: string = CURRENT_BIN): Promise<AgedCluster> {
    const servers = [await startRedis(), await startRedis(), await startRedis()];
    const cluster = new AgedCluster(servers, bin);
    const options = { ...shape, cluster: randomBytes(8).toString('hex'), nodeUrls: servers.map(({ url }) => url) };
    if (shape.staleNodeAt !== undefined) {
      await cluster.continueFrom({ ...options, stopAt: shape.staleNodeAt });
      await saveAndKill(servers[2]!);
      for (const server of servers.slice(0, 2)) await server.restart();
    }
    await cluster.continueFrom(options);
    return cluster;
  }

  /** Restarts r2 from a current dump, and r3 from the dump of `staleNodeAt`. Resolves when `leader` follows. */
  async loseQuorum(leader: AgedSequencer): Promise<void> {
    await saveAndKill(this.servers[1]!);
    await leader.waitFor('/leader', 503);
    for (const server of this.servers.slice(1)) await server.restart();
  }

  private async continueFrom(options: AgedOptions): Promise<void> {
    const store = this.storeOf('a');
    await generateAgedStore(store, options);
    const recover = ['cluster', 'recover', '--store', store, '--old-server-is-gone', 'r1,r2,r3', '-o', 'json'];
    const plan = JSON.parse(await this.command([...recover, '--dry-run'])) as { data: { digest: string } };
    await this.command([...recover, '--accept-possible-loss', '--confirm', plan.data.digest]);
  }

  storeOf(id: string): string {
    return join(this.home, `store-${id}`);
  }

  /** Resolves with stdout. Rejects if the command fails. */
  async command(args: readonly string[], bin: string = this.bin): Promise<string> {
    return (await promisify(execFile)(process.execPath, [bin, ...args], { env: this.env })).stdout;
  }

  /** Resolves as soon as the process is spawned. */
  async startSequencer(id: string, flags: readonly string[] = [], bin: string = this.bin): Promise<AgedSequencer> {
    const url = `http://127.0.0.1:${await freePort()}`;
    const logPath = join(this.home, `${id}.log`);
    const fd = openSync(logPath, 'a');
    const args = [bin, 'run', '--id', id, '--store', this.storeOf(id), '--http', new URL(url).host, ...flags];
    const child = spawn(process.execPath, args, { env: this.env, stdio: ['ignore', fd, fd] });
    closeSync(fd);
    this.processes.push(child);
    const log = (): string => readFileSync(logPath, 'utf8');
    const waitFor = async (path: string, status = 200): Promise<void> => {
      await waitUntil({ what: `${path} of ${id}`, timeoutMs: TIMEOUT_MS, everyMs: 50 }, async () => {
        if ((child.exitCode ?? child.signalCode) !== null) throw new Error(`${id} has exited: ${log().slice(-2000)}`);
        const response = await fetch(url + path).catch(() => undefined);
        await response?.arrayBuffer();
        return response?.status === status || undefined;
      });
    };
    return { pid: child.pid!, url, log, waitFor, stop: (signal = 'SIGTERM') => stopProcess(child, signal) };
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map((child) => stopProcess(child, 'SIGKILL')));
    await Promise.all(this.servers.map((server) => server.stop()));
    process.off('exit', this.cleanUp);
    this.cleanUp();
  }

  private readonly cleanUp = (): void => {
    for (const child of this.processes) child.kill('SIGKILL');
    rmSync(this.home, { recursive: true, force: true, maxRetries: 10 });
  };
}

async function saveAndKill(server: RedisServer): Promise<void> {
  const client = new Redis(server.port, '127.0.0.1', { protocol: 2 });
  await client.save().finally(() => client.disconnect());
  await server.kill();
}

async function stopProcess(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.kill(signal)) await once(child, 'exit');
}
