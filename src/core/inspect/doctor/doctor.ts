// Finds present and foreseeable problems of a cluster's servers. Each finding has its severity and the command that
// repairs it. Pure: readings in, findings out (docs/PROTOCOL.md sections 8 and 10, docs/PERSISTENCE.md). What could not
// be read is reported. It never counts as healthy.
import { declarationOf } from '../view/findings/registry.js';
import { isFault } from '../view/findings/topic.js';
import { forecastOf, partOf } from './doctor-memory.js';
import { DOCTOR_TOPICS, toDoctorFinding } from './doctor-registry.js';
import type { CheckedNode, DoctorFinding, DoctorOptions, Severity, StatusFinding } from './doctor-finding.js';

const RANK: Record<Severity, number> = { CRIT: 0, UNKNOWN: 1, WARN: 2, INFO: 3 };

export function diagnose(nodes: readonly CheckedNode[], options: DoctorOptions): DoctorFinding[] {
  const deeper = DOCTOR_TOPICS.flatMap(({ rule }) => rule(nodes, options).map(toDoctorFinding));
  const ofStatus = (options.judged ?? []).filter((one) => !isReplaced(one, deeper)).map(fromStatus);
  const found = [...ofStatus, ...(options.ofLanes ?? []), ...deeper];
  return withOneMemoryLimit(found).sort((a, b) => RANK[a.severity] - RANK[b.severity]);
}

/** Two findings may each ask for a maxmemory of one node. Both name the larger one, so neither undoes the other. */
function withOneMemoryLimit(found: readonly DoctorFinding[]): DoctorFinding[] {
  const limitOf = ({ fix }: DoctorFinding): number =>
    fix?.kind === 'redis' && fix.words[2] === 'maxmemory' ? parseInt(fix.words[3] as string) : NaN;
  return found.map((one) => {
    const larger = found.find((other) => other.node === one.node && limitOf(other) > limitOf(one));
    return larger === undefined ? one : { ...one, fix: larger.fix };
  });
}

function fromStatus({ verdict, code, nodes, reason, next, isOfOtherLanes }: StatusFinding): DoctorFinding {
  const node = nodes.length === 1 ? nodes[0]! : '';
  return {
    severity: verdict,
    code,
    check: isOfOtherLanes ? 'lanes' : 'cluster',
    node,
    what: reason,
    fix: next[0] ?? null,
  };
}

/** A finding stays unless a deeper reading has confirmed it, so the doctor never says less than `seq status`. */
function isReplaced({ code, nodes, cause, isOfOtherLanes }: StatusFinding, deeper: readonly DoctorFinding[]): boolean {
  if (isOfOtherLanes) return false;
  const declared = declarationOf(code)!;
  const doctor = isFault(declared) ? declared.doctor : undefined;
  if (!doctor?.replaces || cause !== undefined) return false;
  return deeper.some(
    ({ check, severity, node }) =>
      check === doctor.check && severity !== 'INFO' && (nodes.length === 0 || nodes.includes(node)),
  );
}

/** One server in numbers, for people who read them without a finding. */
export interface CheckedFacts {
  node: string;
  roundTripMs: { p50: number; p95: number; max: number } | null;
  clockMs: number | null;
  uptimeSeconds: number | null;
  usedBytes: number | null;
  limitBytes: number | null;
  fullBytes: number | null;
}

export function factsOf(nodes: readonly CheckedNode[]): CheckedFacts[] {
  const forecasts = forecastOf(nodes);
  return nodes.map(({ id, checkup }) => {
    const reading = checkup.outcome === 'accepted' ? checkup.value : undefined;
    const trips = reading?.roundTripsMs.map((ms) => Number(ms.toFixed(3))).sort((a, b) => a - b) ?? [];
    const forecast = reading && forecasts.find(({ node }) => node === id);
    return {
      node: id,
      roundTripMs:
        trips.length === 0 ? null : { p50: partOf(trips, 0.5), p95: partOf(trips, 0.95), max: trips.at(-1)! },
      clockMs: reading?.clockMs ?? null,
      uptimeSeconds: reading ? Number(reading.info['uptime_in_seconds'] ?? 0) : null,
      usedBytes: forecast?.usedBytes ?? null,
      limitBytes: forecast?.limitBytes ?? null,
      fullBytes: forecast?.fullBytes ?? null,
    };
  });
}
