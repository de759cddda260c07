// The `seq run` processes, by group.
import { useMemo, type ReactNode } from 'react';
import { describeCordon } from '../../core/format/heartbeat/cordon.js';
import { verifiedText } from '../../core/inspect/view/sequencers/checks.js';
import { laneCopies, type LaneCopies } from '../../core/inspect/view/sequencers/copies.js';
import { latencyText } from '../../core/inspect/view/sequencers/lane-load.js';
import type { SequencerRow } from '../../core/inspect/view/sequencers/presence.js';
import type { Column } from '../components/columns.js';
import { Details, eventFact, findingFact, type Fact } from '../components/details.js';
import type { Tone } from '../components/label.js';
import { Table } from '../components/table.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { sequencerCommands } from '../model/commands.js';
import { listEvents } from '../model/event-log.js';
import { findingsAbout } from '../model/findings.js';
import { describeSequencer, listSequencers, type SequencerLine } from '../model/sequencers.js';
import { age, bytes, countText, plural, shortAge } from '../text.js';

const waitMs = ({ load }: SequencerLine): number =>
  Math.max(load?.latency.receipt?.p99Ms ?? 0, load?.oldestWaitingMs ?? 0);
const waitText = (row: SequencerLine): string => (waitMs(row) > 0 ? latencyText(waitMs(row)) : '-');
const roleTone = ({ role, isAlive }: SequencerLine): Tone => (!isAlive ? 'WARN' : role === 'LEADER' ? 'OK' : 'plain');

/** A sequencer that leads no lane still writes to its disk. */
function syncText({ load, running }: SequencerLine): string {
  const sync = load?.latency.sync ?? running?.load?.latency.sync;
  const syncMs = sync?.p99Ms ?? running?.load?.sustained.disk?.delayMs;
  return syncMs === undefined ? '-' : latencyText(syncMs);
}

const SORTS: Record<string, (a: SequencerLine, b: SequencerLine) => number> = {
  role: (a, b) => (b.share?.led ?? Number(b.role === 'LEADER')) - (a.share?.led ?? Number(a.role === 'LEADER')),
  lag: (a, b) => (b.running?.lag ?? 0) - (a.running?.lag ?? 0),
  wait: (a, b) => waitMs(b) - waitMs(a),
};

const LANE_COLUMNS: Column<SequencerLine>[] = [
  { head: 'HEIGHT', optional: 3, isNumber: true, text: ({ running }) => running?.height ?? '-' },
  { head: 'LAG', optional: 1, isNumber: true, text: ({ running }) => (running ? (running.lag ?? '?') : '-') },
  { head: 'SEEN', optional: 2, isNumber: true, text: (row) => shortAge((row.running ?? row.absent)?.seenMs ?? null) },
];

const FLEET_COLUMNS: Column<SequencerLine>[] = [
  { head: 'LED', isNumber: true, text: ({ share }) => share?.led ?? 0 },
  { head: 'STANDBY', optional: 3, isNumber: true, text: ({ share }) => share?.standby ?? 0 },
  { head: 'ITEMS/S', optional: 4, isNumber: true, text: ({ load }) => (load ? countText(load.itemsPerSecond) : '-') },
  { head: 'WAIT', optional: 1, isNumber: true, minWidth: 6, text: waitText },
];

export function Sequencers(): ReactNode {
  const reading = useReading();
  const { fleet, cluster, leaderChanges } = reading;
  const rows = useMemo(() => listSequencers(reading), [reading]);
  const noteWidth = useWatch().page.view === 'overview' ? 16 : 20;
  const columns: Column<SequencerLine>[] = [
    ...(rows.some(({ group }) => group) ? [{ head: 'GROUP', text: (row: SequencerLine) => row.group || '-' }] : []),
    { head: 'ID', text: ({ id }) => id, tone: () => 'bold' },
    { head: 'ROLE', text: ({ role }) => role, tone: roleTone },
    ...(fleet ? FLEET_COLUMNS : LANE_COLUMNS),
    {
      head: 'SYNC',
      optional: 5,
      isNumber: true,
      minWidth: 6,
      text: syncText,
    },
    { head: 'FREE', optional: 6, isNumber: true, text: ({ running }) => bytes(running?.storeFreeBytes) },
    { head: 'VERSION', optional: 7, text: ({ running }) => running?.version ?? '', tone: () => 'dim' },
    {
      head: 'NOTE',
      minWidth: rows.some(({ note }) => note) ? noteWidth : 4,
      text: ({ note }) => note,
      tone: () => 'WARN',
    },
  ];
  return (
    <Table
      title="SEQUENCERS"
      note={fleet && leaderChanges > 0 && plural(leaderChanges, 'leader change')}
      rows={rows}
      columns={columns}
      idOf={({ id }) => id}
      sorts={SORTS}
      route={({ id }) => ({ view: 'sequencer', id })}
      steps={({ id }) => findingsAbout(reading, 'sequencer', id)[0]?.next}
      commands={sequencerCommands}
      empty={cluster.answered < cluster.quorum ? 'unknown (too few nodes respond)' : 'no sequencer is running'}
    />
  );
}

export function SequencerDetails(): ReactNode {
  const id = useWatch().page.id!;
  const reading = useReading();
  const sequencer = describeSequencer(reading, id);
  const { role, running, absent, share, load } = sequencer;
  const leader = role === 'LEADER' && reading.cluster.leader;
  const findings = findingsAbout(reading, 'sequencer', id);
  const lanes = `leads ${share?.led}, standby for ${share?.standby}`;
  return (
    <Details
      title={`SEQUENCER ${id}`}
      commands={sequencerCommands(sequencer)}
      steps={findings[0]?.next}
      facts={[
        share && ['lanes', lanes, { route: { view: 'lanes', id } }],
        ['role', role, { tone: roleTone(sequencer) }],
        ['group', sequencer.group],
        leader && ['lease', `${leader.owner} in epoch ${leader.epoch}, on ${leader.nodes.join(', ')}`],
        ...findings.map(findingFact),
        load && ['load', `${countText(load.itemsPerSecond)} items/s, longest wait ${waitText(sequencer)}`],
        reading.lane && running && ['height', `${running.height}, ${running.lag ?? '?'} behind the committed head`],
        ['heartbeat', `${age((running ?? absent)?.seenMs ?? null)} ago`],
        ['failure', absent?.lastWord ?? ''],
        ...(running ? processFacts(running) : []),
        ['copies', verifiedIn(reading.fleet?.copies ?? [laneCopies(reading.cluster)], id)],
        ...listEvents(reading)
          .filter(({ subject, also }) => subject === id || also === id)
          .map(eventFact),
      ]}
    />
  );
}

/** When its store was last verified, and the nodes and the backup of its lanes. The overview may cut that off. */
function verifiedIn(lanes: readonly LaneCopies[], id: string): string {
  const ages = lanes.flatMap(({ verified }) => {
    const stores = verified?.stores.filter((store) => store.id === id) ?? [];
    return verified && stores.length > 0 ? { ...verified, stores } : [];
  });
  return verifiedText(ages);
}

function processFacts(row: SequencerRow): Fact[] {
  return [
    ['ready to lead', row.ready ? 'yes' : `no: ${row.why || 'no reason given'}`],
    ['cordon', row.cordoned ? describeCordon(row.id, row.cordoned) : ''],
    ['backup', row.backupFailure ?? row.backupBehind ?? ''],
    ['disk free', bytes(row.storeFreeBytes)],
    ['address', row.url],
    ['host', `${row.host || '?'}, pid ${row.pid}`],
    ['version', row.version],
    ['config digest', row.configDigest],
  ];
}
