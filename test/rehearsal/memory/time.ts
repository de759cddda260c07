// Puts this whole process into virtual time. A sequencer has the clock of its machine, which ends with it. Commands and
// HTTP routes also read the time of the process, and one real timer or file operation would make a seed unrepeatable.
import { createHash, subtle } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import zlib from 'node:zlib';
import type { Clock, Random } from '../../../src/core/ports/ports.js';
import { systemClock, systemRandom } from '../../../src/core/base/system-clock.js';
import type { SimClock } from '../../sim/sim-clock.js';

const WALL_START = Date.UTC(2030, 0, 1);
const nextTick = process.nextTick.bind(process);

/** One process of a story. Nothing of it runs after its end. */
export class Life implements Clock {
  isOver = false;
  /** The URLs of the servers that it has sent a request to. */
  readonly contacted = new Set<string>();
  readonly alarms = new Set<string>();
  private readonly endings = new Set<() => void>();
  /** While it is paused: the timers that have become due. */
  private overdue: (() => void)[] | undefined;

  constructor(private readonly time: SimClock) {}

  now(): number {
    return this.time.now();
  }

  wall(): number {
    return WALL_START + Math.floor(this.time.now());
  }

  after(ms: number, run: () => void): () => void {
    let isCancelled = false;
    const fire = (): void => {
      if (this.isOver || isCancelled) return;
      if (this.overdue) this.overdue.push(fire);
      else run();
    };
    const cancel = this.time.after(ms, fire);
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  pause(): void {
    this.overdue ??= [];
  }

  resume(): void {
    for (const fire of this.overdue ?? []) this.time.after(0, fire);
    this.overdue = undefined;
  }

  /** Returns a function that takes the listener back. */
  onEnd(listener: () => void): () => void {
    this.endings.add(listener);
    return () => this.endings.delete(listener);
  }

  end(): void {
    this.isOver = true;
    for (const listener of this.endings) listener();
    this.endings.clear();
  }
}

export function useVirtualTime(clock: Clock, random: Random): void {
  const timer = (cancel: () => void) => ({ cancel, unref: () => timer(cancel) });
  const clear = (handle?: { cancel?: () => void }) => handle?.cancel?.();
  Object.assign(systemClock, {
    now: () => clock.now(),
    wall: () => clock.wall(),
    after: (ms: number, run: () => void) => clock.after(ms, run),
    at: undefined,
  });
  Object.assign(systemRandom, { hex: (bytes: number) => random.hex(bytes), unit: () => random.unit() });
  Object.assign(globalThis, {
    setTimeout: (run: () => void, ms = 0) => {
      let cancel = clock.after(ms, run);
      const refresh = (): void => {
        cancel();
        cancel = clock.after(ms, run);
      };
      const handle = { cancel: () => cancel(), refresh, unref: () => handle };
      return handle;
    },
    // Only the free space of a disk is measured so, and that would go on after the end of its process.
    setInterval: () => timer(() => undefined),
    setImmediate: (run: () => void) => timer(clock.after(0, run)),
    clearImmediate: clear,
    clearTimeout: clear,
    clearInterval: clear,
  });
  // The streams of node:http advance by ticks. An empty timer keeps the time still until each has run.
  process.nextTick = (run, ...args: unknown[]) => {
    clock.after(0, () => undefined);
    nextTick(run, ...args);
  };
  // The real event loop gets a turn only after thousands of timers, which may be a minute of a story.
  const later = (ms: number, value?: unknown) => new Promise((resolve) => clock.after(ms, () => resolve(value)));
  Object.assign(timers, { setTimeout: later, setImmediate: (value?: unknown) => later(0, value) });
  // A backup hashes and compresses on other threads, whose answers would wait for such a turn too.
  const digest = async (_: string, bytes: Uint8Array) => createHash('sha256').update(bytes).digest();
  Object.defineProperty(subtle, 'digest', { value: digest, configurable: true });
  for (const name of ['gzip', 'gunzip'] as const) {
    const value = (bytes: Uint8Array, options: zlib.ZlibOptions, done: (error: null, result: Buffer) => void) =>
      done(null, zlib[`${name}Sync`](bytes, options));
    Object.defineProperty(zlib, name, { value });
  }
  syncBuiltinESMExports();
  Date.now = () => clock.wall();
  performance.now = () => clock.now();
  AbortSignal.timeout = (ms) => {
    const late = new AbortController();
    clock.after(ms, () => late.abort(new DOMException('the time is over', 'TimeoutError')));
    return late.signal;
  };
}

/** A machine in memory has no config file, and no disk to measure. */
export function useNoFiles(): void {
  const absent = Object.assign(new Error('there is no such file'), { code: 'ENOENT' });
  const reject = () => Promise.reject(absent);
  Object.assign(fs.promises, { readFile: reject, stat: reject, statfs: reject });
  syncBuiltinESMExports();
}
