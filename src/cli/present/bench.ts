// A measurement → Result. Pure. The names in `data` are a contract (schemas/bench.json).
import type { GivenStep } from '../../core/errors/steps.js';
import { EXIT } from '../../core/errors/errors.js';
import type { BenchReport, Timing } from '../../core/bench/bench.js';
import type { ResultOf } from './result.js';

const ms = (value: number): string => value.toFixed(value < 10 ? 2 : 1);
const cells = ({ n, p50, p95, p99, max }: Timing) => ({ n, p50: ms(p50), p95: ms(p95), p99: ms(p99), max: ms(max) });
const COLUMNS = [
  { key: 'what' },
  { key: 'n', align: 'right' as const },
  ...['p50', 'p95', 'p99', 'max'].map((key) => ({ key, label: `${key.toUpperCase()} MS`, align: 'right' as const })),
  { key: 'note' },
];

export interface BenchAsked {
  durationMs: number;
  rate: number;
  blockBytes: number;
  retainBlocks: number;
}

export function benchEffect(asked: BenchAsked, lane: string, nodes: number): string[] {
  const { durationMs, rate, blockBytes, retainBlocks } = asked;
  return [
    `write to the temporary lane ${lane} on ${nodes} servers for ${durationMs / 1000} s, one write at a time, ` +
      `up to ${rate} writes of ${blockBytes} bytes per second, using up to ` +
      `${Math.ceil((retainBlocks * blockBytes) / 1024 / 1024)} MiB per server`,
    'your own lanes keep running, but their commits may be slower. The temporary lane is deleted at the end, ' +
      'or expires within an hour if this command is killed',
  ];
}

export function benchPlan(asked: BenchAsked, lane: string, nodes: number, command: GivenStep): ResultOf<'bench'> {
  return {
    data: { dryRun: true, lane, asked, report: null },
    facts: benchEffect(asked, lane, nodes).map((text, at) => [at === 0 ? 'would do' : 'meanwhile', text]),
    next: [command],
  };
}

export function benchResult(report: BenchReport, asked: BenchAsked): ResultOf<'bench'> {
  const { lane, ratio, set, commit, nodes, perSecond, seconds, left } = report;
  return {
    data: { dryRun: false, lane, asked, report },
    facts: [
      [
        'commit',
        ratio === null
          ? 'too few samples to compare'
          : `${ratio.value.toFixed(2)} × a plain SET (p50; ${ratio.low.toFixed(2)} … ${ratio.high.toFixed(2)} ` +
            'across rounds)',
      ],
      ['rate', `${perSecond.toFixed(1)} operations per second (limit ${asked.rate}), for ${seconds.toFixed(1)} s`],
      [
        'lane',
        left.length === 0
          ? `${lane}, deleted`
          : `${lane} may still be on ${left.join(', ')}; it expires within an hour`,
      ],
    ],
    tables: [
      {
        columns: COLUMNS,
        rows: [
          { what: 'SET, until a quorum answered', ...cells(set), note: null },
          { what: 'commit, until a quorum accepted', ...cells(commit), note: null },
          ...nodes.map((node) => ({
            what: `commit on ${node.id}`,
            ...cells(node.commit),
            note:
              [
                node.unanswered > 0 ? `${node.unanswered} unanswered` : '',
                node.refused === null ? '' : `excluded: ${node.refused}`,
              ]
                .filter(Boolean)
                .join(', ') || null,
          })),
        ],
      },
    ],
    warnings: left.length === 0 ? [] : [`could not confirm that the temporary lane was deleted on ${left.join(', ')}`],
    exit: left.length === 0 ? EXIT.ok : EXIT.partial,
  };
}
