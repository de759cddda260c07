// An export → Result. Pure. The names in `data` are a contract (schemas/stream.export.json).
import { seq } from '../../core/errors/steps.js';
import type { Exported } from '../../adapters/bundle/export.js';
import type { BundleFile } from '../../adapters/bundle/file.js';
import type { ResultOf } from './result.js';
import { rangeData } from './range.js';

export function exportResult(
  { view, range, nodes }: Exported,
  file: { path: string; bytes: number; sha256: string; payloads: boolean },
): ResultOf<'stream.export'> {
  const next = ['status', 'stream verify'].map((command) => seq(command, { 'from-bundle': file.path }));
  const silent = nodes.filter((node) => !node.answered);
  return {
    data: {
      ...file,
      cluster: view.cluster,
      range: rangeData(range),
      nodes,
      then: { verdict: view.verdict, reason: view.reason, reasonCode: view.reasonCode },
      next,
    },
    facts: [
      ['written', file.path],
      ['size', `${file.bytes} bytes`],
      ['sha256', file.sha256],
      ['heights', range === null ? 'none' : `${range.from} to ${range.to}`],
      ['payloads', file.payloads ? 'in it' : 'left out'],
      ['cluster then', `${view.verdict}: ${view.reason}`],
    ],
    tables: [
      {
        columns: [
          { key: 'node' },
          { key: 'answered' },
          { key: 'copies', align: 'right' },
          { key: 'damaged', align: 'right' },
        ],
        rows: nodes.map((node) => ({
          node: node.id,
          answered: node.answered ? 'yes' : 'no',
          copies: node.copies,
          damaged: node.damaged,
        })),
      },
    ],
    items: nodes,
    next,
    warnings: silent.map(({ id }) => `${id} did not respond, so the bundle has no data from it`),
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

/** What every answer from a bundle says of its age and its limits. */
export function bundleNote(path: string, { head, facts }: Pick<BundleFile, 'head' | 'facts'>): string {
  const whole = facts.ranges.some(({ from, to }) => from === 0 && to === Number.MAX_SAFE_INTEGER);
  const holds = facts.ranges
    .map(({ from, to }) => (to === Number.MAX_SAFE_INTEGER ? `${from} and above` : `${from} to ${to}`))
    .join(', ');
  return (
    `showing the cluster as of ${new Date(head.madeAtMs).toISOString()} (bundle ${path})` +
    (whole ? '' : `; the bundle covers heights ${holds}`) +
    (head.payloads ? '' : '; the bundle has no payloads')
  );
}
