// The program of an I/O process (io-process.ts). It executes the calls of its sequencer, and ends with that sequencer.
import { access } from 'node:fs/promises';
import { refuseDebuggerSignal } from '../../core/base/no-debugger.js';
import type { SeqError } from '../../core/errors/errors.js';
import type { Failure, Reply, Request, Service } from './messages.js';
import { systemCalls } from './system-calls.js';

/** The time that the last write to the log gets after the sequencer has ended. */
const LAST_CALLS_MS = 1000;

const SERVICES: Record<Service, () => Promise<object>> = {
  system: async () => systemCalls,
  snapshots: async () => (await import('../snapshot/disk.js')).snapshotDisk,
  backup: async () => (await import('./backup-calls.js')).backupCalls,
};

const running = new Set<Promise<void>>();

async function execute({ id, service, method, args }: Request): Promise<Reply> {
  try {
    const calls = (await SERVICES[service]()) as Record<string, (...args: unknown[]) => Promise<unknown>>;
    return { id, value: await calls[method]!(...args) };
  } catch (error) {
    return { id, failure: failureOf(error as SeqError) };
  }
}

function failureOf({ message, code, exit, why, changed, retryable, steps }: SeqError): Failure {
  return { message, code, ...(steps && { details: { code, exit, why, changed, retryable, next: [...steps] } }) };
}

/** An ordinary exit would wait for a thread that hangs. */
function end(): void {
  process.kill(process.pid, 'SIGKILL');
}

function endAfterLastCalls(): void {
  setTimeout(end, LAST_CALLS_MS);
  void Promise.all(running).then(end);
}

refuseDebuggerSignal();
// A terminal and systemd signal the whole group, and the sequencer still logs while it stops.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR2'] as const) process.on(signal, () => undefined);
process.on('message', (request: Request) => {
  const call = execute(request).then((reply) => {
    running.delete(call);
    process.send!(reply, undefined, undefined, () => undefined);
  });
  running.add(call);
});
process.once('disconnect', endAfterLastCalls);
// Node.js creates its thread pool for the first call, and aborts if it cannot. That must count as a failed start.
await access('/');
// No call has the id 0. This tells the sequencer that the process has started.
if (process.connected) process.send!({ id: 0 } satisfies Reply, undefined, undefined, () => undefined);
else setImmediate(endAfterLastCalls);
