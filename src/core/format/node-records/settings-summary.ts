// The summary of a sequencer's settings, as the nodes keep it (docs/PROTOCOL.md section 2). It is apart from the
// heartbeat, so that a renewal does not carry it and so that it outlives the process. It has no secret. Pure.
import type { FormerId } from '../../ports/former-id.js';
import { parseObject } from '../../net/http-answer.js';
import { readLaunch, type Launch } from '../../errors/launch.js';
import type { NodeCall, NodeView } from '../../protocol/types.js';
import { BY_PROCESS } from '../heartbeat/process-lane.js';

const VERSION = 1;
/** The nodes remember a heartbeat's id as long. */
const KEPT_MS = 86_400_000;
const MAX_ENTRIES = 128;
const MAX_CACHED_TEXTS = 256;

/** The settings that keep callers out, or check whom a sequencer calls. */
export const GUARDS = ['http-token-file', 'http-cert', 'http-client-ca', 'http-ca'];

/** A setting that differs from the previous start. '' stands for the default. */
interface SettingChange {
  name: string;
  from: string;
  to: string;
}

/** What a process knows of its settings when it starts. Times are by its own clock. */
export interface OwnSummary {
  /** By flag name, without those that have their default. `child` is `apply` or `exec` if it runs one. */
  settings: Readonly<Record<string, string>>;
  changes: readonly SettingChange[];
  /** Values that an earlier start had and this one lacks, newest first. */
  lost: readonly { name: string; value: string; atMs: number }[];
  /** The settings that an operator has named with `--intended`. */
  intended: readonly { name: string; atMs: number }[];
  /** The latest start that changed each of the settings that findings watch. Old records lack it and the next. */
  changed?: readonly { name: string; atMs: number }[] | undefined;
  formerIds?: readonly FormerId[] | undefined;
  /** How its process was started. */
  launch?: Launch | undefined;
}

export interface PublishedSummary extends OwnSummary {
  id: string;
  /** As in the heartbeats of the same process. */
  instance: string;
  host: string;
  isFleet: boolean;
  startedAtMs: number;
  /** Its advertised HTTP address. Absent without one, and in old records. */
  url?: string | undefined;
  /** The process has shut down on a signal or after a drain. Old records do not say so. */
  hasStopped?: true;
  /** Its store was deleted or moved while it ran, and so was the record for `--again`. */
  storeDeleted?: true | undefined;
}

export interface SettingsSummary extends PublishedSummary {
  /** The time since its process last renewed it, by the nodes' clocks. */
  ageMs: number;
  /** Set by the reader of a named lane: this sequencer runs only the default lane. */
  isOfDefaultLane?: true;
}

export function hasChild({ settings }: OwnSummary): boolean {
  return settings['child'] !== undefined;
}

export function hasBackup({ settings }: OwnSummary): boolean {
  return settings['backup'] !== undefined;
}

/** What a start has changed, for the timeline. '' if it has changed nothing. */
export function describeChanges({ id, host, changes, intended }: PublishedSummary): string {
  const texts = changes.map(({ name, from, to }) => {
    const flag = name === 'child' ? 'the child process' : `--${name}`;
    const isBare = name === 'child' || [from, to].some((value) => value === 'true' || value === 'set');
    const value = isBare ? '' : ` ${to || from}`;
    const change = from && to ? `${flag} ${to} (was ${from})` : `${to ? 'added' : 'dropped'} ${flag}${value}`;
    return intended.some((one) => one.name === name) ? `${change}, as intended` : change;
  });
  return texts.length === 0 ? '' : `${id} on ${host} restarted with other settings: ${texts.join('; ')}`;
}

/** A process of one lane and a process of a fleet may share an id, so their summaries have different names. */
export function summaryCall(summary: PublishedSummary): Extract<NodeCall, { script: 'note_summary' }> {
  const name = summary.isFleet ? summary.id + BY_PROCESS : summary.id;
  return { script: 'note_summary', name, text: JSON.stringify({ version: VERSION, ...summary }) };
}

/** The newest summary of each sequencer, sorted by id, without those of former ids. A brief view has none. */
export function summariesIn(views: readonly Pick<NodeView, 'summaries' | 'timeMs'>[]): SettingsSummary[] {
  const newest = new Map<string, SettingsSummary>();
  for (const { summaries = [], timeMs } of views)
    for (const { atMs, text } of summaries) {
      const summary = readCached(text);
      if (summary === undefined) continue;
      const ageMs = Math.max(0, timeMs - atMs);
      const key = `${summary.id} ${summary.isFleet}`;
      if (ageMs < (newest.get(key)?.ageMs ?? KEPT_MS)) newest.set(key, { ageMs, ...summary });
    }
  const all = [...newest].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, summary]) => summary);
  const nowMs = Math.max(...views.map(({ timeMs }) => timeMs));
  const formerIds = all.flatMap((one) => one.formerIds ?? []);
  return all.filter(({ id, ageMs }) => !formerIds.some((one) => one.id === id && nowMs - ageMs <= one.untilMs));
}

/**
 * The summary of a running process. Undefined means unknown: the process has published none, and the summary
 * that an earlier process has left under its id says nothing about it.
 */
export function summaryOf(
  summaries: readonly SettingsSummary[],
  { id, instance }: { id: string; instance?: string | undefined },
): SettingsSummary | undefined {
  return summaries.find((one) => one.id === id && one.instance === instance);
}

/** Every node shows the same texts at every reading. */
const cache = new Map<string, PublishedSummary | undefined>();

function readCached(text: string): PublishedSummary | undefined {
  if (cache.size > MAX_CACHED_TEXTS) cache.clear();
  if (!cache.has(text)) cache.set(text, readSummary(text));
  return cache.get(text);
}

/** Anyone with access to a node can write a summary. One that is malformed or of a later version is unknown. */
function readSummary(text: string): PublishedSummary | undefined {
  const fields = parseObject(text);
  const [identity] = rowsOf([fields], { id: '', instance: '', host: '', isFleet: false, startedAtMs: 0 });
  const settings = fields?.['settings'];
  if (identity === undefined || fields?.['version'] !== VERSION || typeof settings !== 'object' || settings === null)
    return undefined;
  const texts = Object.entries(settings).filter((entry): entry is [string, string] => typeof entry[1] === 'string');
  return {
    ...identity,
    settings: Object.fromEntries(texts.slice(0, MAX_ENTRIES)),
    changes: rowsOf(fields['changes'], { name: '', from: '', to: '' }),
    lost: rowsOf(fields['lost'], { name: '', value: '', atMs: 0 }),
    intended: rowsOf(fields['intended'], { name: '', atMs: 0 }),
    ...('changed' in fields && { changed: rowsOf(fields['changed'], { name: '', atMs: 0 }) }),
    ...('formerIds' in fields && { formerIds: rowsOf(fields['formerIds'], { id: '', untilMs: 0 }) }),
    launch: readLaunch(fields['launch']),
    ...(typeof fields['url'] === 'string' && { url: fields['url'] }),
    ...(fields['hasStopped'] === true && { hasStopped: true }),
    ...(fields['storeDeleted'] === true && { storeDeleted: true }),
  };
}

/** The rows that have the fields and types of `shape`, without any other field. */
function rowsOf<Row extends object>(rows: unknown, shape: Row): Row[] {
  const fields = Object.entries(shape);
  return (Array.isArray(rows) ? (rows as (Record<string, unknown> | null | undefined)[]) : [])
    .slice(0, MAX_ENTRIES)
    .filter((row) => fields.every(([name, example]) => typeof row?.[name] === typeof example))
    .map((row) => Object.fromEntries(fields.map(([name]) => [name, row![name]])) as Row);
}
