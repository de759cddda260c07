// Checks → Result, a Nagios line, Prometheus text. Pure. The names in `data` are a contract (schemas/check.json).
import { blanked, printableLines } from '../../../core/text/printable.js';
import { distinct, type NextStep } from '../../../core/errors/steps.js';
import type { Verdict } from '../../../core/errors/verdicts.js';
import { worstOf } from '../../../core/inspect/report/check.js';
import type { CheckAnswer, Metric } from '../../../core/inspect/view/check-answer.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';
import { EXIT } from '../../../core/errors/errors.js';
import type { ScopedReport } from '../../../core/inspect/survey/scoped-report.js';
import type { Data } from '../../output/outputs.js';
import type { ListedFinding, ResultOf } from '../result.js';
import { listFindings, reportData } from './report.js';

const CHECK_EXIT = { OK: EXIT.ok, WARN: EXIT.no, CRIT: EXIT.critical, UNKNOWN: EXIT.unknown } as const;
const NAGIOS: Record<Verdict, string> = { OK: 'OK', WARN: 'WARNING', CRIT: 'CRITICAL', UNKNOWN: 'UNKNOWN' };

export interface CheckDisplay {
  /** `--problems`. */
  onlyProblems?: boolean;
  /** A person reads the table, so a reason is not repeated. */
  brief?: boolean;
}

const NO_TEXT = { table: '', wide: '', plain: '', csv: '' };

export function checkResult(
  name: Data<'check'>['check'],
  view: Pick<ClusterView, 'cluster' | 'configured' | 'answered' | 'quorum'> & {
    reasonCode?: string;
    next?: readonly NextStep[];
    /** For `check all`, with the lane of the settings. */
    report?: ScopedReport;
    lane?: string;
  },
  answers: readonly CheckAnswer[],
  { onlyProblems = false, brief = false }: CheckDisplay = {},
): ResultOf<'check'> {
  const listed = answers.filter(({ verdict }) => !onlyProblems || verdict !== 'OK');
  const worst = worstOf(answers, view.reasonCode);
  const { verdict, reasonCode } = worst;
  // The reason of one passing check would not describe all of them.
  const reason = verdict === 'OK' && answers.length > 1 ? `all ${answers.length} checks pass` : worst.reason;
  // `seq status` knows which repairs should precede the start of a sequencer.
  const first =
    answers.length > 1 && reasonCode === 'NO_LEADER' && view.reasonCode === reasonCode ? (view.next ?? []) : [];
  const next = distinct([
    ...first,
    ...[worst, ...answers].flatMap((answer) => (answer.verdict === 'OK' ? [] : answer.next)),
  ]);
  return {
    data: {
      cluster: view.cluster,
      check: name,
      result: verdict.toLowerCase() as Lowercase<typeof verdict>,
      exit: CHECK_EXIT[verdict],
      checks: listed,
      next,
      report: view.report && reportData(view.report),
      counts: undefined,
      lanes: undefined,
    },
    findings: view.report && verdict !== 'OK' ? hiddenFindings(view.report, view.lane ?? '', answers) : [],
    verdict: { verdict, reason, reasonCode },
    next,
    exit: CHECK_EXIT[verdict],
    items: listed,
    tables:
      answers.length === 1
        ? []
        : [
            {
              columns: [{ key: 'check' }, { key: 'verdict' }, { key: 'code' }, { key: 'reason' }],
              rows: listed.map((answer) => ({
                check: answer.check,
                verdict: answer.verdict,
                code: answer.reasonCode,
                reason: brief && verdict !== 'OK' && answer.reason === reason ? '(see above)' : answer.reason,
              })),
            },
          ],
    texts: {
      nagios: nagiosText(name, answers, worst),
      prometheus: prometheusText(view.cluster, answers),
      ...(listed.length === 0 ? NO_TEXT : {}),
    },
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

/** A check has one row, which shows only its first finding. */
function hiddenFindings(report: ScopedReport, lane: string, answers: readonly CheckAnswer[]): ListedFinding[] {
  const findings = report.counted.filter(({ code }) => !answers.some(({ reasonCode }) => reasonCode === code));
  return listFindings(
    { ...report, findings: findings.filter(({ subject }) => subject.kind !== 'node'), notices: [] },
    lane,
  );
}

/** `SEQ LEADER OK - seq-a leads in epoch 3 | epoch=3;;;0`; for several checks, one line each below. */
export function nagiosText(name: string, answers: readonly CheckAnswer[], worst = worstOf(answers)): string {
  const perf = answers
    .flatMap((answer) => answer.metrics.map((m) => perfdata(answers.length > 1 ? `${answer.check}_` : '', m)))
    .join(' ');
  const lines = answers.length === 1 ? [] : answers.map((a) => `${a.check} ${NAGIOS[a.verdict]}: ${line(a.reason)}`);
  return (
    [
      `SEQ ${name.toUpperCase()} ${NAGIOS[worst.verdict]} - ${line(worst.reason)}${perf === '' ? '' : ` | ${perf}`}`,
      ...lines,
    ].join('\n') + '\n'
  );
}

export function nagiosFailure(name: string, message: string): string {
  return `SEQ ${name.toUpperCase()} UNKNOWN - ${line(message)}\n`;
}

export function prometheusText(cluster: string, answers: readonly CheckAnswer[]): string {
  const lines = ['# HELP seq_check_status 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN', '# TYPE seq_check_status gauge'];
  for (const answer of answers)
    lines.push(`seq_check_status{cluster="${label(cluster)}",check="${answer.check}"} ${CHECK_EXIT[answer.verdict]}`);
  const byName = new Map<string, string[]>();
  for (const { check, metrics } of answers) {
    for (const m of metrics) {
      const name = `seq_check_${check}_${m.name}${m.unit === 'ms' ? '_seconds' : ''}`;
      const labels = `cluster="${label(cluster)}"${m.of === '' ? '' : `,id="${label(m.of)}"`}`;
      byName.set(name, [
        ...(byName.get(name) ?? []),
        `${name}{${labels}} ${m.unit === 'ms' ? m.value / 1000 : m.value}`,
      ]);
    }
  }
  for (const [name, samples] of byName) lines.push(`# TYPE ${name} gauge`, ...samples);
  return `${lines.join('\n')}\n`;
}

/** A threshold on a margin is a lower bound: `1:` means "alert below 1". */
function perfdata(prefix: string, m: Metric): string {
  const name = `${prefix}${m.name}${m.of === '' ? '' : `_${m.of}`}`.replace(/['=|\s\p{C}]/gu, '_');
  const bound = (limit: number | null): string =>
    limit === null ? '' : m.name === 'margin' ? `${limit}:` : String(limit - 1);
  return `'${name}'=${m.value}${m.unit};${bound(m.warn)};${bound(m.crit)}${m.name === 'margin' ? '' : ';0'}`;
}

/** A bar would start the perfdata, and a line end would start the long text. */
function line(text: string): string {
  return blanked(text.replaceAll('|', '/').replace(/[\r\n]+/g, ' '));
}

function label(text: string): string {
  return printableLines(text).replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
