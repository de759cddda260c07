// Three real servers and processes of `seq run --lanes`, and what their logs say of each lane.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { placementOrder } from '../../src/core/fleet/placement.js';
import { sequencerOf } from '../../src/core/protocol/types.js';
import { startRedis, type RedisServer } from '../../test/support/servers/redis-server.js';
import { runSeq, SEQ } from '../support/program.js';

export interface LogLine {
  id: string;
  /** ms since 1970. */
  at: number;
  event?: string;
  lane?: string;
  to?: string;
  code?: string;
  url?: string;
}

const LIMIT_MS = 300_000;

export async function until(what: string, holds: () => Promise<boolean> | boolean, everyMs = 250): Promise<void> {
  for (const endAt = Date.now() + LIMIT_MS; !(await holds()); await setTimeout(everyMs))
    if (Date.now() > endAt) throw new Error(`not within ${LIMIT_MS / 1000} s: ${what}`);
}

export class RunningFleet {
  readonly processes = new Map<string, { child: ChildProcess; port: number; store: string }>();
  readonly clients: Redis[];
  private readonly dir = mkdtempSync(join(tmpdir(), 'seq-bench-fleet-'));
  private readonly logs: string[] = [];

  private constructor(
    readonly servers: RedisServer[],
    readonly lanes: string[],
    private readonly timing: string[],
  ) {
    this.clients = servers.map(({ port }) => new Redis({ port, retryStrategy: () => 50 }).on('error', () => undefined));
    process.once('exit', () => this.remove());
  }

  /** Resolves when every lane is led by the process that comes first for it. */
  static async start(count: number, ids: readonly string[], timing: string[]): Promise<RunningFleet> {
    const lanes = Array.from({ length: count }, (_, at) => `tile-${at}`);
    const fleet = new RunningFleet(await Promise.all([1, 2, 3].map(() => startRedis())), lanes, timing);
    const file = join(fleet.dir, 'lanes');
    writeFileSync(file, lanes.join('\n'));
    for (const command of [
      ['cluster', 'init'],
      ['lane', 'add', '--from-file', file],
    ])
      await runSeq([...command, ...fleet.flags, '--node-timeout', '2s', '--timeout', '3m'], {
        limitMs: LIMIT_MS,
      });
    await Promise.all(ids.map((id) => fleet.run(id)));
    await fleet.balanced();
    return fleet;
  }

  get flags(): string[] {
    return this.servers.flatMap(({ url }, at) => ['--node', `r${at + 1}=${url}`]);
  }

  /** Starts a process with an empty store. */
  async run(id: string): Promise<void> {
    const log = join(this.dir, `${id}-${this.logs.length}.log`);
    const out = openSync(log, 'w');
    this.logs.push(log);
    const own = ['--id', id, '--lanes', 'tile-*', '--eager', '--http', '127.0.0.1:0', '--store', `${log}.store`];
    const child = spawn(process.execPath, [SEQ, 'run', ...own, ...this.timing, ...this.flags], {
      stdio: ['ignore', out, 'inherit'],
    });
    closeSync(out);
    const entry = { child, port: 0, store: `${log}.store` };
    this.processes.set(id, entry);
    const url = (): string | undefined => linesOf(log).find((line) => line.url)?.url;
    await until(`${id} listens`, () => url() !== undefined);
    entry.port = Number(new URL(url()!).port);
  }

  /** Resolves with the exit code. */
  async signal(id: string, signal: NodeJS.Signals): Promise<number | null> {
    const { child } = this.processes.get(id)!;
    this.processes.delete(id);
    child.kill(signal);
    return ((await once(child, 'exit')) as [number | null])[0];
  }

  /** The running processes in the order in which they should lead the lane. */
  order(lane: string): string[] {
    const all = [...this.processes.keys()].map((id) => ({
      id,
      capacity: 1,
      priority: 0,
      draining: false,
      runs: () => true,
    }));
    return placementOrder(lane, all).map(({ id }) => id);
  }

  port(id: string): number {
    return this.processes.get(id)!.port;
  }

  storeOf(id: string): string {
    return this.processes.get(id)!.store;
  }

  async balanced(): Promise<void> {
    const firsts = this.lanes.map((lane) => this.order(lane)[0]);
    await until('every lane is where it belongs', async () => {
      const owners = await this.clients[0]!.mget(this.lanes.map((lane) => `seq:${lane}:leader:lock`));
      return owners.every((owner, at) => sequencerOf(owner ?? '') === firsts[at]);
    });
    for (const { port } of this.processes.values())
      await until('every process is ready', async () => {
        const answer = await fetch(`http://127.0.0.1:${port}/readyz`);
        return ((await answer.json()) as { lanes: { ready: number } }).lanes.ready === this.lanes.length;
      });
  }

  /** The lines about lanes since then, of all processes. */
  linesSince(at: number): LogLine[] {
    return this.logs.flatMap(linesOf).filter((line) => line.at >= at && line.lane);
  }

  async stop(): Promise<void> {
    this.remove();
    for (const client of this.clients) client.disconnect();
    await Promise.all(this.servers.map((server) => server.stop()));
  }

  private remove(): void {
    for (const { child } of this.processes.values()) child.kill('SIGKILL');
    rmSync(this.dir, { recursive: true, force: true, maxRetries: 3 });
  }
}

export function linesOf(log: string): LogLine[] {
  return readFileSync(log, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((text) => {
      const line = JSON.parse(text) as LogLine & { time: string };
      return { ...line, at: Date.parse(line.time) };
    });
}
