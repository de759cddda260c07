// Sequencers that cannot start, according to their reports on the nodes. After a mistaken initialisation, nothing else
// shows that the cluster on the nodes is not the one that issued the earlier receipts. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, seq, type NextStep } from '../../../errors/steps.js';
import { formerChains, holdsForeignChain, mayHoldChain } from '../../../format/node-records/start-report.js';
import type { ChainReport, SeenReport, StartFacts } from '../../../format/node-records/start-report.js';
import {
  describeReports,
  describeStores,
  giveUpChainStep,
  recoverySteps,
} from '../../../nodes/records/start-reports.js';
import { fact, mention } from '../text/statements.js';
import { list, type Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

/** A store from elsewhere is only a wrong `--store`, so it is not shown for as long as its report protects it. */
const RECENT_MS = 600_000;

const FINDINGS = {
  STORE_FOREIGN: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'The wrong servers', next: seq('explain', 'STORE_FOREIGN') },
    explanation: 'shared',
  },
  START_BLOCKED: {
    kind: 'notice',
    explanation: {
      meaning: 'A sequencer is waiting to start, or its start was refused. It has left a report on the nodes.',
      causes: ['the report has the code and the message of the sequencer'],
      todo: [
        'run `seq explain` with that code, and start the sequencer again if it has exited',
        'do nothing if the sequencer is no longer needed; the report expires after ten minutes, or after a day if ' +
          'its store may hold a chain that the nodes lack',
      ],
    },
  },
} satisfies Declarations;

/** Reports also matter on nodes without a cluster, where no rule runs. So verdict.ts calls `startFindings`. */
export const START_REPORTS: Topic<typeof FINDINGS> = { findings: FINDINGS };

/** Leaves out the reports that a recovery has outdated, and old ones that protect nothing. */
function currentReports({ reports, cluster, lane }: StartFacts): SeenReport[] {
  return reports.filter((report) => {
    if (cluster === '') return true;
    if (report.code === 'NOT_INITIALISED' && report.lane === lane && !mayHoldChain(report)) return false;
    if (report.chain !== undefined && !holdsForeignChain(report, cluster)) return false;
    return report.chain?.ranHere === true || report.ageMs < RECENT_MS;
  });
}

interface Heartbeat {
  id: string;
  seenMs: number | null;
}

/** One observation for the stores of other clusters, and one for all other reports. */
export function observeReports(context: StartFacts, heartbeats: readonly Heartbeat[] = []): Observation<NextStep>[] {
  const { cluster, lane, usage } = context;
  const reports = currentReports(context);
  // In a cluster that is in use, the copy of another lane's report may be about a lane of `cluster init --lane`.
  const foreign = reports
    .filter((report) => holdsForeignChain(report, cluster))
    .filter((report) => cluster !== '' && (usage !== 'used' || [lane, DEFAULT_LANE].includes(report.lane)));
  const others = reports.filter((report) => !foreign.some((one) => one === report));
  return [
    ...(foreign.length > 0 ? [foreignStores(foreign, context)] : []),
    ...(others.length > 0 ? [blockedStarts(others, context, heartbeats)] : []),
  ];
}

function blockedStarts(
  reports: readonly SeenReport[],
  { cluster, lane }: StartFacts,
  heartbeats: readonly Heartbeat[],
): Observation<NextStep> {
  const isOfLane = (report: SeenReport): boolean => report.pattern !== '' || report.lane === lane;
  // The heartbeat of a killed process outlives it, so only one that is younger than the report counts.
  const wasRunning = (report: SeenReport): boolean =>
    isOfLane(report) && heartbeats.some(({ id, seenMs }) => id === report.id && (seenMs ?? Infinity) < report.ageMs);
  // The store's lock shows that the sequencer is running.
  const stopped = reports.filter((report) => report.code !== 'STORE_LOCKED' && !wasRunning(report));
  const [headline, details] = describeReports(reports, stopped.length === 0);
  const reason = fact`${headline}${mention(reports.every(awaitsNodes) ? ['quorum'] : [], details)}`;
  const explanations = [...new Set(reports.map(({ code }) => code))].map((code) => seq('explain', code));
  const next = [...(cluster === '' ? recoverySteps(reports) : []), ...explanations];
  return {
    ...observed('START_BLOCKED', [reason], [], next),
    describes: stopped.filter((one) => isOfLane(one) && !awaitsNodes(one)).map(({ id }) => `absence ${id}` as const),
  };
}

/** Its obstacle is the state of the nodes, which has findings of its own. */
export function awaitsNodes({ code }: SeenReport): boolean {
  return ['NO_QUORUM', 'NOT_INITIALISED', 'WRONG_CLUSTER'].includes(code);
}

function foreignStores(reports: readonly ChainReport[], { cluster, usage }: StartFacts): Observation<NextStep> {
  const ids = list([...new Set(reports.map(({ id }) => id))]);
  const former = reports.filter(({ chain }) => chain.ranHere);
  const explain = seq('explain', 'STORE_FOREIGN');
  if (former.length === 0) {
    const reason = [
      `${ids} cannot run with the store of another cluster`,
      'if the nodes were initialised again, this chain lacks the earlier items',
      describeStores(reports),
    ];
    return observed('STORE_FOREIGN', reason, [], [explain]);
  }
  if (usage === 'used') {
    const reason = [
      `${ids} cannot run, because two chains exist`,
      `cluster ${cluster} was created after the nodes had lost their data, and lacks the earlier items`,
      describeStores(former),
    ];
    const choose = advice(
      'keep all stores, and choose a chain; to return to the earlier one, stop every sequencer and delete the ' +
        'seq:* keys on the nodes first (docs/RECOVERY.md, "A mistaken cluster init")',
    );
    return observed('STORE_FOREIGN', reason, [], [choose, explain]);
  }
  const reason = [
    `${ids} cannot run, because the nodes were initialised again after they had lost their data`,
    describeStores(former),
    usage === 'unused' && `the new cluster ${cluster} has no block, and starts no term`,
  ];
  return observed('STORE_FOREIGN', reason, [], [...recoverySteps(former), giveUpChainStep(former)]);
}

export function startFindings({ start, absent, sequencers }: Facts): Observation[] {
  if (start.reports.length === 0) return [];
  const toldAbsent = absent.filter(({ id }) => start.reports.some((report) => report.id === id));
  const explains = effectsOfForeignStores(start);
  return observeReports(start, [...sequencers.filter(({ alive }) => alive), ...absent]).map((one) => ({
    ...one,
    toldAbsent,
    ...(one.code === 'STORE_FOREIGN' && { explains }),
  }));
}

function effectsOfForeignStores(start: StartFacts): Observation['explains'] {
  if (protectedReports(start).length > 0) return ['NO_LEADER', 'NO_QUORUM', 'WRONG_CLUSTER', 'CLUSTER_MIXED'];
  return formerChains(start.reports, start.cluster).length > 0 ? ['NO_STANDBY'] : [];
}

/** The reports of stores that may hold a chain which the nodes lack. No step may begin another chain beside them. */
export function protectedReports(start: StartFacts): SeenReport[] {
  return start.usage === 'used' ? [] : currentReports(start).filter(mayHoldChain);
}

export function recoverReportedChain(start: StartFacts): readonly NextStep[] {
  const foreign = observeReports(start).find(({ code }) => code === 'STORE_FOREIGN');
  return foreign?.next ?? recoverySteps(currentReports(start));
}
