// What `seq doctor` takes from the cluster report, and what it adds for the lanes of `--lanes`. Pure.
import { advice } from '../../errors/steps.js';
import type { ClusterReading } from '../survey/scope.js';
import { reportForLane } from '../survey/scoped-report.js';
import { findingText } from '../view/text/report-text.js';
import type { CheckedFacts } from './doctor.js';
import type { DoctorFinding, StatusFinding } from './doctor-finding.js';
import { mib } from './doctor-memory.js';
import { toDoctorFinding } from './doctor-registry.js';

/** In the order of the report. With `--lanes`, the doctor covers the default lane too. */
export function statusFindings({ own, others, isPattern, report }: ClusterReading): StatusFinding[] {
  const findings = isPattern ? reportForLane(own.name, own.view, others?.sources).findings : report.counted;
  return findings.map((one) => ({ ...one, reason: findingText(one, own.name), isOfOtherLanes: one.lane !== own.name }));
}

/** The doctor omits notices about past events, but not those about a present risk. */
export function riskFindings({ own, report }: ClusterReading): DoctorFinding[] {
  return report.notices
    .filter(({ code }) => code === 'DEDUP_WINDOW_SHORT' || code === 'NO_ROOM_TO_HOLD')
    .map((one) => toDoctorFinding({ code: one.code, what: findingText(one, own.name), fix: one.next[0] ?? null }));
}

/** Retention is a limit for each lane. Their sum is what a server may be asked to hold. */
export function retentionFindings(retained: readonly number[], servers: readonly CheckedFacts[]): DoctorFinding[] {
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
