// The sequencers of a lane or of a fleet as one kind of row. Pure.
import type { AbsentSequencer, SequencerRow } from '../../core/inspect/view/sequencers/presence.js';
import { findingsAbout } from './findings.js';
import { loadSample, type LoadSample } from './load.js';
import type { Reading } from './reading.js';

export interface SequencerLine {
  id: string;
  group: string;
  /** `LEADER` is confirmed by the locks on the nodes. `leader?` is only the sequencer's own report. */
  role: string;
  isAlive: boolean;
  running?: SequencerRow;
  absent?: AbsentSequencer;
  /** In a fleet, the number of lanes that it leads and that it could take over. */
  share?: { led: number; standby: number };
  /** Of the lanes that it leads. */
  load: LoadSample | null;
  /** What is unusual about it, or ''. */
  note: string;
}

/**
 * The leader comes first, because a small panel shows only its top rows, and the others follow by group. Those that
 * have stopped come last, unless they still hold leases.
 */
export function listSequencers(reading: Reading): SequencerLine[] {
  const { cluster, fleet } = reading;
  const known = fleet ? [...fleet.sequencers, ...fleet.processes] : [...cluster.sequencers, ...cluster.absent];
  const rank = ({ role, isAlive, share }: SequencerLine): number =>
    role === 'LEADER' ? 0 : isAlive ? 1 : share?.led ? 0 : 2;
  return [...new Set(known.map(({ id }) => id))]
    .map((id) => describeSequencer(reading, id))
    .sort((a, b) => rank(a) - rank(b) || Number(a.group > b.group) - Number(a.group < b.group));
}

export function describeSequencer(reading: Reading, id: string): SequencerLine {
  const { cluster, fleet } = reading;
  const find = <T extends { id: string }>(rows?: readonly T[]): T | undefined => rows?.find((row) => row.id === id);
  const running = find(cluster.sequencers);
  const absent = find(cluster.absent);
  const notes = [
    running?.cordoned && 'cordoned',
    ...findingsAbout(reading, 'sequencer', id).map(({ code, verdict }) => verdict && code),
    running && hasConfigDrift(running, cluster.sequencers) && 'CONFIG DRIFT',
    running && !running.ready && (running.why || 'not ready'),
    absent?.lastWord,
  ];
  const line = { id, running, absent, note: [...new Set(notes)].filter(Boolean).join(', ') };
  if (fleet) {
    const share = find(fleet.sequencers);
    const member = find(fleet.processes);
    const isAlive = member !== undefined || share?.alive === true;
    const role = member?.draining ? 'draining' : isAlive ? 'running' : 'gone';
    const loads = fleet.lanes.filter(({ leader }) => leader === id).map(({ load }) => load);
    return { ...line, group: member?.group ?? '', role, isAlive, share, load: loadSample(loads, []) };
  }
  const reported = running?.role === 'leader' ? 'leader?' : (running?.role ?? (absent?.waiting ? 'waiting' : 'gone'));
  const role = cluster.leader?.id === id ? 'LEADER' : reported;
  return { ...line, group: '', role, isAlive: running?.alive ?? false, load: loadSample([running?.load ?? null], []) };
}

function hasConfigDrift({ configDigest }: SequencerRow, all: readonly SequencerRow[]): boolean {
  return configDigest !== '' && 2 * all.filter((other) => other.configDigest === configDigest).length <= all.length;
}

export function belongsToFleet({ cluster, others }: Reading): boolean {
  return Boolean(others?.survey) || [...cluster.sequencers, ...cluster.absent].some(({ lanes }) => lanes === 'many');
}
