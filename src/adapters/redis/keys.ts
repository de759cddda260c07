// The names of all keys that `seq` keeps on a node (docs/PROTOCOL.md section 2): prefix `seq:`, in lane L `seq:L:`.
// A lane is a second, independent chain on the same servers.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { advice } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';

export interface NodeKeys {
  lock: string;
  epoch: string;
  stream: string;
  admission: string;
  orphans: string;
  hold: string;
  handover: string;
  request: string;
  /** The index of presence records. */
  sequencers: string;
  /** Prefix of presence records. */
  sequencer: string;
  audit: string;
  /** The newest records of the child's history, from the last leader. */
  history: string;
  /** The term log, for `seq history`. */
  terms: string;
  /** The event log, for the timeline of `seq history`. */
  events: string;
  /** The cordon mark of each sequencer. Those of a fleet are in the default lane. */
  cordons: string;
  /** What checks have found in the lane's copies. */
  checks: string;
  /** The summary of each sequencer's settings. Those of a fleet are in the default lane. */
  summaries: string;
  /** The reports of sequencers that cannot start. */
  start_reports: string;
  /** The key of the data watch. Lanes that share connections use that of the default lane. */
  witness: string;
  /** The lane registry. It belongs to no lane: there is one on each server. */
  lanes: string;
  /** Separates the registry's active entries from the removed ones. */
  lane_index: string;
  /** The sequencers' reports on purges. */
  purges: string;
  /** The posts of the stores. They belong to no lane either. */
  roster: string;
  /** The leases of `seq lock`. They count by the admissions of the default lane. */
  locks: string;
}
export type KeyName = keyof NodeKeys;

const LANE = /^[A-Za-z0-9_.-]{1,64}$/;

function prefixOf(lane: string): string {
  if (lane === DEFAULT_LANE) return 'seq:';
  if (!LANE.test(lane)) {
    throw new SeqError({
      code: 'BAD_LANE',
      message: `'${lane.slice(0, 80)}' is not a valid lane name`,
      why:
        'the lane name is part of every Redis key, and has 1 to 64 characters from A-Z, a-z, 0-9, dot, ' +
        'underscore and hyphen',
      changed: 'nothing',
      next: [advice('choose another --lane')],
    });
  }
  return `seq:${lane}:`;
}

export function keysOf(lane: string): NodeKeys {
  const prefix = prefixOf(lane);
  return {
    lock: `${prefix}leader:lock`,
    epoch: `${prefix}epoch:token`,
    stream: `${prefix}block:stream`,
    admission: `${prefix}node:admission`,
    orphans: `${prefix}block:orphans`,
    hold: `${prefix}leader:hold`,
    handover: `${prefix}leader:handover`,
    request: `${prefix}leader:request`,
    sequencers: `${prefix}sequencers`,
    sequencer: `${prefix}sequencer:`,
    audit: `${prefix}ops:audit`,
    history: `${prefix}child:history`,
    terms: `${prefix}leader:terms`,
    events: `${prefix}ops:events`,
    cordons: `${prefix}ops:cordons`,
    checks: `${prefix}ops:checks`,
    summaries: `${prefix}ops:summaries`,
    start_reports: `${prefix}start:reports`,
    witness: `${prefix}witness`,
    lanes: 'seq:lanes',
    lane_index: 'seq:lanes-index',
    purges: 'seq:purges',
    roster: 'seq:roster',
    locks: 'seq:locks',
  };
}

/** Where hints are published. */
export function hintChannelOf(lane: string): string {
  return `${prefixOf(lane)}hints`;
}
