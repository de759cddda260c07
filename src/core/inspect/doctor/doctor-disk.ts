// How large is each sequencer's store, how fast does it grow, and when is its disk full (docs/DISK.md)? Pure.
import { duration } from '../../text/duration.js';
import { advice } from '../../errors/steps.js';
import { factOf } from '../../format/heartbeat/presence.js';
import type { Presence } from '../../protocol/types.js';
import { groupsWithoutBackup } from './doctor-backup.js';
import { heartbeatsOf, type CheckedNode, type DoctorObservation, type DoctorTopic } from './doctor-finding.js';
import { mib } from './doctor-memory.js';
import type { Declarations } from '../view/findings/topic.js';

const FINDINGS = {
  STORE_DISK_FORECAST: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'disk',
    explanation: {
      meaning:
        "`seq doctor` estimates how long the free space for a sequencer's store will last. The result is WARN below " +
        '1 GiB or two days, and CRIT below 256 MiB or two hours.',
      causes: [],
      todo: ['free up space, or limit the store with --keep (docs/DISK.md)'],
    },
  },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const STORE_DISKS: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: ofDisks };

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const MIB = 1024 * 1024;
/** Beyond this, a date would mean nothing. */
const FAR_MS = 100 * 365 * DAY_MS;
/** What a store measurably grows by for each empty block. */
const EMPTY_BLOCK_BYTES = 136;
const MAX_BLOCK_OVERHEAD_BYTES = 512;

function ofDisks(nodes: readonly CheckedNode[]): Found[] {
  const sequencers = heartbeatsOf(nodes);
  const leader = sequencers.find(({ role }) => role === 'leader');
  const withoutBackup = groupsWithoutBackup(nodes).flat();
  return sequencers.flatMap((one) => ofDisk(one, leader, withoutBackup.includes(one)));
}

/** `leader`: its newest blocks give the growth until the sequencer has measured its own. */
function ofDisk(one: Presence, leader: Presence | undefined, lacksBackup: boolean): Found[] {
  const free = factOf(one, 'storeFreeBytes');
  if (free === undefined) return [];
  const size = factOf(one, 'storeBytes');
  const keep = factOf(one, 'keep');
  const limit = factOf(one, 'storeLimitBytes');
  const measured = factOf(one, 'storeBytesPerDay');
  const perDay = measured ?? paceOf(leader);
  const stops = limit !== undefined && factOf(one, 'overBound') === undefined && limit - (size ?? 0) < free;
  const lastsMs = stops || !perDay ? Infinity : (free / perDay) * DAY_MS;
  const isShort = (bytes: number, ms: number): boolean => free < bytes || lastsMs < ms;
  const severity = isShort(256 * MIB, 2 * HOUR_MS) ? 'CRIT' : isShort(1024 * MIB, 2 * DAY_MS) ? 'WARN' : 'INFO';
  // Without the size of the store, there is nothing to report.
  if (severity === 'INFO' && size === undefined) return [];
  const pace = measured === undefined ? 'at the write rate of the newest blocks' : 'at the write rate of the last hour';
  const full = new Date((factOf(one, 'seenAtMs') ?? 0) + Math.min(lastsMs, FAR_MS)).toISOString().slice(0, 10);
  const parts = [
    `the disk of the store of ${one.id} has ${mib(free)} left` +
      (lastsMs < FAR_MS ? `, enough for about ${duration(lastsMs)} ${pace} (full on ${full})` : ''),
    ...(size === undefined ? [] : [`the store holds ${mib(size)}${growthText(perDay)}`]),
    ...(stops ? [`--keep ${keep} limits the store to about ${mib(Math.max(limit, size ?? 0))}`] : []),
    ...(limit !== undefined && limit - (size ?? 0) >= free
      ? [`--keep ${keep} allows more than fits on this disk`]
      : []),
  ];
  const fix = advice(
    diskAdvice({ isShort: severity !== 'INFO', stops, keep, isLimitKnown: limit !== undefined, lacksBackup }),
  );
  return [{ code: 'STORE_DISK_FORECAST', severity, what: parts.join('; '), fix }];
}

interface DiskState {
  isShort: boolean;
  /** `--keep` stops the store's growth before the disk is full. */
  stops: boolean;
  keep: string | undefined;
  isLimitKnown: boolean;
  lacksBackup: boolean;
}

function diskAdvice({ isShort, stops, keep, isLimitKnown, lacksBackup }: DiskState): string {
  const makeSpace = 'free up space on that disk, or move the store (--store) while the sequencer is stopped';
  if (stops) return isShort ? makeSpace : 'nothing to do; the disk has enough space';
  const caution = lacksBackup ? '; set up --backup first, or the deleted blocks are gone for good' : '';
  if (keep === undefined)
    return (
      `${isShort ? `${makeSpace}; ` : ''}` +
      `to limit the store, start the sequencer with --keep (docs/DISK.md)${caution}`
    );
  if (!isShort && !isLimitKnown)
    return `nothing to do yet; the store is too new to tell the size that --keep ${keep} needs`;
  return `--keep ${keep} may not trim the store before the disk is full, so lower it, or ${makeSpace}${caution}`;
}

/** Bytes a day. Besides its header, a block takes a share of partly filled pages, which grows with its size. */
function paceOf(leader: Presence | undefined): number | undefined {
  const size = factOf(leader, 'blockBytes');
  const everyMs = factOf(leader, 'blockEveryMs');
  if (size === undefined || !everyMs) return undefined;
  const overhead = Math.min(EMPTY_BLOCK_BYTES + size / 4, MAX_BLOCK_OVERHEAD_BYTES);
  return ((size + overhead) / everyMs) * DAY_MS;
}

function growthText(perDay: number | undefined): string {
  if (perDay === undefined) return '';
  return perDay === 0 ? ' and does not grow' : ` and grows by ${mib(perDay)} a day`;
}
