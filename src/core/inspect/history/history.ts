// Reads what `seq history` shows: the terms of a lane (term-timeline.ts), its events, and the operators' changes from
// the audit records (docs/PROTOCOL.md section 2).
import type { Epoch, Height } from '../../protocol/types.js';
import { readLane, type LaneOptions, type LaneSet, type InspectedLane } from '../survey/survey.js';
import { judgeWhole, laneVerdict } from '../survey/whole.js';
import type { ListedLane } from '../survey/reader.js';
import { overallVerdict, reportForLane, reportForPattern } from '../survey/scoped-report.js';
import { laneFindings } from '../view/planner/cluster-report.js';
import { findingsOf, type Verdict } from '../../errors/verdicts.js';
import { answeringNodes, readEvents, readLog } from './event-log.js';
import { inferOutages } from './outages.js';
import { newestFirst, readChanges, type AuditRecord } from './audit-log.js';
import { refuseNoAnswer } from '../view/nodes/no-answer.js';
import { withServiceFindings } from '../view/service.js';
import type { ClusterView } from '../view/cluster-view.js';
import { heldRange } from '../stream/chunks.js';
import type { SequencerAccess } from '../../sequencer-api/sequencer-client.js';
import { olderTerms } from './older-terms.js';
import { readSpans } from './term-spans.js';
import { UNKNOWN_LEADER } from './terms.js';
import { addStoredTerms, highestHole, type Span, type Term } from './term-timeline.js';
import { describeTermEnd } from '../../format/node-records/recorded-terms.js';
import { generationOf } from '../../format/chain/generation.js';
import { maxLogRecords, READ_TERM_LOG, readTermRecords } from '../../format/node-records/term-record.js';
import { concernsAllLanes } from '../../format/node-records/event-record.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { isWithin, ongoingAt, timelineOf, type TimelineEntry, type TimeWindow } from './timeline.js';
import { readAnswer } from '../../format/node-records/leader-answer.js';

/** Removes secrets from the text of records. */
export type Redact = <T>(value: T) => T;

export interface History {
  view: Omit<ClusterView, 'reasonCode'> & { reasonCode: string };
  /** Present when other lanes were read. */
  overallVerdict?: Verdict;
  range: { from: Height; to: Height } | null;
  /** Newest first. */
  terms: Term[];
  changes: AuditRecord[];
  timeline: TimelineEntry[];
  /** The findings that began before the window, and had not ended at its start. */
  ongoing: TimelineEntry[];
  /** The timeline may lack entries of the window before this time, because of the limit or the size of a log. */
  completeSince?: number | undefined;
  /** Older terms are wanted, and no sequencer gave those of its store. */
  lacksOlder?: boolean;
}

export interface HistoryOptions extends LaneOptions {
  /** The lanes whose terms are wanted, besides the changes of the default lane. Absent: the lane of `nodes`. */
  lanes?: LaneSet | undefined;
  /** Without `lanes`: the other lanes that `seq status` covers. The timeline gets their faults. */
  others?: LaneSet | undefined;
  limit: number;
  window?: TimeWindow | undefined;
  /** For the sequencers, whose stores show the terms below the nodes' range. Absent: they are not asked. */
  access?: (() => Promise<SequencerAccess>) | undefined;
  clean: Redact;
  progress: (done: number, total: number) => void;
}

interface LaneHistoryOptions extends Omit<HistoryOptions, 'nodes' | 'strangers' | 'lanes' | 'others'> {
  /** Reads no blocks, and so leaves out the terms that have no record. */
  recordsOnly?: boolean;
  /** In the timeline of a fleet, only the default lane contributes the servers' events. */
  isOneOfMany?: boolean;
}

export const RECENT_TIMELINE = { ageMs: 24 * 60 * 60 * 1000, entries: 100 };
/** Whole streams may be read. */
const LANES_AT_ONCE = 8;
const ALL_TIME: TimeWindow = { since: -Infinity, until: Infinity };

/** Of many lanes, the newest terms and changes are kept. A change without `lane` is one of the default lane or list. */
export async function readHistory(options: HistoryOptions): Promise<History> {
  const { lanes: pattern, others, limit, progress } = options;
  const own = await readLane(options);
  refuseNoAnswer(own.view);
  const set = pattern ?? others;
  const all = await historyOf(own, { ...options, recordsOnly: pattern !== undefined });
  if (set === undefined) return all;
  if (pattern) Object.assign(all, { range: null, terms: [], timeline: inLane(DEFAULT_LANE, all.timeline) });
  let done = 0;
  const { lanes, doubt } = await set.survey(
    async (lane, total) => {
      const reading = { isOneOfMany: true, recordsOnly: !pattern, progress: () => undefined };
      const history = await historyOf(lane, { ...options, ...reading });
      // `all` has the rest of the default lane already.
      const added = lane.name === own.name ? { ...history, changes: [], timeline: [], ongoing: [] } : history;
      addLane(all, lane.name, pattern ? added : incidentsOf(added), limit);
      if (pattern) progress((done += 1), total);
      return { ...laneVerdict(lane.name, history.view), source: laneFindings(lane.name, lane.view) };
    },
    pattern ? LANES_AT_ONCE : undefined,
  );
  const sources = [
    ...lanes.map(({ source }) => source),
    { lane: null, findings: findingsOf(judgeWhole([], doubt)) },
    ...((await set.outside('OK'))?.sources ?? []),
  ];
  const report = pattern
    ? reportForPattern(sources, judgeWhole(lanes, doubt).counts, own.view)
    : reportForLane(own.name, own.view, sources);
  return { ...all, view: { ...own.view, ...report.headline }, overallVerdict: overallVerdict(report) };
}

function inLane<T>(lane: string, entries: readonly T[]): (T & { lane: string })[] {
  return entries.map((one) => ({ lane, ...one }));
}

function addLane(all: History, name: string, lane: History, limit: number): void {
  const timeline = [...all.timeline, ...inLane(name, lane.timeline)].sort((a, b) => b.at - a.at);
  all.timeline = timeline.slice(0, limit);
  all.ongoing = [...all.ongoing, ...inLane(name, lane.ongoing)].sort((a, b) => b.at - a.at).slice(0, limit);
  all.terms = [...all.terms, ...inLane(name, lane.terms)].sort((a, b) => b.firstAt - a.firstAt).slice(0, limit);
  all.changes = [...all.changes, ...inLane(name, lane.changes)].sort(newestFirst).slice(0, limit);
  all.completeSince = latestOf(all.completeSince, lane.completeSince, timeline[limit]?.at);
  all.lacksOlder ||= lane.lacksOlder === true;
}

/** Leaves out the routine terms. Changes stay, because a hold or a freeze explains what callers saw. */
function incidentsOf(history: History): History {
  const isIncident = ({ kind, phase, severity, subject }: TimelineEntry): boolean =>
    severity !== 'OK' || (phase === 'ended' && kind !== 'term') || (kind === 'change' && subject !== 'request');
  return { ...history, terms: [], changes: [], timeline: history.timeline.filter(isIncident) };
}

/** The timeline that `seq watch` starts with. It costs three reads per node, however long the stream is. */
export async function readRecentTimeline(
  lane: InspectedLane,
  options: Pick<LaneHistoryOptions, 'clock' | 'limitMs' | 'clean' | 'isOneOfMany'>,
): Promise<TimelineEntry[]> {
  const window = { since: options.clock.wall() - RECENT_TIMELINE.ageMs, until: Infinity };
  const recent = { window, limit: RECENT_TIMELINE.entries, recordsOnly: true, progress: () => undefined };
  return (await historyOf(lane, { ...options, ...recent })).timeline;
}

async function historyOf(lane: InspectedLane & Partial<ListedLane>, options: LaneHistoryOptions): Promise<History> {
  const { view, probes } = lane;
  const { limit, window = ALL_TIME, recordsOnly = false, isOneOfMany = false } = options;
  const range = heldRange(probes);
  const records = options.clean(
    readTermRecords(await readLog(answeringNodes(lane), READ_TERM_LOG, options), view.cluster),
  );
  const spans = await readSpans(lane, records, options);
  const audit = await readChanges(answeringNodes(lane), { ...options, window });
  const changes = options.clean(audit.records);
  const lacksOlder = !recordsOnly && !(await fillFromStores(spans, view, options));
  const terms = spans.map((span, at) => termOf(span, spans[at + 1], { view, changes, nowMs: options.clock.wall() }));
  const events = options.clean(await readEvents(lane, lane.name, options));
  // A fleet records the events of the servers in the default lane, for all its lanes.
  const shared = isOneOfMany || lane.name === DEFAULT_LANE ? [] : await readEvents(lane, DEFAULT_LANE, options);
  const recorded = [...events, ...options.clean(shared.filter(concernsAllLanes))];
  const outages = options.window ? inferOutages(lane, terms, recorded) : [];
  const allEntries = [...outages, ...timelineOf(terms, recorded, changes)].sort((a, b) => b.at - a.at);
  const entries = allEntries.filter(({ at }) => isWithin(window, at));
  const isFull = (log: readonly unknown[]): boolean => log.length >= maxLogRecords(lane.name);
  const keptSince = latestOf(
    audit.completeSince,
    isFull(events) ? events[0]!.at : undefined,
    isFull(records) ? records[0]!.timestamp : undefined,
  );
  const overlaps = ({ firstAt, endedAt }: Term): boolean =>
    firstAt <= window.until && (endedAt ?? Infinity) >= window.since;
  return {
    view: withServiceFindings(view),
    range,
    terms: terms.filter(overlaps).reverse().slice(0, limit),
    changes: changes.filter((record) => isWithin(window, Number(record['at']) || 0)).slice(0, limit),
    timeline: entries.slice(0, limit),
    ongoing: ongoingAt(allEntries, window.since),
    completeSince: latestOf(entries[limit]?.at, (keptSince ?? -Infinity) > window.since ? keptSince : undefined),
    lacksOlder,
  };
}

function latestOf(...times: (number | undefined)[]): number | undefined {
  const known = times.flatMap((time) => time ?? []);
  return known.length === 0 ? undefined : Math.max(...known);
}

/** Asks the sequencers about heights that no listed term covers. False when that was needed and none has answered. */
async function fillFromStores(spans: Span[], view: ClusterView, options: LaneHistoryOptions): Promise<boolean> {
  const { access, limit, signal } = options;
  const hole = highestHole(spans);
  const newer = spans.length - hole;
  if (access === undefined || hole < 0 || newer > limit) return true;
  const urls = view.sequencers.flatMap(({ url }) => url || []);
  // The newest stored term is the one above the hole, which may begin inside it.
  const wanted = { below: spans[hole]!.heightFrom + 1, limit: limit - newer + 1, access: await access(), signal };
  const stored = await olderTerms(urls, wanted);
  addStoredTerms(spans, stored ?? []);
  return stored !== null;
}

function termOf(
  { record, ...span }: Span,
  next: Span | undefined,
  { view, changes, nowMs }: { view: ClusterView; changes: AuditRecord[]; nowMs: number },
): Term {
  const { leader } = view;
  const isOfThisGeneration = (record?.cluster ?? view.cluster) === view.cluster;
  const current = !span.copied && isOfThisGeneration && next === undefined && span.epoch === leader?.epoch;
  // A missing end record proves a crash only once another term has begun. The end of a renewed term is recorded
  // together with the start of the next one.
  const successor = next?.leader ?? (current ? undefined : leader?.id);
  const isOver = record?.end !== undefined || next?.record !== undefined || (successor ?? span.leader) !== span.leader;
  // An unrecorded term may belong to either generation, so it does not show where the recovery took place.
  const nextCluster = next ? next.record?.cluster : view.cluster;
  const isRecovered = record && nextCluster && generationOf(nextCluster) > generationOf(record.cluster);
  const recoveredTo = isRecovered ? nextCluster : undefined;
  const end = record && (isOver || isRecovered) && !current ? describeTermEnd(record.end, recoveredTo) : undefined;
  const endsAtNext = next === undefined || (next.heightFrom === span.heightTo + 1 && !next.copied);
  const audited = current || span.copied || !isOfThisGeneration ? '' : auditedEnd(span.epoch, changes);
  // A paused leader notices the end after its successor has started.
  const endedAt = Math.max(span.lastAt, Math.min(record?.end?.at ?? next?.firstAt ?? 0, next?.firstAt ?? Infinity));
  return {
    ...span,
    blocks: span.heightTo - span.heightFrom + 1,
    recorded: record !== undefined,
    truncated: !span.copied && !endsAtNext && record?.end === undefined,
    ...([...view.sequencers, ...view.absent].some(({ lanes }) => lanes === 'many') && { mayHaveIdled: true }),
    current,
    ended: audited || (end?.text ?? inferredEnd(span, next)),
    endCause: end?.cause ?? null,
    endCode: record?.end?.code ?? '',
    endDetail: end?.cause === 'failure' ? (record?.end?.detail ?? record?.end?.reason ?? '') : '',
    endedAt: current ? null : endedAt,
    ledUntil: current ? Math.max(span.lastAt, nowMs) : record?.end?.at === undefined ? undefined : endedAt,
  };
}

/** An operator's command or a fatal error says more than the code with which the term ended. */
function auditedEnd(epoch: Epoch, changes: readonly AuditRecord[]): string {
  const asked = changes.find(
    (record) =>
      record['epoch'] === String(epoch) &&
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
  return '';
}

function inferredEnd({ leader }: Span, next: Span | undefined): string {
  return next?.leader === leader && leader !== UNKNOWN_LEADER ? `${leader} also led the next term` : '';
}
