// Sums up the nodes of the fuel dialect (docs/FUEL.md): who holds the lease, what is committed at the top, what blocks
// the next block. `summarizeFuel` is pure. A node that did not answer is shown and counts as missing, never as a "no"
// and never as "empty".
import { describeUnknown } from '../protocol/no-answer.js';
import { advice, seq } from '../errors/steps.js';
import { refuseSameServer } from '../errors/unfit-server.js';
import { assessFindings } from '../errors/verdicts.js';
import { bounded } from '../nodes/ask-all.js';
import { SeqError } from '../errors/errors.js';
import type { Clock } from '../ports/ports.js';
import { pause } from '../base/pause.js';
import type { NodeReply } from '../protocol/types.js';
import type { FuelVerdict } from './classify.js';
import { findingsOf } from './findings.js';
import { gatherNewest, type HeightPicture } from './gather.js';
import type { FuelProbeResult, FuelPort } from './types.js';
import type { FuelNodeRow, FuelView } from './view.js';

/** Newest entries of each node that a status reads. */
const NEWEST = 64;
const SECOND_PROBE_MS = 150;

export interface FuelOptions {
  nodes: readonly FuelPort[];
  leaseKey: string;
  quorum: number;
  limitMs: number;
  clock: Clock;
  signal?: AbortSignal;
}

export interface FuelProbe {
  id: string;
  url: string;
  reply: NodeReply<FuelProbeResult>;
  rttMs: number | null;
}

export async function probeAll(
  { nodes, limitMs, clock }: Pick<FuelOptions, 'nodes' | 'limitMs' | 'clock'>,
  earlier?: readonly FuelProbe[],
): Promise<FuelProbe[]> {
  return Promise.all(
    nodes.map(async (node): Promise<FuelProbe> => {
      const before = earlier?.find((one) => one.id === node.id);
      if (before !== undefined && before.reply.outcome !== 'accepted') return before;
      const startedAt = clock.now();
      const reply = await bounded(node.probe(limitMs), limitMs, clock);
      return {
        id: node.id,
        url: node.url,
        reply,
        rttMs: reply.outcome === 'accepted' ? Math.round((clock.now() - startedAt) * 10) / 10 : null,
      };
    }),
  );
}

/** Probes all nodes for the first time. Throws when two nodes are one server. */
export async function firstProbe(options: FuelOptions): Promise<FuelProbe[]> {
  const probes = await probeAll(options);
  refuseSameServer(
    probes.map(({ url, reply }) => ({ url, runId: reply.outcome === 'accepted' ? reply.value.runId : '' })),
  );
  return probes;
}

export async function viewFuel(options: FuelOptions): Promise<{ view: FuelView; probes: FuelProbe[] }> {
  const first = await firstProbe(options);
  const heights = await newest(options, first);
  const probes = await probeAll(options, first);
  const view = summarizeFuel(probes, heights, options);
  // A block on its way is normal, so open heights are probed twice.
  if (view.open.length === 0 || view.leader === null) return { view, probes };
  await pause(options.clock, SECOND_PROBE_MS);
  const again = summarizeFuel(probes, await newest(options, probes), options);
  const still = (one: FuelVerdict): boolean =>
    view.open.some((before) => before.height === one.height && before.class === one.class);
  const settled = again.open.filter(still);
  return {
    view: settled.length === again.open.length ? again : summarizeFuel(probes, [], options, again, settled),
    probes,
  };
}

function newest(options: FuelOptions, probes: readonly FuelProbe[]): Promise<HeightPicture[]> {
  return gatherNewest({ ...options, probes: new Map(probes.map((one) => [one.id, one.reply])) }, NEWEST);
}

export function refuseFuelSilence(probes: readonly FuelProbe[]): void {
  if (probes.some((one) => one.reply.outcome === 'accepted')) return;
  const rows = probes.map((one) => nodeRow(one, null));
  const denied = rows.every((row) => row.error?.code === 'NOAUTH' || row.error?.code === 'NOPERM');
  throw new SeqError({
    code: denied ? 'NODE_DENIED' : 'NO_ANSWER',
    message:
      `none of the ${probes.length} nodes ${denied ? 'allowed access' : 'answered'}: ` +
      `${rows.map((row) => `${row.id} (${row.url}): ${row.note}`).join('; ')}`,
    why: denied
      ? 'the user or password is missing or wrong, or the user may not read these keys'
      : 'the state of the nodes is unknown until one responds',
    changed: 'nothing',
    next: denied
      ? [advice('set SEQ_USERNAME and SEQ_PASSWORD_FILE, or username and passwordFile in the context')]
      : [seq('status', { 'node-timeout': '2s' })],
    retryable: !denied,
  });
}

function nodeRow(one: FuelProbe, pictures: readonly HeightPicture[] | null): FuelNodeRow {
  const blank = {
    id: one.id,
    url: one.url,
    holder: null,
    ttlMs: null,
    epoch: null,
    entries: null,
    indexed: null,
    head: null,
    lag: null,
    rttMs: one.rttMs,
    error: null,
    runId: '',
    redisVersion: '',
  };
  const { reply } = one;
  if (reply.outcome === 'unknown') {
    const message = describeUnknown(reply);
    return { ...blank, state: 'DOWN', error: { code: 'NO_ANSWER', message }, note: message, noteCode: 'NODE_DOWN' };
  }
  if (reply.outcome === 'refused') {
    const why = reply.detail.message ?? reply.detail.why;
    const message = `${reply.reason}${why ? `: ${why}` : ''}`;
    return {
      ...blank,
      state: 'REFUSED',
      error: { code: reply.reason, message },
      note: message,
      noteCode: 'NODE_REFUSED',
    };
  }
  const { lock, epoch, entries, indexed, wrong, runId, version } = reply.value;
  const row = {
    ...blank,
    holder: lock?.owner ?? null,
    ttlMs: lock?.pttlMs ?? null,
    epoch,
    entries,
    indexed,
    runId,
    redisVersion: version,
  };
  if (wrong.length > 0)
    return {
      ...row,
      state: 'WARN',
      note: wrong.map(({ key, why }) => `${key}: ${why}`).join('; '),
      noteCode: 'WRONG_KEY',
    };
  if (lock === null && epoch === null && entries === 0 && indexed === null)
    return { ...row, state: 'EMPTY', note: 'the node has no keys under this lease key', noteCode: 'EMPTY' };
  const head =
    pictures?.find((picture) => picture.cells.some((cell) => cell.node === one.id && cell.entries.length > 0))?.verdict
      .height ?? null;
  return { ...row, head, state: 'OK', note: '', noteCode: 'OK' };
}

/** `earlier` and `open`: the same view with fewer open heights. */
export function summarizeFuel(
  probes: readonly FuelProbe[],
  pictures: readonly HeightPicture[],
  options: Pick<FuelOptions, 'leaseKey' | 'quorum'>,
  earlier?: FuelView,
  settled?: FuelVerdict[],
): FuelView {
  const { quorum, leaseKey } = options;
  const configured = probes.length;
  const newestCommitted = pictures.find((picture) => picture.verdict.committed === true)?.verdict ?? null;
  const best = newestCommitted?.blocks[0];
  const committed =
    earlier !== undefined
      ? earlier.committed
      : newestCommitted === null || best === undefined
        ? null
        : { height: newestCommitted.height, digest: best.digest, epoch: best.epoch, nodes: best.nodes };
  const open =
    settled ??
    pictures
      .filter(
        ({ verdict }) =>
          verdict.committed !== true && verdict.class !== 'trimmed' && verdict.height > (committed?.height ?? -1),
      )
      .map(({ verdict }) => verdict);
  const answered = probes.filter((one) => one.reply.outcome === 'accepted').length;
  const { leader, known } = leaderOf(probes, quorum);
  const nodes =
    earlier?.nodes ??
    probes.map((one) => {
      const row = nodeRow(one, pictures);
      const lag =
        committed === null || row.entries === null || row.head === null
          ? null
          : Math.max(0, committed.height - row.head);
      if (row.state !== 'OK') return { ...row, lag };
      const note =
        (lag ?? 0) > 0
          ? `it is ${lag} blocks behind the newest committed height`
          : leader !== null && row.holder === null
            ? "the leader does not hold this node's lock"
            : leader !== null && row.holder !== leader.owner
              ? `its lock is held by ${row.holder}, not by the leader`
              : '';
      return note === ''
        ? { ...row, lag }
        : {
            ...row,
            lag,
            note,
            state: 'WARN' as const,
            noteCode: (lag ?? 0) > 0 ? ('NODE_LAGGING' as const) : ('NODE_UNLEASED' as const),
          };
    });
  const facts = {
    leaseKey,
    configured,
    answered,
    quorum,
    margin: nodes.filter((row) => row.state === 'OK' || row.state === 'WARN' || row.state === 'EMPTY').length - quorum,
    leader,
    leaderKnown: known,
    committed,
    open,
    nodes,
  };
  const shadowed = pictures
    .map(({ verdict }) => verdict)
    .find((verdict) => verdict.class === 'shadowed' && verdict.height === committed?.height);
  const epoch = leader?.epoch === null || leader === null ? '' : ` under epoch ${leader.epoch}`;
  const allIsWell =
    `${leader?.owner ?? 'nobody'} holds the lease${epoch}, height ${committed?.height ?? 'none'} is committed, ` +
    `${answered} of ${configured} nodes respond`;
  return { ...assessFindings(findingsOf(facts, shadowed), allIsWell), ...facts };
}

function leaderOf(probes: readonly FuelProbe[], quorum: number): { leader: FuelView['leader']; known: boolean } {
  const byOwner = new Map<string, { id: string; pttlMs: number; epoch: bigint | null }[]>();
  let unanswered = 0;
  for (const { id, reply } of probes) {
    if (reply.outcome !== 'accepted') unanswered += 1;
    else if (reply.value.lock !== null)
      byOwner.set(reply.value.lock.owner, [
        ...(byOwner.get(reply.value.lock.owner) ?? []),
        { id, pttlMs: reply.value.lock.pttlMs, epoch: reply.value.epoch },
      ]);
  }
  for (const [owner, held] of byOwner) {
    if (held.length < quorum) continue;
    const epoch = held.reduce<bigint | null>(
      (most, one) => (one.epoch !== null && (most === null || one.epoch > most) ? one.epoch : most),
      null,
    );
    const ttls = held.map((one) => one.pttlMs).sort((a, b) => b - a);
    return { leader: { owner, epoch, ttlMs: ttls[quorum - 1] ?? 0, nodes: held.map((one) => one.id) }, known: true };
  }
  const most = Math.max(0, ...[...byOwner.values()].map((held) => held.length));
  return { leader: null, known: !(unanswered > 0 && most + unanswered >= quorum) };
}
