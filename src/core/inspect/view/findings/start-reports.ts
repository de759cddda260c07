// Sequencers that cannot start, according to their reports on the nodes. After a mistaken initialisation, nothing else
// shows that the cluster on the nodes is not the one that issued the earlier receipts. Pure.
import { DEFAULT_LANE } from '../../../base/default-lane.js';
import { restartedId } from '../../../base/launch.js';
import { advice, isBlank, isSeq, seq, type NextStep } from '../../../base/steps.js';
import { formerChains, holdsForeignChain, mayHoldChain } from '../../../format/start-report.js';
import type { ChainReport, SeenReport, StartFacts } from '../../../format/start-report.js';
import { describeReports, describeStores, giveUpChainStep, recoverySteps } from '../../../nodes/start-reports.js';
import type { SummarizeOptions } from '../cluster-view.js';
import { list, type Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

/** A store from elsewhere is only a wrong `--store`, so it is not shown for as long as its report protects it. */
const RECENT_MS = 600_000;

const FINDINGS = {
  STORE_FOREIGN: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { next: seq('explain', 'STORE_FOREIGN') },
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

/** Reports also matter on nodes without a cluster, where no rule runs. So verdict.ts calls `withStartReports`. */
export const START_REPORTS: Topic<typeof FINDINGS> = { findings: FINDINGS };

/** Leaves out the reports that a recovery has outdated, and old ones that protect nothing. */
function currentReports({ reports, cluster }: Pick<StartFacts, 'reports' | 'cluster'>): SeenReport[] {
  return reports.filter((report) => {
    if (cluster === '') return true;
    if (report.chain !== undefined && !holdsForeignChain(report, cluster)) return false;
    return report.chain?.ranHere === true || report.ageMs < RECENT_MS;
  });
}

/** One observation for the stores of other clusters, and one for all other reports. */
export function observeReports(context: StartFacts): Observation[] {
  const { cluster, lane, usage } = context;
  const reports = currentReports(context);
  // In a cluster that is in use, the copy of another lane's report may be about a lane of `cluster init --lane`.
  const foreign = reports
    .filter((report) => holdsForeignChain(report, cluster))
    .filter((report) => cluster !== '' && (usage !== 'used' || [lane, DEFAULT_LANE].includes(report.lane)));
  const others = reports.filter((report) => !foreign.some((one) => one === report));
  const steps = cluster === '' ? recoverySteps(others) : [];
  const explanations = [...new Set(others.map(({ code }) => code))].map((code) => seq('explain', code));
  return [
    ...(foreign.length > 0 ? [foreignStores(foreign, context)] : []),
    ...(others.length > 0 ? [observed('START_BLOCKED', describeReports(others), [], [...steps, ...explanations])] : []),
  ];
}

function foreignStores(reports: readonly ChainReport[], { cluster, usage }: StartFacts): Observation {
  const ids = list([...new Set(reports.map(({ id }) => id))]);
  const former = reports.filter(({ chain }) => chain.ranHere);
  const explain = seq('explain', 'STORE_FOREIGN');
  if (former.length === 0) {
    const reason =
      `${ids} cannot run with the store of another cluster; if the nodes were initialised again, this chain lacks ` +
      `the earlier items; ${describeStores(reports)}`;
    return observed('STORE_FOREIGN', reason, [], [explain]);
  }
  if (usage === 'used') {
    const reason =
      `${ids} cannot run, because two chains exist; cluster ${cluster} was created after the nodes had lost their ` +
      `data, and lacks the earlier items; ${describeStores(former)}`;
    const choose = advice(
      'keep all stores, and choose a chain; to return to the earlier one, stop every sequencer and delete the ' +
        'seq:* keys on the nodes first (docs/RECOVERY.md, "A mistaken cluster init")',
    );
    return observed('STORE_FOREIGN', reason, [], [choose, explain]);
  }
  const reason =
    `${ids} cannot run, because the nodes were initialised again after they had lost their data; ` +
    describeStores(former) +
    (usage === 'unused' ? `; the new cluster ${cluster} has no block, and starts no term` : '');
  return observed('STORE_FOREIGN', reason, [], [...recoverySteps(former), giveUpChainStep(former)]);
}

/** Adds the reports to a lane's findings, and removes the steps that would start a chain beside a reported one. */
export function withStartReports(observations: readonly Observation[], facts: Facts): Observation[] {
  const { start } = facts;
  if (start.reports.length === 0) return [...observations];
  const toldAbsent = facts.absent.filter(({ id }) => start.reports.some((report) => report.id === id));
  const own = observeReports(start).map((one): Observation => ({ ...one, toldAbsent }));
  const protects = start.usage !== 'used' && currentReports(start).some(mayHoldChain);
  if (!protects) {
    const hasTwoChains = formerChains(start.reports, start.cluster).length > 0;
    return [...observations, ...own.map((one) => explaining(one, hasTwoChains ? ['NO_STANDBY'] : []))];
  }
  const [cause] = own;
  const recovery = cause?.code === 'STORE_FOREIGN' ? cause.next : recoverySteps(currentReports(start));
  const guarded = observations.map((one): Observation => {
    const next = one.next.filter((step) => !startsNewChain(step));
    if (one.code !== 'NOT_INITIALISED') return { ...one, next };
    const reason = `the nodes are empty, but ${describeStores(currentReports(start).filter(mayHoldChain))}`;
    const isEmpty = start.cluster === '';
    return { ...one, ...(isEmpty && { reason }), next: [...recovery, ...next] };
  });
  return [
    ...guarded,
    ...own.map((one) => explaining(one, ['NO_LEADER', 'NO_QUORUM', 'WRONG_CLUSTER', 'CLUSTER_MIXED'])),
  ];
}

/**
 * A start that has met the store's lock shows that the silent process exists, so another start would fail too. The
 * start stays at the end of the step, because the report outlives that process.
 */
export function withLockedStores(finding: Observation, facts: Facts, options: SummarizeOptions): Observation {
  const reports = [...facts.start.reports, ...(options.fleetLockedStarts ?? [])];
  if (reports.length === 0) return finding;
  const next = finding.next.map((step): NextStep => {
    const id = restartedId(step);
    const report = reports.find((one) => one.id === id && showsSilentProcess(one, facts));
    if (report === undefined) return step;
    const text = `resume (kill -CONT) or end the process of ${id}, because ${report.message}; once it has ended`;
    if (step.kind === 'advice') return { ...step, text: `${text}, ${step.text}` };
    const action = { type: 'start-sequencers', ids: [report.id] } as const;
    return isSeq(step) ? { kind: 'advice', text, command: step, action } : step;
  });
  return { ...finding, next };
}

function showsSilentProcess(report: SeenReport, { lane, sequencers, absent }: Facts): boolean {
  if (report.code !== 'STORE_LOCKED' || (report.pattern === '' && report.lane !== lane)) return false;
  const known = [...sequencers, ...absent].find(({ id }) => id === report.id);
  // With a mistaken --store, the lock is that of another sequencer.
  if (known?.launch?.by === 'command' && ![known.launch.store, ''].includes(report.store)) return false;
  // A report from before the last heartbeat says nothing about the silence.
  return report.ageMs < (known?.seenMs ?? Infinity);
}

function explaining(observation: Observation, explains: Observation['explains']): Observation {
  return observation.code === 'STORE_FOREIGN' ? { ...observation, explains } : observation;
}

function startsNewChain(step: NextStep): boolean {
  const inner = step.kind === 'advice' ? step.command : step;
  if (!isSeq(inner)) return false;
  return inner.command === 'run'
    ? !isBlank(inner.flags['store']) && inner.flags['again'] !== true
    : ['cluster init', 'lane add'].includes(inner.command);
}
