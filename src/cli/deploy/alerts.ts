// Prometheus rules made from the codes of the program. Each rule has the code, a severity, a plain summary, the page of
// docs/RUNBOOKS.md and the command to begin with. A rule waits 15 s (critical) or 30 s (warning), so that a takeover
// raises none; at the usual 15 s between scrapes it fires within a minute.
import { asksCluster, namesLanes, stepLine } from '../../core/errors/step-lines.js';
import type { SeqStep } from '../../core/errors/steps.js';
import type { Explained } from '../codes/codes.js';
import { FINDING_ALERTS, OTHER_ALERTS, PAGING, type Paging, type Severity } from './alert-table.js';
import { jobMatcher, LANE, unlessCutOff } from './promql.js';

export interface AlertOptions {
  /** The name of the job that scrapes the sequencers. */
  job: string;
  /** Address of the runbooks, without `#`. */
  runbooks: string;
  /** Flags that name the cluster in a command, e.g. `-c prod`. */
  target: string;
}

export interface AlertRule {
  alert: string;
  expr: string;
  for: string;
  labels: { severity: Severity; code?: string; page: string };
  annotations: { summary: string; runbook_url: string; next: string };
}

const WAIT: Record<Severity, string> = { critical: '15s', warning: '30s' };
/** In the order in which they are tried on a finding that is CRIT or WARN. */
const EITHER = [
  ['critical', 'verdict!="WARN"'],
  ['warning', 'verdict="WARN"'],
] as const;

export function alertRules(options: AlertOptions, codes: ReadonlyMap<string, Explained>): AlertRule[] {
  const job = jobMatcher(options.job);
  // Prometheus expands annotations as Go templates.
  const runbooks = options.runbooks.replaceAll('{{', '{{ "{{" }}');
  const meaning = (code: string) => codes.get(code)?.meaning ?? code;
  const annotations = (summary: string, runbook: string, next: SeqStep) => ({
    summary,
    runbook_url: `${runbooks}#${anchorOf(runbook)}`,
    next: withTarget(next, options.target),
  });
  const findings = Object.entries(FINDING_ALERTS).flatMap(([code, alert]) => {
    const ways = alert.severity === 'either' ? EITHER : ([[alert.severity, '']] as const);
    return ways.map(([severity, verdict]): AlertRule => {
      const labels = [job, `code="${code}"`, ...(verdict === '' ? [] : [verdict])].join(',');
      const name = `Seq${nameOf(code)}`;
      const paging = pagingOf(name, severity);
      const found = `seq_finding{${labels}}`;
      const harm = `seq_finding_harm{${labels}}`;
      return {
        alert: name,
        expr: `max by (${LANE}) (${unlessCutOff(paging === 'now' ? found : harm, job)})`,
        for: WAIT[severity],
        labels: { severity, code, page: paging === 'now' ? paging : `{{ if $value }}now{{ else }}${paging}{{ end }}` },
        annotations: annotations(meaning(code), alert.runbook, alert.next),
      };
    });
  });
  const others = OTHER_ALERTS.map((alert): AlertRule => ({
    alert: `Seq${alert.name}`,
    expr: alert.expr.replaceAll('JOB', () => job),
    for: alert.for,
    labels: {
      severity: alert.severity,
      ...(alert.code === '' ? {} : { code: alert.code }),
      page: pagingOf(`Seq${alert.name}`, alert.severity),
    },
    annotations: annotations(alert.summary ?? meaning(alert.code), alert.runbook, alert.next),
  }));
  return [...findings, ...others];
}

function pagingOf(alert: string, severity: Severity): Paging {
  return severity === 'critical' ? 'now' : (PAGING[alert] ?? 'never');
}

/** NO_LEADER → NoLeader. */
function nameOf(code: string): string {
  return code
    .toLowerCase()
    .split('_')
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join('');
}

/** The anchor that renderers of Markdown give a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^a-z0-9 -]/g, '')
    .replaceAll(' ', '-');
}

/** The command names the cluster, and the lane of the alert unless it is about all lanes. `seq explain` asks nobody. */
function withTarget(step: SeqStep, target: string): string {
  const { text } = stepLine(step);
  if (!asksCluster(step)) return text;
  return `${text} ${target}`.trimEnd() + (namesLanes(step) ? '' : '{{ with $labels.lane }} --lane {{ . }}{{ end }}');
}
