// Start reports for tests. By default, sequencer `a` has exited with a chain of the cluster `old`, which ran here.
import {
  encodeReport,
  reportName,
  reportTtlMs,
  type StartReport,
} from '../../../src/core/format/node-records/start-report.js';

export function reportCall(changes: Partial<StartReport> = {}) {
  const report: StartReport = {
    id: 'a',
    host: 'host-a',
    lane: '',
    pattern: '',
    store: '/var/lib/seq/a',
    state: 'exited',
    code: 'STORE_FOREIGN',
    message: 'the store holds another chain',
    chain: { cluster: 'old', height: 7, ranHere: true },
    ...changes,
  };
  const name = reportName(report);
  const text = encodeReport(report);
  const ttlMs = reportTtlMs(report);
  return { script: 'report_start', name, text, ttlMs, drop: [] } as const;
}
