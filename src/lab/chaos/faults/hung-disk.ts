// A disk that hangs, for one real process: strace delays every sync.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

const SYNCS = 'fsync,fdatasync,msync,sync_file_range';
const HANG_MS = 100_000;

let traces: boolean | undefined;

/** Whether strace is there and may trace. */
export function mayHang(): boolean {
  traces ??= spawnSync('strace', ['-o', '/dev/null', '-e', `trace=${SYNCS}`, 'true']).status === 0;
  return traces;
}

export interface HungDisk {
  /** The disk works again, and the delayed syncs go on. */
  heal(): Promise<void>;
  /** For a process that has ended: strace lets go of it. */
  release(): Promise<void>;
}

/** From now on every sync of this process is delayed, by default for longer than anybody waits. */
export async function hangDisk(pid: number, delayMs = HANG_MS): Promise<HungDisk> {
  const strace = spawn(
    'strace',
    ['-f', '-p', String(pid), '-e', `trace=${SYNCS}`, '-e', `inject=${SYNCS}:delay_enter=${1000 * delayMs}`],
    { stdio: ['ignore', 'ignore', 'pipe'] },
  );
  const ended = once(strace, 'exit');
  await new Promise<void>((attached, failed) => {
    let said = '';
    strace.stderr.setEncoding('utf8').on('data', (text: string) => {
      said += text;
      if (/attached/.test(said)) attached();
    });
    void ended.then(() => failed(new Error(`strace: ${said}`)));
  });
  return {
    heal: async () => {
      strace.kill('SIGINT');
      await ended;
    },
    release: async () => {
      strace.kill('SIGKILL');
      await ended;
    },
  };
}
