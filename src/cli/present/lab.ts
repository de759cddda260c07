// The lab's answers: rows of processes, and what was done to one of them. Pure.
import { seq, type NextStep } from '../../core/errors/steps.js';
import { quorumOf } from '../../core/timings/config.js';
import { EXIT } from '../../core/errors/errors.js';
import type { ActResult } from '../../lab/act.js';
import type { DemoReport } from '../../lab/demo.js';
import type { FleetDemoReport } from '../../lab/fleet/demo.js';
import { LAB_LANES } from '../../lab/plan.js';
import type { Staged } from '../../lab/scenario/catalog.js';
import type { ProcessRow } from '../../lab/status.js';
import type { ResultOf, Table } from './result.js';

export function processTable(rows: readonly ProcessRow[]): Table {
  return {
    columns: [
      { key: 'name' },
      { key: 'kind' },
      { key: 'state' },
      { key: 'pid', align: 'right' },
      { key: 'port', align: 'right' },
      { key: 'url' },
    ],
    rows: rows.map((row) => ({ ...row })),
  };
}

/** What an operator can do about the processes that are not running. */
export function nextForProcesses(rows: readonly ProcessRow[]): NextStep[] {
  return rows.flatMap((row) =>
    row.pid === null
      ? []
      : row.state === 'dead'
        ? [seq('lab start', row.name)]
        : row.state === 'paused'
          ? [seq('lab unpause', row.name)]
          : [],
  );
}

/**
 * The same for a whole lab. A returning node has no vote until a quorum of others admits it. With fewer than a quorum
 * left, the nodes would wait for ever.
 */
export function nextForLab(rows: readonly ProcessRow[]): NextStep[] {
  const nodes = rows.filter(({ kind }) => kind === 'redis');
  const gone = nodes.filter(({ pid, state }) => pid !== null && state === 'dead');
  return gone.length > 0 && nodes.length - gone.length < quorumOf(nodes.length)
    ? [seq('lab down', { keep: true }), seq('lab up')]
    : nextForProcesses(rows);
}

export function actResult(
  did: string,
  already: string,
  act: ActResult,
  next: readonly NextStep[],
): ResultOf<'lab.start'> {
  return {
    data: act,
    text: act.changed ? `${did} ${act.name} (pid ${act.pid})` : `${act.name} is ${already} (pid ${act.pid})`,
    next,
  };
}

export function scenarioList(scenarios: { name: string; summary: string }[]): ResultOf<'lab.scenario'> {
  return {
    data: { scenarios },
    tables: [{ columns: [{ key: 'name' }, { key: 'summary', prose: true }], rows: scenarios }],
    items: scenarios,
    next: [seq('lab scenario', 'diverged')],
  };
}

export function stagedResult(name: string, { headline, story, affected, next }: Staged): ResultOf<'lab.scenario'> {
  return {
    data: { name, affected, headline, story, next },
    text: [headline, ...(story.length > 0 ? ['', ...story] : [])].join('\n'),
    next,
  };
}

/** The report of the demo, one `name: value` line each. Scripts search for `duplicates: 0` and `lost: 0`. */
export function demoText(report: DemoReport, holds: boolean): string {
  const { blocks, comparison, gap, killed, successor, file } = report;
  return [
    `file: ${file.path} (${file.bytes} bytes)`,
    `blocks: ${blocks.count} (${blocks.from} to ${blocks.to}, ${blocks.withItems} with items)`,
    `items: ${report.items}`,
    `killed: ${killed.name} (pid ${killed.pid}, epoch ${killed.epoch}) after ${killed.acknowledged} ` +
      `lines, ${killed.inFlight} more in flight`,
    `successor: ${successor.name} (epoch ${successor.epoch})`,
    `gap: ${gap.ms} ms from the kill to the next commit, including ${gap.leaseMs} ms waiting for the ` +
      'old lease to expire',
    `duplicates: ${comparison.duplicates}`,
    `lost: ${comparison.lost}`,
    ...(comparison.unexpected > 0 ? [`lines that are not in the file: ${comparison.unexpected}`] : []),
    comparison.identical
      ? 'identical: yes, byte for byte'
      : `identical: no, from line ${(comparison.firstDifference?.at ?? 0) + 1} on`,
    ...(holds ? [] : ['result: the check failed']),
  ].join('\n');
}

/** The same for many lanes (schemas/lab.demo.lanes.json). */
export function fleetDemoResult(report: FleetDemoReport): ResultOf<'lab.demo.lanes'> {
  const { file, lanes, killed, successors, gap, differing } = report;
  const holds = differing.length === 0;
  return {
    data: { ...report, holds },
    text: [
      `file: ${file.path} (${file.bytes} bytes)`,
      `items: ${report.items} in ${lanes} lanes`,
      `killed: ${killed.name} (pid ${killed.pid}), leader of ${killed.lanes} lanes, ${killed.inFlight} lines in flight`,
      `successors: ${successors.map((one) => `${one.name} leads ${one.lanes}`).join(', ')}`,
      `gap: ${gap.p50Ms} ms (median) to ${gap.maxMs} ms from the kill to a lane's next receipt; ` +
        `the lease is ${gap.leaseMs} ms`,
      `duplicates: ${report.duplicates}`,
      `lost: ${report.lost}`,
      holds ? `identical: yes, all ${lanes} lanes, byte for byte` : `identical: no, in ${differing.join(', ')}`,
    ].join('\n'),
    next: [seq('status', { lanes: LAB_LANES, c: 'lab' }), seq('lab start', killed.name), seq('lab down')],
    exit: holds ? EXIT.ok : EXIT.no,
  };
}
