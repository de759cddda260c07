// The program that ends the command of `seq lock` when `seq` cannot, because it was killed or is stopped. It runs in a
// session of its own. Each line of its input says who the command is and when its lease ends. It ends the command when
// `stopAt` passes or its input closes, and writes one line first, so that `seq` knows why the command ended.
import { JobProcesses, systemTime, type Deadlines, type JobIdentity } from './job-processes.js';

export type GuardOrder = JobIdentity & Deadlines;

let order: GuardOrder | undefined;
let timer: NodeJS.Timeout | undefined;
let ending: Promise<void> | undefined;
let unread = '';

function endJob(): void {
  clearTimeout(timer);
  if (order === undefined || ending !== undefined) return;
  const { killAt } = order;
  process.stdout.write('ending\n');
  ending = new JobProcesses(order).end(() => killAt).finally(() => process.stdin.destroy());
}

function watch(): void {
  clearTimeout(timer);
  const leftMs = order!.stopAt - systemTime();
  // If this process was the slow one, a later deadline waits in its input. Input is read before an immediate runs.
  if (leftMs > 0) timer = setTimeout(() => setImmediate(watch), leftMs);
  else endJob();
}

// A service manager signals every process of a service. `seq` passes that on, and the command must stay guarded.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const)
  process.on(signal, () => undefined);
process.stdout.on('error', () => undefined);
process.stdin.setEncoding('utf8').on('close', endJob);
process.stdin.on('data', (text: string) => {
  const lines = (unread + text).split('\n');
  unread = lines.pop()!;
  if (lines.length === 0) return;
  order = JSON.parse(lines.at(-1)!) as GuardOrder;
  watch();
});
