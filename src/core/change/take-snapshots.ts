// `seq snapshot`: asks sequencers to take a snapshot now, and reports what each did. Every sequencer keeps its own,
// so one that fails does not hold up the others.
import { sequencerErrorOf, describeForeignAnswer, parseObject } from '../base/http-answer.js';
import { httpCall, type HttpAnswer } from '../base/http-call.js';
import { digestOfSnapshot, heightOfSnapshot, isSnapshotId } from '../format/snapshot.js';
import { askStatus, type SequencerAccess } from '../nodes/sequencer-client.js';
import type { Height } from '../protocol/types.js';

const ASK_MS = 3000;
/** The child has ten minutes, and the digests and syncs follow. */
const SNAPSHOT_MS = 30 * 60_000;
const MOST_REPLY_BYTES = 16 * 1024 ** 2;

/** Either `snapshot` or `error` is null. */
export interface SnapshotOutcome {
  url: string;
  /** Null where the address did not answer. */
  sequencer: string | null;
  lane: string | null;
  snapshot: { height: Height; digest: string; files: number; bytes: number; version?: string } | null;
  error: { code: string; why: string } | null;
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
  const answer = await askStatus(url, access, ASK_MS, signal);
  if (answer.answered || answer.code !== 'LANE_NOT_FOUND' || access.lane) return [answer.url];
  const limits = { limitMs: ASK_MS, connectMs: ASK_MS, maxReplyBytes: MOST_REPLY_BYTES };
  const { lanes } = bodyOf(await httpCall({ url, path: '/v1/lanes', ...access, ...limits, signal })) ?? {};
  if (!Array.isArray(lanes)) return [url];
  const names = lanes.map((one: { lane?: unknown } | null) => String(one?.lane)).filter(wanted);
  return names.map((lane) => `${url.replace(/\/+$/, '')}/lanes/${encodeURIComponent(lane)}`);
}

async function takeAt(url: string, { access, signal }: SnapshotOrder): Promise<SnapshotOutcome> {
  const asked = await askStatus(url, access, ASK_MS, signal);
  if (!asked.answered) {
    const error = { code: asked.code ?? 'NO_SEQUENCER', why: asked.why };
    return { url, sequencer: null, lane: null, snapshot: null, error };
  }
  const who = { url, sequencer: asked.status.id, lane: asked.status.lane };
  const limits = { limitMs: SNAPSHOT_MS, connectMs: ASK_MS, maxReplyBytes: MOST_REPLY_BYTES };
  const answer = await httpCall({ url, path: '/v1/snapshots', method: 'POST', ...access, ...limits, signal });
  const body = bodyOf(answer);
  const { id, files, bytes, version } = body ?? {};
  if (isSnapshotId(id)) {
    const snapshot = {
      height: heightOfSnapshot(id),
      digest: digestOfSnapshot(id),
      ...(typeof version === 'string' && { version }),
    };
    return { ...who, snapshot: { ...snapshot, files: Number(files), bytes: Number(bytes) }, error: null };
  }
  const unanswered = {
    code: 'NO_SEQUENCER',
    why: answer.outcome === 'answered' ? describeForeignAnswer(answer) : answer.why,
  };
  const { code, why } = sequencerErrorOf(body) ?? unanswered;
  const error =
    code === 'NO_ROUTE' ? { code: 'NO_SNAPSHOTS', why: 'the sequencer runs an older release' } : { code, why };
  return { ...who, snapshot: null, error };
}

function bodyOf(answer: HttpAnswer): Record<string, unknown> | undefined {
  return answer.outcome === 'answered' ? parseObject(answer.body) : undefined;
}
