// The answer of `seq doctor`: the findings, worst first, each server in numbers, and the settings that differ.
import { duration } from '../../../core/text/duration.js';
import { mib } from '../../../core/inspect/doctor/doctor-memory.js';
import type { DoctorFinding, Severity } from '../../../core/inspect/doctor/doctor-finding.js';
import type { CheckedFacts } from '../../../core/inspect/doctor/doctor.js';
import type { ResultOf, Table } from '../result.js';
import { shortestWindow, windowFact } from './dedup-window.js';
import { differenceTable, type SettingComparison } from './setting-differences.js';

export interface DoctorData {
  verdict: Exclude<Severity, 'INFO'> | 'OK';
  findings: readonly (Omit<DoctorFinding, 'fix'> & { fix: string })[];
  nodes: readonly CheckedFacts[];
  nodesChecked: number;
  aclRules: readonly string[];
  settings: SettingComparison | undefined;
}

export function doctorResult(
  data: DoctorData,
  asked: number,
  lanes: Parameters<typeof windowFact>[0],
): ResultOf<'doctor'> {
  const { findings, nodes, nodesChecked } = data;
  const dedupWindowMs = shortestWindow(lanes)?.lengthMs;
  return {
    data: { ...data, dedupWindowMs },
    facts: [
      ['checked', `${nodesChecked} of ${asked} nodes`],
      ['findings', findings.length],
      ...(dedupWindowMs === undefined ? [] : [windowFact(lanes)]),
    ],
    tables: [
      {
        // A command that is broken into a column cannot be copied. The fixes stand below the tables, as `next`.
        columns: [
          { key: 'severity' },
          { key: 'check' },
          { key: 'node' },
          { key: 'what' },
          { key: 'fix', wide: true },
          { key: 'code', wide: true },
        ],
        rows: findings.map((one) => ({ ...one, node: one.node === '' ? 'cluster' : one.node })),
      },
      serverTable(nodes),
      ...(data.settings ? [differenceTable(data.settings)] : []),
    ],
    items: [...findings],
    meta: { nodesAnswered: nodesChecked },
  };
}

/** `--acl`: the rules alone, as they are given to Redis. Nothing was judged. */
export function aclResult(aclRules: readonly string[]): ResultOf<'doctor'> {
  const text = aclRules.map((rule) => `${rule}\n`).join('');
  const data: DoctorData = {
    verdict: 'UNKNOWN',
    findings: [],
    nodes: [],
    nodesChecked: 0,
    aclRules,
    settings: undefined,
  };
  return { data: { ...data, dedupWindowMs: undefined }, texts: { table: text, wide: text, plain: text } };
}

function serverTable(nodes: readonly CheckedFacts[]): Table {
  return {
    columns: [
      { key: 'node' },
      { key: 'p50', align: 'right' },
      { key: 'p95', align: 'right', spare: 1 },
      { key: 'max', align: 'right', spare: 2 },
      { key: 'clock', align: 'right' },
      { key: 'up', align: 'right', spare: 3 },
      { key: 'used', align: 'right' },
      { key: 'limit', align: 'right' },
      { key: 'full', label: 'RETENTION FULL', terminalLabel: 'EXPECTED USE', align: 'right' },
    ],
    rows: nodes.map((one) => ({
      node: one.node,
      p50: ms(one.roundTripMs?.p50),
      p95: ms(one.roundTripMs?.p95),
      max: ms(one.roundTripMs?.max),
      clock: one.clockMs === null ? '?' : `${one.clockMs > 0 ? '+' : ''}${one.clockMs}ms`,
      up: one.uptimeSeconds === null ? '?' : duration(1000 * one.uptimeSeconds),
      used: size(one.usedBytes),
      limit: size(one.limitBytes),
      full: size(one.fullBytes),
    })),
  };
}

function ms(value: number | undefined): string {
  return value === undefined ? '?' : `${value.toFixed(1)}ms`;
}

function size(bytes: number | null): string {
  return bytes === null ? '?' : mib(bytes);
}
