// Joins a lease (core/lock) to the nodes and to the command that `seq lock` runs.
import { hostname } from 'node:os';
import { systemTime, type Deadlines } from '../../adapters/lock/job-processes.js';
import { Job, runsUnder, type JobEnd } from '../../adapters/lock/job.js';
import { EXIT } from '../../core/errors/errors.js';
import { hintLaneOf } from '../../core/format/node-records/lock-names.js';
import { awaitLease, finish, type HeldLock, type LockRequest } from '../../core/lock/await-lease.js';
import type { Lease } from '../../core/lock/lease.js';
import { LockNodes } from '../../core/lock/lock-nodes.js';
import type { OpenCluster } from '../../core/nodes/discovery/found-cluster.js';
import { systemClock, systemRandom } from '../../core/base/system-clock.js';
import { namesText } from '../../core/text/names-text.js';
import { givenDescriptors, givenEnvironment } from '../support/process/environment.js';
import { divertSignals, endAsInterrupted, noteSigint } from '../support/process/interrupt.js';

const PASSED_ON = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGWINCH'] as const;

/** Throws what `awaitLease` throws. */
export function waitForLock(request: LockRequest): Promise<HeldLock> {
  return awaitLease(request, {
    clock: systemClock,
    random: systemRandom,
    pid: process.pid,
    lockNodesOf: (cluster) => lockNodesOf(cluster, request),
    runsUnder: (owner) => runsUnder(owner, process.env),
  });
}

/** Runs the command under the lease, and releases it. `released`: false when the next holder may have to wait. */
export async function runLocked(
  { lease, nodes }: HeldLock,
  words: readonly string[],
  { name, signal, note }: LockRequest,
): Promise<JobEnd & { released: boolean }> {
  if (signal.aborted) await lease.release().then(() => signal.throwIfAborted());
  const env = { ...givenEnvironment(), SEQUENCER_LOCK: name, SEQUENCER_FENCE: lease.fence };
  const onWait = (processes: string[]): void =>
    note(
      `waiting: the command has exited, but lock ${name} is held until its other processes have ended: ` +
        `${namesText(processes)}. Start a daemon with setsid, so that it is not waited for`,
    );
  const command = { words, env, descriptors: givenDescriptors(), owner: lease.owner, onWait };
  const job = new Job(command, deadlinesOf(lease));
  let sawCtrlC = false;
  const restore = divertSignals(PASSED_ON, (received) => {
    sawCtrlC ||= received === 'SIGINT' && job.isFromTerminal(received);
    job.forward(received);
  });
  const done = new AbortController();
  void lease.keep(done.signal, () => job.extend(deadlinesOf(lease)));
  const end = await job.ended;
  done.abort();
  const released = await lease.release();
  restore();
  if (sawCtrlC && end.outcome === 'exited' && end.code === EXIT.sigint) endAsInterrupted();
  // Any thread may take the signal of Ctrl-C. On a busy machine, that thread may not run again before the exit.
  if (end.outcome === 'exited' && end.signal === 'SIGINT' && job.isFromTerminal(end.signal)) noteSigint();
  await finish(nodes, systemClock, signal);
  return { ...end, released };
}

function deadlinesOf({ deadlines: { stopAt, killAt } }: Lease): Deadlines {
  // Read in this order, a pause between the two readings makes the deadlines earlier, never later.
  const offsetMs = systemTime() - systemClock.now();
  return { stopAt: stopAt + offsetMs, killAt: killAt + offsetMs };
}

function lockNodesOf(cluster: OpenCluster, { name, ttlMs, operator, note }: LockRequest): LockNodes {
  const shared = { limitMs: Math.max(cluster.nodeTimeoutMs, Math.min(ttlMs / 10, 1000)), clock: systemClock };
  return new LockNodes({
    ...shared,
    nodes: cluster.nodes,
    configuration: cluster.configuration,
    openMember: (member) => cluster.openMember(member),
    onReleased: (node, listener) => {
      const hints = node.inLane?.(hintLaneOf(name));
      hints?.onHint(listener);
      return () => void hints?.close();
    },
    readmit: async (nodes) => {
      const { readmitAlone } = await import('../../core/lock/readmit.js');
      const host = hostname()
        .replace(/[^\w.-]/g, '-')
        .slice(0, 48);
      const options = { ...shared, expectedCluster: cluster.identity.cluster, random: systemRandom, operator, host };
      const done = await readmitAlone(nodes, options);
      if (done.length > 0) note(`no sequencer is running, so seq lock brought ${done.join(', ')} up to date itself`);
    },
  });
}
