// The two known states from which scenarios start: a healthy lab, and a healthy lab whose sequencers are stopped.
// The sequencers do the healing, so the chain and every acknowledged item survive a reset.
import { advice, seq } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { tellAll } from '../../core/nodes/ask-all.js';
import { labUnpause } from '../act.js';
import { waitForLeaders } from '../fleet/leaders.js';
import { laneNames, type ProcessKind } from '../plan.js';
import { stopProcess, waitUntil } from '../processes.js';
import { startRecorded } from '../start.js';
import { CALL_TIMEOUT_MS, inspect, processesOf, processState, type RunningLab } from './running-lab.js';

const STOP_GRACE_MS = 5000;
const STOP_ATTEMPTS = 5;

/** Resumes or starts every process, lifts a hold, drops a backlog, and waits until the cluster is healthy. */
export async function makeHealthy(lab: RunningLab): Promise<ClusterView> {
  await revive(lab, 'redis');
  const view = await waitForView(lab, 'become healthy', async (now) => {
    if (now.heldOn.length > 0)
      await lab.withNodes(({ nodes }) =>
        tellAll(nodes, (node) => node.call({ script: 'clear_hold' }, CALL_TIMEOUT_MS)),
      );
    if (hasBacklog(now)) await dropQueue(lab, now);
    else if (isHealthy(lab, now)) return true;
    // In every round, because a sequencer exits when it finds that its cluster was recovered.
    await revive(lab, 'sequencer');
    return false;
  });
  const { lanes } = lab.state.settings;
  if (lanes !== undefined) await waitForLeaders(lab.state, laneNames(lanes), lab.signal);
  return view;
}

/** Leaves all nodes with the same head and epoch, without a lock, and no sequencer running. */
export async function makeIdle(lab: RunningLab): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { leader } = await makeHealthy(lab);
    // Followers stop first, so that none takes over from the leader.
    for (const isLeader of [false, true])
      await Promise.all(
        processesOf(lab, 'sequencer').flatMap(({ name, identity }) =>
          identity !== null && (name === leader?.id) === isLeader ? [stopProcess(identity, STOP_GRACE_MS)] : [],
        ),
      );
    lab.report('stopped the sequencers');
    const view = await waitForView(lab, 'become idle', isIdle);
    // On a busy machine a node can miss the last block before the stop.
    if (new Set(view.nodes.map((node) => `${node.admitted} ${node.epoch} ${node.headHash}`)).size === 1) return;
    if (attempt === STOP_ATTEMPTS) throw notReached('become idle', view);
  }
}

/** Polls the nodes until `isReached`. At the timeout it throws SeqError 75 with the cluster's own diagnosis. */
export function waitForView(
  lab: RunningLab,
  goal: string,
  isReached: (view: ClusterView) => boolean | Promise<boolean>,
): Promise<ClusterView> {
  const { ttlMs, blockTimeMs } = lab.state.settings;
  const deadline = performance.now() + 30_000 + 3 * (ttlMs + blockTimeMs);
  return waitUntil({ what: goal, timeoutMs: Infinity, everyMs: 100, signal: lab.signal }, async () => {
    const view = await inspect(lab);
    if (await isReached(view)) return view;
    if (performance.now() > deadline) throw notReached(goal, view);
    return undefined;
  });
}

export function hasBacklog({ serviceFindings = [] }: ClusterView): boolean {
  return serviceFindings.some(({ code }) => code === 'BACKLOG');
}

/** A leader that stops refuses its queued items. None of them has been acknowledged. */
async function dropQueue(lab: RunningLab, { leader }: ClusterView): Promise<void> {
  const record = processesOf(lab, 'sequencer').find(({ name }) => name === leader?.id);
  if (!record?.identity) return;
  await stopProcess(record.identity, STOP_GRACE_MS);
  lab.report(`stopped ${record.name} to drop its queue`);
}

async function revive(lab: RunningLab, kind: ProcessKind): Promise<void> {
  const { directory, state, signal } = lab;
  const outcomes = await Promise.allSettled(
    processesOf(lab, kind).map(async (record) => {
      const before = processState(record);
      if (before === 'running') return;
      if (before === 'paused') await labUnpause(directory, record.name);
      else await startRecorded({ directory, state, record, signal });
      lab.report(`${before === 'paused' ? 'resumed' : 'started'} ${record.name}`);
    }),
  );
  // Every start has ended by now, so none writes the lab's state after its lock is released.
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}

function isHealthy(lab: RunningLab, view: ClusterView): boolean {
  const sequencers = processesOf(lab, 'sequencer');
  const isAnnounced = (pid: number | undefined): boolean => view.sequencers.some((row) => row.pid === pid);
  return (
    view.leader !== null &&
    view.verdict !== 'CRIT' &&
    view.heldOn.length === 0 &&
    view.nodes.every((node) => node.state === 'OK') &&
    sequencers.every((record) => processState(record) === 'running' && isAnnounced(record.identity?.pid)) &&
    (sequencers.length === 1 || !view.findings.some(({ code }) => code === 'NO_STANDBY'))
  );
}

/** Until its heartbeat expires, a stopped sequencer is still listed as stopping. */
function isIdle({ handover, sequencers, nodes }: ClusterView): boolean {
  return handover === null && sequencers.length === 0 && nodes.every(({ holder }) => holder === null);
}

function notReached(goal: string, view: ClusterView): SeqError {
  return new SeqError({
    code: 'WAIT_TIMED_OUT',
    message: `the lab did not ${goal} in time`,
    why: `its status is ${view.verdict} (${view.reason})`,
    changed: 'unknown',
    next: [seq('status', { c: 'lab' }), advice('to start over with an empty lab, run seq lab down and seq lab up')],
    retryable: true,
  });
}
