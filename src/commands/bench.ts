import { seq } from '../core/errors/steps.js';
import { SeqCommand } from '../cli/command/base-command.js';
import { confirmChange, givenCommand } from '../cli/support/terminal/confirm.js';
import { openBenchLane } from '../cli/compose/open-cluster.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { ACT_FLAGS, durationFlag, positiveFlag, sizeFlag } from '../cli/support/flags/flags.js';
import { operatorOf } from '../cli/support/process/operator.js';
import { benchEffect, benchPlan, benchResult } from '../cli/present/bench.js';
import type { ResultOf } from '../cli/present/result.js';
import { MAX_BLOCK_BYTES } from '../core/timings/config.js';
import { auditChange } from '../core/nodes/records/audit-record.js';
import { LIFE_MS, measureLane } from '../core/bench/bench.js';
import { limitLeftLanes } from '../core/bench/leftovers.js';
import { systemClock, systemRandom } from '../core/base/system-clock.js';

const RETAIN_BLOCKS = 100;

export default class Bench extends SeqCommand<'bench'> {
  static override summary = 'Measure commit latency on your Redis servers';
  static override description = [
    'Alternates block commits and plain Redis SETs for comparison, one at a time and at most --rate per second. ' +
      'It uses a temporary lane, which it deletes afterwards. Your lanes are not changed, but they share the ' +
      'servers with this load. Every node must be reachable.',
    'It asks for confirmation because it writes to the servers (use --yes in scripts). Ctrl-C stops it and ' +
      'deletes the temporary lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> bench -c lab',
    '<%= config.bin %> bench --duration 1m --rate 500 --block-bytes 10KiB --yes -o json',
    '<%= config.bin %> bench --dry-run',
  ];
  static override deadline = false;
  static override graceMs = 10_000;
  static override flags = {
    // A measurement changes no leader and no epoch, so there is nothing to expect. It has no plan with a digest either.
    'dry-run': ACT_FLAGS['dry-run'],
    yes: ACT_FLAGS.yes,
    reason: ACT_FLAGS.reason,
    duration: durationFlag({ description: 'duration of the benchmark (10s)' }),
    rate: positiveFlag({ description: 'maximum operations per second (200)' }),
    'block-bytes': sizeFlag({ description: 'size of each block and of each SET value (1KiB)' }),
  };
  protected readonly kind = 'bench';

  protected async perform(): Promise<ResultOf<'bench'>> {
    const { flags } = await this.parse(Bench);
    if (flags.lane !== undefined)
      throw usageError('seq bench does not accept --lane, because it always uses a temporary lane', [seq('bench')]);
    if (flags.on !== undefined)
      throw usageError('seq bench does not accept --on, because commits go to all nodes', [seq('bench')]);
    const asked = {
      durationMs: flags.duration ?? 10_000,
      rate: flags.rate ?? 200,
      blockBytes: flags['block-bytes'] ?? 1024,
      retainBlocks: RETAIN_BLOCKS,
    };
    if (asked.durationMs < 1000 || asked.durationMs > 600_000)
      throw usageError('--duration must be from 1s to 10m', [seq('bench', { duration: '10s' })]);
    if (asked.rate > 10_000)
      throw usageError('--rate must be from 1 to 10000 operations per second', [seq('bench', { rate: '200' })]);
    if (asked.blockBytes < 1 || asked.blockBytes > MAX_BLOCK_BYTES)
      throw usageError(`--block-bytes must be from 1B to ${MAX_BLOCK_BYTES / 1024 / 1024}MiB`, [
        seq('bench', { 'block-bytes': '1KiB' }),
      ]);
    const cluster = await this.cluster();
    const lane = `bench-${systemRandom.hex(4)}`;
    const command = givenCommand(this.id ?? '', this.argv);
    if (flags['dry-run']) return benchPlan(asked, lane, cluster.nodes.length, command);
    await confirmChange(
      {
        level: 'disruptive',
        what: `run a benchmark on ${cluster.nodes.length} servers`,
        effect: benchEffect(asked, lane, cluster.nodes.length),
      },
      {
        yes: Boolean(flags.yes),
        confirm: undefined,
        mayAsk: this.mayAsk,
        command,
        signal: this.signal,
        say: (text) => this.note(text),
      },
    );
    const servers = await openBenchLane(cluster, lane);
    this.onClose(async () => {
      for (const { node, server } of servers) {
        server.close();
        await node.close();
      }
    });
    const limitMs = cluster.nodeTimeoutMs;
    const operator = operatorOf(this.id ?? '', this.argv);
    const recording = { nodes: cluster.nodes, limitMs, clock: systemClock, operator, reason: flags.reason ?? '' };
    const record = async (outcome: string): Promise<void> => {
      for (const text of await auditChange(recording, { what: 'bench', before: '', after: '', outcome }))
        this.warning(text);
    };
    const announce = async (): Promise<void> => {
      await limitLeftLanes({ nodes: cluster.nodes, servers, lifeMs: LIFE_MS, limitMs, clock: systemClock });
      await record(`lane ${lane} begun`);
    };
    let saidAt = systemClock.now();
    const report = await measureLane({
      servers,
      cluster: cluster.identity.cluster,
      lane,
      quorum: cluster.quorum,
      limitMs,
      clock: systemClock,
      random: systemRandom,
      signal: this.signal,
      announce,
      ...asked,
      step: (doing) => this.step(doing),
      changing: () => this.changing(),
      cleaned: (left) => {
        if (left.length === 0) this.unchanged();
        else this.changing('some', left);
      },
      progress: (part) => {
        if (systemClock.now() - saidAt < (process.stderr.isTTY ? 1000 : 10_000)) return;
        saidAt = systemClock.now();
        this.note(`benchmark ${Math.min(100, Math.round(part * 100))} % complete`);
      },
    });
    await record(
      `lane ${lane}, ${report.commit.n} commits in ${report.seconds.toFixed(1)} ` +
        `s${report.left.length === 0 ? ', deleted' : `, left on ${report.left.join(' ')}`}`,
    );
    return { ...benchResult(report, asked), meta: { nodesAnswered: cluster.nodes.length } };
  }
}
