// `seq snapshot`: asks sequencers to take a snapshot now, and reports what each did. Every sequencer keeps its own,
// so one that fails does not hold up the others.
import type { SeqError } from '../errors/errors.js';
import { callRoute, type Reply } from '../sequencer-api/call-route.js';
import { digestOfSnapshot, heightOfSnapshot } from '../format/chain/snapshot.js';
import { laneAddress } from '../format/heartbeat/process-lane.js';
import { askStoreStatus, type SequencerAccess } from '../sequencer-api/sequencer-client.js';
import type { Height } from '../protocol/types.js';
import { DEFAULT_LANE } from '../text/default-lane.js';

const ASK_MS = 3000;
/** The child has ten minutes, and the digests and syncs follow. */
const SNAPSHOT_MS = 30 * 60_000;

/** Either `snapshot` or `error` is null. */
export interface SnapshotOutcome {
  url: string;
  /** Null where the address did not answer. */
  sequencer: string | null;
  lane: string | null;
  snapshot: { height: Height; digest: string; files: number; bytes: number; version?: string } | null;
  error: { code: string; why: string; changed: SeqError['changed'] } | null;
}

export interface SnapshotOrder {
  urls: readonly string[];
  access: SequencerAccess;
  /** Which lanes of a process with many are meant. */
  wanted(lane: string): boolean;
  signal: AbortSignal;
  progress(done: number, total: number): void;
}

export async function takeSnapshots(order: SnapshotOrder): Promise<SnapshotOutcome[]> {
  const byProcess = await Promise.all(order.urls.map((url) => laneAddressesAt(url, order)));
  const total = byProcess.flat().length;
  const outcomes: SnapshotOutcome[] = [];
  await Promise.all(
    byProcess.map(async (urls) => {
      for (const url of urls) {
        order.progress(outcomes.push(await takeAt(url, order)), total);
        order.signal.throwIfAborted();
      }
    }),
  );
  return outcomes.sort((a, b) => `${a.lane} ${a.sequencer}`.localeCompare(`${b.lane} ${b.sequencer}`));
}

async function laneAddressesAt(url: string, { access, wanted, signal }: SnapshotOrder): Promise<string[]> {
  const answer = await askStoreStatus(url, access, ASK_MS, signal);
  const isOneLane = answer.answered
    ? answer.status.lane !== DEFAULT_LANE || access.lane !== undefined
    : answer.code !== 'LANE_NOT_FOUND' || Boolean(access.lane);
  if (isOneLane) return [answer.url];
  const reply = await callRoute('listLanes', { url, ...access, timeoutMs: ASK_MS, signal });
  if (reply.outcome !== 'accepted') return [url];
  const { running } = reply.value;
  const named = running.filter(wanted).map((lane) => laneAddress(url, encodeURIComponent(lane)));
  return answer.answered && (running.length === 0 || wanted(DEFAULT_LANE)) ? [url, ...named] : named;
}

async function takeAt(url: string, { access, signal }: SnapshotOrder): Promise<SnapshotOutcome> {
  const asked = await askStoreStatus(url, access, ASK_MS, signal);
  if (!asked.answered) {
    const error = { code: asked.code ?? 'NO_SEQUENCER', why: asked.why, changed: 'nothing' as const };
    return { url, sequencer: null, lane: null, snapshot: null, error };
  }
  const who = { url, sequencer: asked.status.id, lane: asked.status.lane };
  const reply = await callRoute('takeSnapshot', { url, ...access, timeoutMs: SNAPSHOT_MS, connectMs: ASK_MS, signal });
  if (reply.outcome === 'accepted') {
    const { id, ...details } = reply.value;
    const snapshot = { height: heightOfSnapshot(id), digest: digestOfSnapshot(id), ...details };
    return { ...who, snapshot, error: null };
  }
  const { code, why } = reply.outcome === 'refused' ? reply.error : { code: 'NO_SEQUENCER', why: reply.why };
  return { ...who, snapshot: null, error: { code, why, changed: changeBy(reply) } };
}

function changeBy(failure: Reply<unknown>): SeqError['changed'] {
  if (failure.outcome !== 'refused') return failure.outcome === 'not-sent' ? 'nothing' : 'unknown';
  const { code, facts } = failure.error;
  if (code !== 'SNAPSHOT_FAILED') return 'nothing';
  return facts['changed'] === 'nothing' || facts['changed'] === 'some' ? facts['changed'] : 'unknown';
}
