// What `seq doctor --lanes` adds to the findings about the servers: every finding of every lane, each kind once.
import { advice } from '../../base/steps.js';
import type { Judgement } from '../../base/verdicts.js';
import { factOf } from '../../format/presence.js';
import type { LaneSet, ReadLane } from '../survey/survey.js';
import type { CheckedFacts } from './doctor.js';
import type { DoctorFinding } from './doctor-finding.js';
import { mib } from './doctor-memory.js';
import { judgeWhole, troublesOf, whichLanes } from '../survey/whole.js';
import { withServiceFindings } from '../view/service.js';
import { toDoctorFinding } from './doctor-registry.js';

export async function diagnoseLanes(set: LaneSet, servers: readonly CheckedFacts[]): Promise<DoctorFinding[]> {
  const { lanes, doubt } = await set.survey((lane) => ({
    findings: withServiceFindings(lane.view).findings.map((one) => ({ ...one, name: lane.name, reasonCode: one.code })),
    retainBytes: retainBytesOf(lane),
  }));
  const troubles = troublesOf(
    lanes.flatMap(({ findings }) => findings),
    ({ nodes }) => nodes.join(),
  );
  const said = [
    ...troubles.map((trouble) => ({ ...trouble, reason: `${whichLanes(trouble)}: ${trouble.reason}` })),
    judgeWhole([], doubt),
    (await set.outside('OK'))?.finding,
  ];
  return [
    ...said.flatMap(ofLanes),
    ...ofRetention(
      lanes.map(({ retainBytes }) => retainBytes),
      servers,
    ),
  ];
}

export function ofLanes(judged: Judgement | null | undefined): DoctorFinding[] {
  if (!judged || judged.verdict === 'OK') return [];
  return [
    {
      severity: judged.verdict,
      code: judged.reasonCode,
      check: 'lanes',
      node: '',
      what: judged.reason,
      fix: judged.next[0] ?? null,
    },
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
  const what =
    `${retained.length} lanes may retain ${mib(bytes)} on each node in total, but the Redis server ` +
    `with the least memory has only ${mib(room)}`;
  return [
    toDoctorFinding({
      code: 'MEMORY_FORECAST',
      severity: 'INFO',
      what,
      fix: advice('lower --retain-bytes of every sequencer'),
    }),
  ];
}
