// For tests of slow clusters: callers at a fixed rate, a starved process, and what `seq status` reports about them.
import type { LoadSummary } from '../../../src/core/ports/load.js';
import type { Lab } from '../lab.js';

const MAX_PENDING = 500;

export interface OpenLoad {
  /** The requests that have got status 200. */
  readonly acknowledged: number;
  stop(): void;
}

export function startOpenLoad(everyMs: number, send: () => Promise<{ status: number }>): OpenLoad {
  const startedAt = performance.now();
  let due = 0;
  let pending = 0;
  const sendOne = async (): Promise<void> => {
    pending++;
    const answer = await send().catch(() => undefined);
    if (answer?.status === 200) load.acknowledged++;
    pending--;
  };
  const timer = setInterval(() => {
    for (; due * everyMs < performance.now() - startedAt; due++) if (pending < MAX_PENDING) void sendOne();
  }, everyMs);
  const load = { acknowledged: 0, stop: () => clearInterval(timer) };
  return load;
}

export interface LoadStatus {
  findings: { code: string; reason: string; next: string[] }[];
  load: LoadSummary | null;
  leader: { id: string } | null;
}

export async function loadStatus(lab: Lab, ...flags: string[]): Promise<LoadStatus> {
  return (await lab.ask(['status', ...flags])) as LoadStatus;
}

/** Lets the process run for 60 ms in every 480 ms, like a tight CPU limit. Returns a function that ends that. */
export function starve(pid: number): () => void {
  let tick = 0;
  const timer = setInterval(() => process.kill(pid, tick++ % 8 === 0 ? 'SIGCONT' : 'SIGSTOP'), 60);
  return () => {
    clearInterval(timer);
    process.kill(pid, 'SIGCONT');
  };
}
