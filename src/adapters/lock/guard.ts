// The program that ends the command of `seq lock` when `seq` cannot, because it was killed or is stopped. It runs in a
// session of its own. Each line of its input says who the command is and when its lease ends. It ends the command when
// `stopAt` passes or its input closes, and writes one line first, so that `seq` knows why the command ended.
import { refuseDebuggerSignal } from '../../core/base/no-debugger.js';
import { JobProcesses, systemTime, type Deadlines, type JobIdentity } from './job-processes.js';

export type GuardOrder = JobIdentity & Deadlines;

refuseDebuggerSignal();

// `seq` may be killed before it has written a line, so the first order comes with the start.
let order = JSON.parse(process.env['FIRST_ORDER']!) as GuardOrder;
let timer: NodeJS.Timeout | undefined;
let ending: Promise<unknown> | undefined;
let unread = '';

function endJob(): void {
  clearTimeout(timer);
  if (ending !== undefined) return;
  const { killAt } = order;
  process.stdout.write('ending\n');
  ending = new JobProcesses(order).end(() => killAt).finally(() => process.stdin.destroy());
}

function watch(): void {
  const leftMs = order.stopAt - systemTime();
  if (leftMs > 0) watchAfter(leftMs);
  else endJob();
}

/** If this process was the slow one, a later deadline waits in its input. Input is read before an immediate runs. */
function watchAfter(ms: number): void {
  clearTimeout(timer);
  timer = setTimeout(() => setImmediate(watch), ms);
}

// A service manager signals every process of a service. `seq` passes that on, and the command must stay guarded.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR2'] as const)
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
watchAfter(0);
