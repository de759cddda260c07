// What `seq doctor --lanes` adds to the findings about the servers: every finding of every lane, each kind once.
import { advice } from '../../base/steps.js';
import { factOf } from '../../format/presence.js';
import type { CheckedFacts } from '../report/doctor.js';
import type { DoctorFinding } from '../report/doctor-finding.js';
import { mib } from '../report/doctor-memory.js';
import type { LaneList, LaneReader, ReadLane } from './reader.js';
import { judgeDrains, judgeWhole, troublesOf, whichLanes } from './whole.js';

export async function diagnoseLanes(
  reader: LaneReader,
  { entries, doubt }: LaneList,
  servers: readonly CheckedFacts[],
): Promise<DoctorFinding[]> {
  const lanes = await reader.each(entries, (lane) => ({
    findings: lane.view.findings.map((one) => ({ ...one, name: lane.entry.name, reasonCode: one.code })),
    retainBytes: retainBytesOf(lane),
  }));
  const troubles = troublesOf(
    lanes.flatMap(({ findings }) => findings),
    ({ nodes }) => nodes.join(),
  );
  const said = [
    ...troubles.map((trouble) => ({ ...trouble, reason: `${whichLanes(trouble)}: ${trouble.reason}` })),
    judgeWhole([], doubt),
    ...[judgeDrains(await reader.processes())].filter((drains) => drains !== null),
  ];
  return [
    ...said.flatMap(({ verdict, reason, next }) =>
      verdict === 'OK' ? [] : [{ severity: verdict, check: 'lanes', node: '', what: reason, fix: next[0] ?? null }],
    ),
    ...ofRetention(
      lanes.map(({ retainBytes }) => retainBytes),
      servers,
    ),
  ];
}

/** The most that a sequencer of the lane says it retains. 0 when none says it. */
function retainBytesOf({ probes }: ReadLane): number {
  const records = probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value.sequencers : []));
  return Math.max(0, ...records.map((record) => factOf(record, 'retainBytes') ?? 0));
}

/** Retention is a limit for each lane. Their sum is what a server may be asked to hold. */
function ofRetention(retained: readonly number[], servers: readonly CheckedFacts[]): DoctorFinding[] {
  const bytes = retained.reduce((sum, one) => sum + one, 0);
  const room = Math.min(...servers.map(({ limitBytes }) => limitBytes ?? Infinity));
  if (bytes <= room) return [];
  const what = `${retained.length} lanes may retain ${mib(bytes)} together; the smallest server has ${mib(room)}`;
  return [
    { severity: 'INFO', check: 'memory', node: '', what, fix: advice('lower --retain-bytes of every sequencer') },
  ];
}
