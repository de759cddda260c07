// Reads what the scripts say of a node: its whole view, its head, and a request that waits for its leader.
import { readNodeField, whyNewer } from '../../core/format/node-records/node-record.js';
import { whyStray } from '../../core/protocol/configuration.js';
import type { AdmissionState, HeadFacts, LeaderRequest, NodeView } from '../../core/protocol/types.js';
import { parsePresence } from './wire/presence-record.js';
import { byName, eachPair, list, pttl, record, text, UnreadableReply, whole } from './replies.js';
import { withEndedAsAbsent } from '../../core/format/heartbeat/final-record.js';

/** What the node wants to see again in the later calls of an admission. An old record has none. */
export function challenged(value: unknown): { challenge?: string } {
  const challenge = value === undefined ? '' : text(value);
  return challenge === '' ? {} : { challenge };
}

export function parseHead(values: unknown[]): HeadFacts {
  const [head, headEpoch, headHash, floor, floorHash] = values;
  return {
    head: whole(head),
    headEpoch: whole(headEpoch),
    headHash: text(headHash),
    floor: whole(floor),
    floorHash: text(floorHash),
  };
}

const REQUEST_KIND = /^[a-z][a-z0-9_-]{0,39}$/;

/** A later version may know other kinds. A leader refuses them by name, so a reader must not fail at them. */
function parseRequest(fields: Map<string, unknown>): LeaderRequest {
  const kind = text(fields.get('kind'));
  const of = (name: string): string => text(fields.get(name));
  return {
    id: of('id'),
    kind: REQUEST_KIND.test(kind) ? kind : 'unknown',
    to: of('to'),
    plan: of('plan'),
    by: of('by'),
    reason: of('reason'),
    epoch: whole(fields.get('epoch')),
  };
}

const ADMISSIONS: ReadonlySet<string> = new Set([
  'admitted',
  'pristine',
  'bootstrap',
  'admitting',
  'wiped',
  'restarted',
  'damaged',
  'foreign',
]);

export function parseView(values: unknown[]): NodeView {
  const view = byName(values);
  const admitted = byName(view('record'));
  const of = (name: string): string => {
    const value = admitted(name);
    return value === undefined ? '' : text(value);
  };
  // The record of a damaged or foreign node may hold anything. Its fields are shown where they can be read, and never
  // trusted.
  const lenient = (digits: string): number =>
    /^\d{1,15}$/.test(digits) ? Number(digits) : digits === '' ? 0 : safe(digits);
  const safe = (digits: string): number =>
    /^\d{16}$/.test(digits) && Number.isSafeInteger(Number(digits)) ? Number(digits) : 0;
  const admission = text(view('admission'));
  if (!ADMISSIONS.has(admission)) throw new UnreadableReply(`admission '${admission.slice(0, 40)}'`);
  const lock = text(view('lock'));
  const hold = list(view('hold'));
  const handover = text(view('handover'));
  const request = list(view('request'));
  const info: Record<string, string> = {};
  eachPair(view('info'), (name, value) => (info[name] = text(value)));
  const epoch = lenient(text(view('epoch')));
  const history = text(view('history') ?? '');
  const timeMs = whole(view('time_ms'));
  const startReports = parseStartReports(view('start_reports') ?? [], timeMs);
  const summaries = parseSummaries(view('summaries') ?? []);
  const cordons: { id: string; mark: string }[] = [];
  eachPair(view('cordons') ?? [], (id, mark) => cordons.push({ id, mark: text(mark) }));
  const checks: string[] = [];
  eachPair(view('checks') ?? [], (_, record) => checks.push(text(record)));
  const { id: node, level } = readNodeField(of('node'));
  const newer = whyNewer({ level, config: of('config'), epoch });
  const stray = admission === 'admitted' && newer === '' ? whyStray(of('config'), epoch) : '';
  return withEndedAsAbsent({
    admission: stray === '' ? (admission as AdmissionState) : 'damaged',
    admissionWhy: stray === '' ? text(view('why')) : stray,
    cluster: of('cluster'),
    node,
    incarnation: of('incarnation'),
    pending: of('pending'),
    config: stray === '' ? of('config') : '',
    admittedRunId: of('run'),
    runId: text(view('run')),
    head: lenient(of('head')),
    headEpoch: lenient(of('head_epoch')),
    headHash: of('head_hash'),
    floor: lenient(of('floor')),
    floorHash: of('floor_hash'),
    lock: lock === '' ? null : { owner: lock, pttlMs: pttl(view('lock_pttl')) },
    epoch,
    claimant: of('claimant'),
    length: whole(view('length')),
    hold:
      hold.length === 0
        ? null
        : {
            by: text(byName(hold)('by') ?? ''),
            reason: text(byName(hold)('reason') ?? ''),
            pttlMs: pttl(view('hold_pttl')),
          },
    handover: handover === '' ? null : { to: handover, pttlMs: pttl(view('handover_pttl')) },
    request: request.length === 0 ? null : readable(() => parseRequest(record(request))),
    sequencers: list(view('sequencers'))
      .map((one) => readable(() => parsePresence(one)))
      .filter((one) => one !== null)
      .sort((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0)),
    absent: list(view('absent'))
      .map((one) => list(one))
      .map(([id, seenAtMs, lanes]) => ({
        id: text(id),
        seenAtMs: whole(seenAtMs),
        ...(text(lanes ?? '') === 'many' && { lanes: 'many' as const }),
      })),
    timeMs,
    info,
    // Last, because V8 adds each field behind a spread one by one.
    ...(level === 1 ? {} : { level }),
    ...(newer === '' ? {} : { admission: 'foreign', admissionWhy: newer, config: '', newer: true }),
    ...(stray === '' ? {} : { strayConfig: of('config') }),
    ...(admitted('moved_to') === undefined ? {} : { movedTo: of('moved_to') }),
    ...challenged(of('challenge')),
    ...(Number(view('locks')) === 1 && { knowsLocks: true }),
    ...(history !== '' && { history }),
    ...(startReports.length > 0 && { startReports }),
    ...(cordons.length > 0 && { cordons }),
    ...(checks.length > 0 && { checks }),
    ...(summaries.length > 0 && { summaries }),
  });
}

/** A hash field has no expiry of its own, so the reader leaves out the reports that have expired. */
function parseStartReports(fields: unknown, nowMs: number): { ageMs: number; text: string }[] {
  const reports: { ageMs: number; text: string }[] = [];
  eachPair(fields, (_name, value) => {
    const [, writtenAtMs, expiresAtMs, report = ''] = /^(\d{1,15}) (\d{1,15}) (.*)$/s.exec(text(value)) ?? [];
    if (Number(expiresAtMs) > nowMs) reports.push({ ageMs: Math.max(0, nowMs - Number(writtenAtMs)), text: report });
  });
  return reports;
}

function parseSummaries(fields: unknown): { atMs: number; text: string }[] {
  const summaries: { atMs: number; text: string }[] = [];
  eachPair(fields, (_name, value) => {
    const [, atMs, summary = ''] = /^(\d{1,15}) (.*)$/s.exec(text(value)) ?? [];
    if (atMs !== undefined) summaries.push({ atMs: Number(atMs), text: summary });
  });
  return summaries;
}

function readable<T>(read: () => T | null): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}

export function waitingRequest(pairs: unknown[]): { request?: LeaderRequest } {
  // An accepted write stays accepted when the request that came with it cannot be read.
  const request = readable(() => parseRequest(record(pairs)));
  return request === null ? {} : { request };
}
