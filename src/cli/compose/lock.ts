// Joins a lease (core/lock) to the nodes and to the command that `seq lock` runs.
import { hostname } from 'node:os';
import { systemTime, type Deadlines } from '../../core/adapters/lock/job-processes.js';
import { Job, runsUnder, type JobEnd } from '../../core/adapters/lock/job.js';
import { EXIT } from '../../core/base/errors.js';
import { familyOf, generationOf } from '../../core/format/generation.js';
import { levelOf } from '../../core/format/level.js';
import { hintLaneOf } from '../../core/format/lock-names.js';
import { isDenied, lockNested, notGranted, obstacleText, upgradeUnfinished } from '../../core/lock/errors.js';
import { acquire, Lease, type Obstacle } from '../../core/lock/lease.js';
import { LockNodes } from '../../core/lock/lock-nodes.js';
import type { Operator } from '../../core/nodes/audit-record.js';
import { pause } from '../../core/nodes/pause.js';
import { systemClock, systemRandom } from '../../core/nodes/system-clock.js';
import { givenDescriptors, givenEnvironment } from '../support/environment.js';
import { divertSignals, endAsInterrupted, noteSigint } from '../support/interrupt.js';
import { requireCluster, acceptedViews } from '../../core/nodes/found-cluster.js';
import type { Cluster } from './open-cluster.js';

export interface LockRequest {
  name: string;
  ttlMs: number;
  waitMs: number;
  operator: Operator;
  signal: AbortSignal;
  /** Opens the default lane. It is called again after a recovery. */
  open(): Promise<Cluster>;
  note(text: string): void;
}

export interface HeldLock {
  lease: Lease;
  nodes: LockNodes;
}

const PASSED_ON = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGWINCH'] as const;
/** A re-admission that is under way may delay the exit this long. Short commands would never finish one otherwise. */
const FINISH_MS = 10_000;

/** Throws LOCK_BUSY, LOCKS_PAUSED or NO_QUORUM when the wait is over, and LOCK_NESTED when it would never be. */
export async function waitForLock(request: LockRequest): Promise<HeldLock> {
  const { name, ttlMs, operator, signal } = request;
  const giveUpAt = systemClock.now() + request.waitMs;
  const who = `${operator.by.replace(/[^\w.@-]/g, '_').slice(0, 200)}:${process.pid}`;
  let told = '';
  /** The last holder that is known not to be above this process. */
  let stranger: string | undefined;
  for (;;) {
    const cluster = await request.open();
    requireCluster(cluster);
    const agreedLevel = cluster.configuration?.settings.level ?? 1;
    if (agreedLevel === 1 && levelOf(acceptedViews(cluster)) > 1) throw upgradeUnfinished();
    const nodes = lockNodesOf(cluster, request);
    const isFinal = (obstacle: Obstacle): boolean => {
      if (obstacle.state === 'held' && obstacle.holder.owner !== stranger) {
        if (runsUnder(obstacle.holder.owner, process.env)) throw lockNested(name);
        stranger = obstacle.holder.owner;
      }
      if (isDenied(obstacle) || wasRecovered(obstacle, cluster)) return true;
      if (obstacle.state === told || obstacle.state === 'contended' || request.waitMs === 0) return false;
      told = obstacle.state;
      request.note(`waiting: ${obstacleText(name, obstacle)}`);
      return false;
    };
    const waitMs = Math.max(0, giveUpAt - systemClock.now());
    const options = { name, who, ttlMs, nodes, clock: systemClock, random: systemRandom };
    const lease = await acquire(options, { waitMs, signal, isFinal });
    if (lease instanceof Lease) return { lease, nodes };
    await finish(nodes, signal);
    if (!wasRecovered(lease, cluster) || systemClock.now() >= giveUpAt) throw notGranted(name, lease);
    await cluster.close();
    await pause(systemClock, 500, signal);
  }
}

/** Runs the command under the lease, and releases it. `released`: false when the next holder may have to wait. */
export async function runLocked(
  { lease, nodes }: HeldLock,
  words: readonly string[],
  { name, signal }: LockRequest,
): Promise<JobEnd & { released: boolean }> {
  if (signal.aborted) await lease.release().then(() => signal.throwIfAborted());
  const env = { ...givenEnvironment(), SEQUENCER_LOCK: name, SEQUENCER_FENCE: lease.fence };
  const job = new Job({ words, env, descriptors: givenDescriptors(), owner: lease.owner }, deadlinesOf(lease));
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
  await finish(nodes, signal);
  return { ...end, released };
}

function deadlinesOf({ deadlines: { stopAt, killAt } }: Lease): Deadlines {
  // Read in this order, a pause between the two readings makes the deadlines earlier, never later.
  const offsetMs = systemTime() - systemClock.now();
  return { stopAt: stopAt + offsetMs, killAt: killAt + offsetMs };
}

async function finish(nodes: LockNodes, signal: AbortSignal): Promise<void> {
  const settled = new AbortController();
  void nodes.settled().then(() => settled.abort());
  await pause(systemClock, FINISH_MS, signal, settled.signal);
}

function lockNodesOf(cluster: Cluster, { name, ttlMs, operator, note }: LockRequest): LockNodes {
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
      if (done.length > 0) note(`no sequencer runs, so seq lock has brought ${done.join(', ')} up to date`);
    },
  });
}

/** Most nodes are in a later generation than the one that was opened. */
function wasRecovered(obstacle: Obstacle, { identity: { cluster } }: Cluster): boolean {
  if (obstacle.state !== 'no-quorum') return false;
  const later = obstacle.answers.filter(({ reply }) => {
    const actual = reply.outcome === 'refused' && reply.reason === 'WRONG_CLUSTER' ? (reply.detail.actual ?? '') : '';
    return familyOf(actual) === familyOf(cluster) && generationOf(actual) > generationOf(cluster);
  });
  return later.length > obstacle.answers.length / 2;
}
