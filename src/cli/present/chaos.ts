// The report of a chaos run: verdict, injected faults, counts, and each anomaly with its witness. Pure.
import { program, seq, type NextStep } from '../../core/errors/steps.js';
import { defaultFaults } from '../../lab/chaos/faults/index.js';
import type { ChaosReport } from '../../lab/chaos/report.js';
import type { Cell, ResultOf } from './result.js';

const MOST_SHOWN = 20;

const HEIGHT_OR_EPOCH = /^(height|epoch|floor|head)(From|To)?$|(Height|Epoch|Floor|Head)$/;

/** A witness has no declared shape. Its heights and epochs are strings all the same, as everywhere in `data`. */
function witnessData(witness: unknown[]): unknown[] {
  const asDeclared = (name: string, value: unknown): unknown =>
    typeof value === 'number' && HEIGHT_OR_EPOCH.test(name) ? String(value) : value;
  return JSON.parse(JSON.stringify(witness, asDeclared)) as unknown[];
}

export function chaosResult(report: ChaosReport, kept: string | null): ResultOf<'chaos'> {
  const { anomalies, counts, faults, healing } = report;
  const placement = report.groups > 0 ? `in ${report.groups} groups` : `${counts.moves} moves by placement`;
  const injected = faults.reduce((sum, fault) => sum + fault.injected, 0);
  const verdict =
    anomalies.length === 0
      ? {
          verdict: 'OK' as const,
          reasonCode: 'NO_ANOMALY' as const,
          reason:
            `passed: ${injected} faults in ${report.rounds} rounds, ${counts.acknowledged} items acknowledged, ` +
            '0 anomalies',
        }
      : {
          verdict: 'CRIT' as const,
          reasonCode: 'ANOMALIES' as const,
          reason: `${anomalies.length} anomalies: ${anomalies[0]!.what}`,
        };
  const application = `${counts.results} results, ${counts.resultsUnknown} unknown, ${counts.answers} answers`;
  const facts: [string, Cell][] = [
    ['seed', report.seed],
    ['ran for', `${(report.durationMs / 1000).toFixed(1)} s`],
    [
      'cluster',
      `${report.nodes} nodes, ${report.sequencers} sequencers, ttl ${report.ttlMs} ms` +
        `${report.tls ? ', TLS' : ''}${report.exec ? ', exec children' : ''}${report.apply ? ', state machines' : ''}` +
        `${report.autoRecover ? ', automatic recovery' : ''}`,
    ],
    ['blocks', counts.blocks],
    ['terms', counts.terms],
    ...(report.lanes === 0 ? [] : [['lanes', `${report.lanes}, ${placement}`] as [string, Cell]]),
    ['re-admissions', counts.readmissions],
    [
      'items',
      `${counts.acknowledged} acknowledged, ${counts.refused} refused, ${counts.unknown} unknown ` +
        `(${counts.unknownInChain} of them in the chain), ${counts.attempts} attempts`,
    ],
    ['reads', `${counts.blocksRead} blocks, ${counts.heads} confirmed heads, ${counts.statuses} status`],
    ...(report.apply ? [['application', application] as [string, Cell]] : []),
    [
      'healing',
      `after the faults ended, the next commit came after ${spread(healing.commitMs)}, all sequencers ` +
        `caught up after ${spread(healing.followersMs)}, all nodes after ${spread(healing.nodesMs)}`,
    ],
    ['longest time without a commit', `${report.longestGapMs} ms`],
    ['with a healthy quorum', `${report.stalls.longestMs} ms; ${report.stalls.overTwoLeases} × above two leases`],
    [
      'machine',
      `timers fired up to ${report.machine.worstLateMs} ms late, and the machine was overloaded for ` +
        `${(report.machine.slowMs / 1000).toFixed(1)} s`,
    ],
    ...report.alarms.map(({ code, count, first }): [string, Cell] => [
      `alarm ${code}`,
      `${count} × (${first.slice(0, 160)})`,
    ]),
    ...(kept === null ? [] : [['kept in', kept] as [string, Cell]]),
  ];
  return {
    data: {
      verdict: verdict.verdict,
      reason: verdict.reason,
      reasonCode: verdict.reasonCode,
      ...report,
      anomalies: anomalies.slice(0, MOST_SHOWN).map((one) => ({ ...one, witness: witnessData(one.witness) })),
      anomalyCount: anomalies.length,
      keptIn: kept,
    },
    verdict,
    facts,
    tables: [
      {
        columns: [
          { key: 'fault' },
          { key: 'injected', align: 'right' },
          { key: 'skipped', align: 'right' },
          { key: 'why', label: 'LAST SKIPPED BECAUSE', wide: true },
        ],
        rows: faults.map((fault) => ({ ...fault })),
      },
      ...(anomalies.length === 0
        ? []
        : [
            {
              title: 'anomalies',
              columns: [{ key: 'checker' }, { key: 'what' }, { key: 'witness', wide: true }],
              rows: anomalies.slice(0, MOST_SHOWN).map(({ checker, what, witness }) => ({
                checker,
                what,
                witness: JSON.stringify(witness).slice(0, 1000),
              })),
            },
          ]),
    ],
    next:
      kept === null
        ? []
        : [again(report), program('less', `${kept}/history.ndjson`), program('less', `${kept}/logs/seq-a.log`)],
  };
}

/** The command that repeats the run: what a seed draws depends on all of these. */
function again(report: ChaosReport): NextStep {
  const faults = report.faults.map(({ fault }) => fault).join(',');
  return seq('chaos', {
    seed: report.seed,
    duration: `${Math.ceil(report.durationMs / 1000)}s`,
    keep: true,
    nodes: report.nodes,
    sequencers: report.sequencers,
    ttl: `${report.ttlMs}ms`,
    'node-timeout': `${report.nodeTimeoutMs}ms`,
    lanes: report.lanes > 0 && report.lanes,
    groups: report.groups > 0 && report.groups,
    tls: report.tls,
    producer: report.exec && 'exec',
    apply: report.apply,
    'no-auto-recover': !report.autoRecover,
    faults: faults !== defaultFaults(report).join(',') && (faults || 'none'),
  });
}

/** Median and maximum. */
function spread(values: readonly number[]): string {
  return values.length === 0 ? 'never' : `${values[Math.floor((values.length - 1) / 2)]} ms (max ${values.at(-1)} ms)`;
}
