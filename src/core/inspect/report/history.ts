// Lists the terms of a lane and the operators' changes. The terms come from the retained blocks, and the operators'
// changes from the nodes' records (docs/PROTOCOL.md section 2). A block that a later leader had to propose again counts
// for the term that committed it. Who led is read from what only a leader writes (terms.ts). What nobody recorded is
// not guessed.
import type { Entry, Epoch, Hash, Height } from '../../protocol/types.js';
import { readLane, type LaneOptions, type LaneSet, type ReadLane } from '../survey/survey.js';
import { judgeWhole, laneVerdict } from '../survey/whole.js';
import { askAll } from '../../nodes/ask-all.js';
import { refuseNoAnswer } from '../view/no-answer.js';
import type { ClusterView } from '../view/cluster-view.js';
import { heldRange, readChunks } from '../stream/chunks.js';
import type { SequencerAccess } from '../../nodes/sequencer-client.js';
import { olderTerms } from './older-terms.js';
import { epochOfBlock, TermOwners, UNKNOWN_LEADER } from './terms.js';
import { rowsOf, type MatrixRow } from '../stream/matrix.js';
import { readAnswer } from '../../format/leader-answer.js';

export interface Term {
  /** Only in the history of many lanes. */
  lane?: string;
  epoch: Epoch;
  /** `?` where the nodes do not agree who led. */
  leader: string;
  /** Only copies of its blocks are left: they were made under this epoch or earlier ones, by one leader or several. */
  copied: boolean;
  /** Its first blocks may be trimmed, or among the copies before it: then it began earlier, and made more blocks. */
  trimmed: boolean;
  heightFrom: Height;
  heightTo: Height;
  blocks: number;
  /** By the timestamps of its blocks, ms. */
  firstAt: number;
  lastAt: number;
  /**
   * For how long nothing was committed when this term began. null: not known, because the blocks do not say it. The
   * first block of a term may be the last one of the term before, proposed again, and then it keeps its old time. So
   * the gap lies before or behind that block, and the longer of the two is reported.
   */
  gapBeforeMs: number | null;
  /** The time between the last block before this term and its first one. Absent for the first term that is retained. */
  openMs?: number;
  /** This term holds the lease now. */
  current: boolean;
  /** Why it ended. '' when nothing says so. */
  ended: string;
}

type AuditRecord = Record<string, string>;

export interface History {
  view: Omit<ClusterView, 'reasonCode'> & { reasonCode: string };
  range: { from: Height; to: Height } | null;
  /** Newest first. */
  terms: Term[];
  changes: AuditRecord[];
  /** Older terms are wanted, and no sequencer gave those of its store. */
  lacksOlder?: boolean;
}

export interface HistoryOptions extends LaneOptions {
  /** The lanes whose terms are wanted, besides the changes of the default lane. Absent: the lane of `nodes`. */
  lanes?: LaneSet | undefined;
  limit: number;
  /** For the sequencers, whose stores show the terms below the nodes' range. Absent: they are not asked. */
  access?: (() => Promise<SequencerAccess>) | undefined;
  /** Removes secrets from the text of operators' records. */
  clean: <T>(value: T) => T;
  progress: (done: number, total: number) => void;
}

/** Whole streams are read. */
const LANES_AT_ONCE = 8;

/** Of many lanes, the newest terms and changes are kept. A change without `lane` is one of the default lane or list. */
export async function readHistory(options: HistoryOptions): Promise<History> {
  const { lanes: set, limit, progress } = options;
  const home = await readLane(options);
  refuseNoAnswer(home.view);
  if (set === undefined) return historyOf(home, options);
  let changes = await readChanges(home, options);
  let terms: Term[] = [];
  let done = 0;
  let lacksOlder = false;
  const { lanes, doubt } = await set.survey(async (lane, total) => {
    const own = await historyOf(lane, { ...options, progress: () => undefined });
    const named = <T>(one: T) => ({ lane: lane.name, ...one });
    terms = [...terms, ...own.terms.map(named)].sort((a, b) => b.firstAt - a.firstAt).slice(0, limit);
    changes = [...changes, ...own.changes.map(named)].sort(newestFirst).slice(0, limit);
    lacksOlder ||= own.lacksOlder === true;
    progress((done += 1), total);
    return laneVerdict(lane.name, lane.view);
  }, LANES_AT_ONCE);
  const { verdict, reason, reasonCode, next } = judgeWhole(lanes, doubt);
  return { view: { ...home.view, verdict, reason, reasonCode, next }, range: null, terms, changes, lacksOlder };
}

async function historyOf(lane: ReadLane, options: HistoryOptions): Promise<History> {
  const { nodes, view, probes } = lane;
  const range = heldRange(probes);
  const terms: Term[] = [];
  const owners = new TermOwners(probes, view.configured);
  if (range !== null) {
    for await (const chunk of readChunks({ ...options, nodes, probes, ...range, newestFirst: false })) {
      owners.take(chunk.entries);
      const held = byHash(chunk.entries);
      for (const row of rowsOf(chunk, nodes, view.configured))
        addBlock(terms, { ...row, ...epochOfBlock(held.get(row.hash ?? '') ?? [], view.quorum) });
      options.progress(chunk.to - range.from + 1, range.to - range.from + 1);
    }
    options.signal?.throwIfAborted();
  }
  const changes = await readChanges(lane, options);
  const current = view.leader?.epoch;
  for (const term of terms) if (!term.copied) term.leader = owners.leader(term.epoch);
  const [oldest] = terms;
  if (oldest !== undefined) oldest.trimmed = oldest.heightFrom > 1;
  const lacksOlder = !(await addOlder(terms, view, options));
  for (const [at, term] of terms.entries()) {
    if (term.copied) continue;
    term.current = term.epoch === current && term.heightTo >= (range?.from ?? 0);
    term.ended = term.current ? '' : whyEnded(term, terms[at + 1], changes);
  }
  const { limit } = options;
  return { view, range, terms: terms.reverse().slice(0, limit), changes: changes.slice(0, limit), lacksOlder };
}

/** Puts the stores' terms before those of the nodes, which are in ascending order. False when no store has answered. */
async function addOlder(terms: Term[], view: ClusterView, { access, limit, signal }: HistoryOptions): Promise<boolean> {
  const [oldest] = terms;
  if (access === undefined || !oldest?.trimmed || terms.length > limit) return true;
  const urls = view.sequencers.flatMap(({ url }) => url || []);
  // The newest of them is the oldest term of the nodes, from its start.
  const wanted = { below: oldest.heightFrom + 1, limit: limit - terms.length + 1, access: await access(), signal };
  const stored = await olderTerms(urls, wanted);
  for (const { epoch, leader, heightFrom, heightTo, firstAt, lastAt, trimmed, gapBeforeMs } of stored ?? []) {
    const start = {
      heightFrom,
      firstAt,
      trimmed: trimmed === true,
      gapBeforeMs: Number.isFinite(gapBeforeMs) ? gapBeforeMs : null,
    };
    const to = Math.min(heightTo, terms[0]!.heightFrom - 1);
    if (terms[0] === oldest && epoch === oldest.epoch && !oldest.copied)
      Object.assign(oldest, start, { blocks: oldest.heightTo - heightFrom + 1 });
    else if (heightFrom <= to) {
      const rest = {
        epoch,
        heightTo: to,
        lastAt,
        blocks: to - heightFrom + 1,
        copied: false,
        current: false,
        ended: '',
      };
      terms.unshift({ ...start, ...rest, leader: leader || UNKNOWN_LEADER });
    }
  }
  return stored !== null;
}

function byHash(entries: ReadonlyMap<string, readonly Entry[]>): Map<Hash, Entry[]> {
  const found = new Map<Hash, Entry[]>();
  for (const of of entries.values())
    for (const entry of of) found.set(entry.hash, [...(found.get(entry.hash) ?? []), entry]);
  return found;
}

/** Rows come in ascending order. Only committed rows belong to a term. Pure, except that it extends the list. */
export function addBlock(terms: Term[], { copied = false, ...row }: MatrixRow & { copied?: boolean }): void {
  if (row.class !== 'committed' || row.timestamp === null || row.epoch === 0) return;
  const last = terms.at(-1);
  // Epochs never fall, so this block's epoch bounds the copies before it, too.
  if (last?.copied) last.epoch = Math.min(last.epoch, row.epoch);
  const goesOn = last !== undefined && row.epoch <= last.epoch;
  if (goesOn && (copied || !last.copied)) {
    // A backfilled copy may have another epoch than the one it was committed under. Terms never go back.
    // The second block is certainly this term's own, and was made when it was committed.
    if (last.blocks === 1 && last.openMs !== undefined)
      last.gapBeforeMs = Math.max(last.openMs, row.timestamp - last.lastAt);
    // A height in between belongs to this term, also when its entries name no epoch.
    Object.assign(last, { heightTo: row.height, blocks: row.height - last.heightFrom + 1, lastAt: row.timestamp });
    return;
  }
  terms.push({
    epoch: row.epoch,
    leader: UNKNOWN_LEADER,
    copied,
    trimmed: goesOn,
    heightFrom: row.height,
    heightTo: row.height,
    blocks: 1,
    firstAt: row.timestamp,
    lastAt: row.timestamp,
    gapBeforeMs: null,
    ...(last === undefined || goesOn ? {} : { openMs: Math.max(0, row.timestamp - last.lastAt) }),
    current: false,
    ended: '',
  });
}

function whyEnded(term: Term, next: Term | undefined, changes: readonly AuditRecord[]): string {
  const asked = changes.find(
    (record) =>
      record['epoch'] === String(term.epoch) &&
      ((record['what'] === 'request' &&
        record['kind'] === 'stepdown' &&
        readAnswer(record['outcome'] ?? '').is === 'done') ||
        record['what']?.startsWith('stepdown') ||
        record['what'] === 'epoch heal' ||
        record['what'] === 'failure'),
  );
  if (asked?.['what'] === 'failure') return `failure ${asked['kind'] ?? ''}`;
  if (asked !== undefined)
    return (
      `${asked['what'] === 'request' ? 'stepdown' : asked['what']} by ` +
      `${asked['by'] ?? '?'}${asked['reason'] ? `: ${asked['reason']}` : ''}`
    );
  if (next !== undefined && next.leader === term.leader && term.leader !== UNKNOWN_LEADER)
    return `${next.leader} went on under epoch ${next.epoch}`;
  return '';
}

/** The records of all nodes, newest first. Each record appears once. */
async function readChanges({ nodes, probes }: ReadLane, options: HistoryOptions): Promise<AuditRecord[]> {
  const { limitMs, clock } = options;
  const answering = probes.filter(({ reply }) => reply.outcome === 'accepted').map(({ id }) => id);
  const reads = await askAll(
    nodes.filter((node) => answering.includes(node.id) && node.readAudit !== undefined),
    (node) => node.readAudit!(Math.max(200, options.limit), limitMs),
    { limitMs, clock },
  );
  const byText = new Map<string, AuditRecord>();
  for (const read of reads) {
    if (read.outcome !== 'accepted') continue;
    for (const record of read.value) byText.set(JSON.stringify(Object.entries(record).sort()), record);
  }
  return options.clean([...byText.values()].sort(newestFirst));
}

function newestFirst(a: AuditRecord, b: AuditRecord): number {
  return Number(b['at'] ?? 0) - Number(a['at'] ?? 0);
}
