import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as Flags from '@oclif/core/flags';
import { advice, seq } from '../core/errors/steps.js';
import { SeqCommand } from '../cli/command/base-command.js';
import { chaosOutside } from '../cli/compose/chaos.js';
import { completes } from '../cli/support/flags/completes.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { countFlag, durationFlag, positiveFlag } from '../cli/support/flags/flags.js';
import { chaosResult } from '../cli/present/chaos.js';
import type { ResultOf } from '../cli/present/result.js';
import { DEFAULT_AUTO_RECOVER } from '../core/timings/config.js';
import { EXIT } from '../core/errors/errors.js';
import { defaultFaults, FAULTS } from '../lab/chaos/faults/index.js';
import { runChaos } from '../lab/chaos/run.js';

const NAMES = FAULTS.map(({ name }) => name);

export default class Chaos extends SeqCommand<'chaos'> {
  static override summary =
    'Inject random faults into a private cluster, and check that no item is lost, duplicated or reordered';
  static override description = [
    'Starts its own Redis servers and sequencers in a temporary directory, with a proxy on every ' +
      'connection. It never touches another lab or cluster.',
    'Clients submit items and read blocks during the whole test. Faults come in rounds. After each ' +
      'round all faults are healed, and the cluster must converge within a time limit.',
    'At the end, every response that a client or reader received is checked against the chain. There ' +
      'must be one block per height, each item must appear exactly once, in order and at the position ' +
      'in its receipt, epochs must rise, the nodes must be identical, and the chain must only have ' +
      'grown.',
    'The same --seed repeats the same faults, but their exact timing depends on the machine. On a ' +
      'busy machine use a longer --ttl. Faults and clients slow down with a longer lease, and ' +
      '--node-timeout defaults to two fifths of --ttl.',
    '',
    'Redis servers lose their data one at a time, so a quorum always keeps its data. A wiped server ' +
      'counts toward that quorum again only after it is re-admitted. Only the fault power-cut wipes all ' +
      'servers at once.',
    '',
    'Faults:',
    ...FAULTS.map(({ name, help }) => `  ${name.padEnd(16)} ${help}`),
  ].join('\n');
  static override examples = [
    '<%= config.bin %> chaos',
    '<%= config.bin %> chaos --duration 10m --nodes 5 --sequencers 3',
    '<%= config.bin %> chaos --duration 10m --lanes 100',
    '<%= config.bin %> chaos --duration 10m --no-auto-recover',
    '<%= config.bin %> chaos --seed 4711 --faults kill-sequencer,wipe-node --keep',
  ];
  static override flags = {
    seed: countFlag({ description: 'repeat the faults of an earlier run (default: random)' }),
    duration: durationFlag({ description: 'how long to inject faults (default: 1m)' }),
    faults: completes(
      [...NAMES.map((word) => ({ word })), { word: 'none' }],
      Flags.string({
        multiple: true,
        multipleNonGreedy: true,
        helpValue: 'A,B',
        description: 'the faults to inject (default: all); "none" runs only clients and readers',
      }),
    ),
    nodes: positiveFlag({ description: 'number of Redis servers (default: 3)' }),
    sequencers: positiveFlag({ description: 'number of sequencers (default: 3, or 2 per group)' }),
    lanes: positiveFlag({ description: 'number of lanes that every sequencer runs; each lane is checked' }),
    groups: positiveFlag({ dependsOn: ['lanes'], description: 'number of groups between which the lanes are moved' }),
    ttl: durationFlag({ description: 'duration of the leader lease (default: 500ms, or 3s with --lanes)' }),
    tls: Flags.boolean({ description: 'sequencers reach the nodes over TLS (needs openssl)' }),
    producer: Flags.option({
      helpValue: 'batch|exec',
      options: ['batch', 'exec'] as const,
      description: 'with exec, a child process of each sequencer builds the blocks (default: batch)',
    })(),
    apply: Flags.boolean({
      exclusive: ['producer'],
      description: 'apply the items in a child process of each sequencer, and check its results',
    }),
    'auto-recover': Flags.boolean({
      allowNo: true,
      description: 'use automatic recovery, and inject power cuts as well (default: on)',
    }),
    keep: Flags.boolean({ description: 'keep logs, history and stores even if no anomaly was found' }),
  };
  static override deadline = false;
  static override graceMs = 15_000;
  protected readonly kind = 'chaos';

  protected async perform(): Promise<ResultOf<'chaos'>> {
    const { flags } = await this.parse(Chaos);
    const named = (['context', 'node', 'on', 'lane'] as const).find((flag) => flags[flag] !== undefined);
    if (named !== undefined)
      throw usageError(`--${named} is not accepted, because chaos always starts its own temporary cluster`, [
        seq('chaos'),
      ]);
    if (flags.lanes !== undefined && flags.producer === 'exec')
      throw usageError(
        '--lanes cannot be combined with --producer exec, because chaos tests a producer on only one lane',
        [seq('chaos', { lanes: flags.lanes })],
      );
    const autoRecover = flags['auto-recover'] ?? DEFAULT_AUTO_RECOVER;
    const { groups = 0, sequencers = 2 * groups || 3 } = flags;
    const faults = flags.faults === undefined ? defaultFaults({ autoRecover, groups }) : faultsOf(flags.faults);
    if (sequencers < 2 * groups || (groups === 0 && faults.includes('move-lanes')))
      throw usageError('moving lanes needs --groups, and at least two sequencers for each group', [
        seq('chaos', { lanes: flags.lanes ?? 10, groups: groups || 2 }),
      ]);
    if (!autoRecover && faults.includes('power-cut'))
      throw usageError('the fault power-cut needs automatic recovery, or the cluster would wait for an operator', [
        seq('chaos', { faults: faults.join(',') }),
      ]);
    const seed = flags.seed ?? Math.floor(Math.random() * 2 ** 32);
    const ttlMs = flags.ttl ?? (flags.lanes === undefined ? 500 : 3000);
    const directory = mkdtempSync(join(tmpdir(), 'seq-chaos-'));
    this.step('running the chaos test');
    let kept = true;
    try {
      const report = await runChaos({
        directory,
        seed,
        faults,
        ttlMs,
        durationMs: flags.duration ?? 60_000,
        nodes: flags.nodes ?? 3,
        sequencers,
        groups,
        nodeTimeoutMs: flags['node-timeout'] ?? Math.floor(ttlMs * 0.4),
        tls: flags.tls === true,
        producer: flags.producer ?? 'batch',
        apply: flags.apply === true,
        autoRecover,
        lanes: flags.lanes ?? 0,
        signal: this.signal,
        report: (line) => this.note(line),
        ...chaosOutside(),
      });
      kept = report.anomalies.length > 0 || flags.keep;
      return { ...chaosResult(report, kept ? directory : null), exit: report.anomalies.length > 0 ? EXIT.no : EXIT.ok };
    } catch (error) {
      kept = flags.keep || !this.signal.aborted;
      if (kept) this.note(`seed ${seed}; the files written so far are in ${directory}`);
      throw error;
    } finally {
      if (!kept) rmSync(directory, { recursive: true, force: true });
    }
  }
}

function faultsOf(given: readonly string[]): string[] {
  const names = given
    .flatMap((text) => text.split(','))
    .map((name) => name.trim())
    .filter((name) => name !== '' && name !== 'none');
  const unknown = names.filter((name) => !NAMES.includes(name));
  if (unknown.length > 0)
    throw usageError(`--faults: there is no fault ${unknown.join(', ')}`, [
      advice(`choose from: ${NAMES.join(', ')}, none`),
    ]);
  return [...new Set(names)];
}
