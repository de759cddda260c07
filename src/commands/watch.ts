import { Flags } from '@oclif/core';
import { advice, seq } from '../core/base/steps.js';
import { SeqCommand } from '../cli/command/base-command.js';
import { BUNDLE_FLAG, durationFlag, LANES_FLAG, positiveFlag } from '../cli/support/flags.js';
import { usageError } from '../cli/support/failure.js';
import { asLane } from '../cli/support/setting-types.js';
import { Interrupted, noteCtrlCKey } from '../cli/support/interrupt.js';
import type { Result } from '../cli/present/result.js';
import { watchedLane, type WatchedLane as Lane } from '../cli/compose/watched-lane.js';
import type { Cluster } from '../cli/compose/open-cluster.js';
import { EXIT } from '../core/base/errors.js';
import type { Clock } from '../core/base/ports.js';
import type { SessionEnd } from '../tui/components/live-terminal.js';
import { aimAt } from '../cli/cluster/aim.js';
import { secretsOf } from '../cli/support/operator.js';
import { cleaner } from '../core/base/redact.js';
import type { RunAction } from '../tui/action.js';
import type { FleetWatch } from '../tui/fleet/readings.js';
import type { OnceOptions } from '../tui/once.js';
import { systemClock } from '../core/nodes/system-clock.js';

/** What is the same for all lanes, whatever the output. */
type Common = Pick<OnceOptions, 'limitMs' | 'clock' | 'theme' | 'clean'> & { still: boolean };
type Way = 'data' | 'once' | 'lines' | 'screen';
type RunSession = Awaited<ReturnType<typeof loadSession>>;

interface Pace {
  bell: boolean;
  intervalMs: number;
  count: number | undefined;
}

export default class Watch extends SeqCommand {
  static override summary = 'Show a live dashboard of the leader, the nodes and recent events';
  static override description = [
    'Shows the same verdict and findings as `seq status`, the load and the receipt times, and the timeline of the ' +
      'last 24 hours. Press ? for the keys, f for all findings, y to copy the suggested command, and q to quit.',
    'No key changes the cluster unless --allow-actions is given. With it, the key a runs the suggested ' +
      'command, which shows its own plan and asks for its own confirmation.',
    '--once prints one frame as text. Without a terminal on stdin and stdout, the command behaves like ' +
      '`seq status --watch -o ndjson`.',
    '--lanes shows a map of all matching lanes, the number of lanes per leader, and the lanes with problems. ' +
      'Enter opens one lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> watch -c lab',
    '<%= config.bin %> watch --interval 250ms',
    '<%= config.bin %> watch --once',
    '<%= config.bin %> watch --lane orders,payments',
    "<%= config.bin %> watch --lanes 'tile-*'",
  ];
  static override deadline = false;
  // Long enough to restore the terminal and print the last lines.
  static override graceMs = 1500;
  static override flags = {
    ...BUNDLE_FLAG,
    lane: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpGroup: 'CLUSTER',
      helpValue: 'LANE[,LANE]',
      description: 'lanes to show as tabs (an empty name is the default lane, as in --lane ,orders)',
    }),
    ...LANES_FLAG,
    once: Flags.boolean({ helpGroup: 'WATCH', description: 'print one frame as text and exit' }),
    interval: durationFlag({ helpGroup: 'WATCH', description: 'polling interval, 250ms to 60s (default: 1s)' }),
    bell: Flags.boolean({
      helpGroup: 'WATCH',
      description: "ring the terminal's bell when the verdict of a lane gets worse",
    }),
    count: positiveFlag({ helpGroup: 'WATCH', description: 'exit after N polls' }),
    'allow-actions': Flags.boolean({
      helpGroup: 'WATCH',
      exclusive: ['once', 'from-bundle'],
      description: 'let the key a run the suggested command',
    }),
  };
  protected readonly kind = 'status';
  private runAction: RunAction | undefined;

  protected async perform(): Promise<Result | null> {
    const { flags } = await this.parse(Watch);
    const interval = await this.setting('interval');
    if (interval.value < 250 || interval.value > 60_000)
      throw usageError(`--interval ${interval.value} ms is not between 250ms and 60s`, [advice('--interval 1s')]);
    const lanes = lanesOf(flags.lane as readonly string[] | undefined);
    const way = wayOf(flags);
    if (flags['allow-actions']) {
      if (way !== 'screen')
        throw usageError('--allow-actions needs the live screen on a terminal', [advice('leave out --allow-actions')]);
      const { runAction } = await import('../cli/compose/run-action.js');
      this.runAction = (step, aim) =>
        runAction(step, aim, { flags, signal: this.signal, write: (text) => this.write(text) });
    }
    if (way === 'data') {
      if (lanes.length > 1)
        throw usageError(
          'several lanes can only be shown on a terminal; machine-readable output covers one lane',
          lanes.map((lane) => ({ ...seq('status', { watch: true, o: 'ndjson' }), lane })),
        );
      await this.asStatus(flags);
      return null;
    }
    // Loaded before any node is asked. Loading keeps this process busy, and a node must not appear slow because of
    // that.
    const runSession = way === 'screen' ? await loadSession() : null;
    const { themeOf } = await import('../tui/theme.js');
    const theme = themeOf(process.env, this.colour);
    const pace = { bell: flags.bell, intervalMs: interval.value, count: flags.count };
    if (flags.lanes !== undefined && (await this.namedLanes(flags.lanes)) !== null) {
      const intervalMs = interval.from === 'default' ? undefined : interval.value;
      await this.asFleet(flags.lanes, way, { ...pace, intervalMs, theme });
      return null;
    }
    const [cluster, ...besides] = await Promise.all(
      (lanes.length === 0 ? [undefined] : lanes).map((lane) => this.cluster({ lane })),
    );
    if (cluster === undefined) return null;
    const still = flags['from-bundle'] !== undefined;
    const common: Common = {
      limitMs: cluster.nodeTimeoutMs,
      clock: still ? stillClock(cluster.clock) : systemClock,
      still,
      theme,
      clean: cleaner(secretsOf(cluster)),
    };
    const lanesShown = [cluster, ...besides].map((one) => this.laneOf(one, still));
    if (way === 'once') await this.asFrames(common, lanesShown);
    if (way === 'lines') await this.asLines(common, lanesShown, pace);
    if (runSession !== null) this.endBy(await this.asScreen(runSession, common, lanesShown, pace));
    return null;
  }

  private async asFleet(
    pattern: string,
    way: Way,
    shown: Omit<FleetWatch, 'reader' | 'title' | 'aim' | 'clean'>,
  ): Promise<void> {
    const [fleet, { fleetLines, fleetOnce }] = await Promise.all([
      this.fleet(pattern),
      import('../tui/fleet/readings.js'),
    ]);
    await fleet.refuseMistakes('closed too');
    const watch = {
      ...shown,
      reader: fleet.reader,
      aim: aimAt(fleet.cluster),
      clean: cleaner(secretsOf(fleet.cluster)),
      runAction: this.runAction,
      title: fleet.cluster.settings.context ?? pattern,
    };
    if (way === 'lines') return fleetLines(watch, (text) => this.write(text));
    if (way === 'once') {
      const { text, verdict } = await fleetOnce(watch, frameSize());
      return this.write(process.stdout.isTTY ? `${text}${verdict}\n` : text);
    }
    const [{ FleetSession }, run] = await Promise.all([import('../tui/fleet/session.js'), loadSession()]);
    const openLane = async (lane: string) => {
      const cluster = await this.cluster({ lane });
      const common = {
        limitMs: cluster.nodeTimeoutMs,
        clock: systemClock,
        still: false,
        theme: shown.theme,
        clean: watch.clean,
      };
      const pace = { bell: shown.bell, intervalMs: shown.intervalMs ?? 1000, count: undefined, nested: true };
      return () => this.asScreen(run, common, [this.laneOf(cluster, false)], pace).finally(() => cluster.close());
    };
    const { stdin, stdout } = process;
    this.endBy(await new FleetSession({ ...watch, openLane, stdin, stdout, signal: this.signal }).run());
  }

  private laneOf(cluster: Cluster, still: boolean): Lane {
    const reopening = {
      signal: this.signal,
      surroundings: this.surroundings.bind(this),
      onClose: this.onClose.bind(this),
    };
    return watchedLane(cluster, still ? undefined : reopening);
  }

  /** One frame of each lane. */
  private async asFrames(common: Common, lanes: readonly Lane[]): Promise<void> {
    const { watchOnce } = await import('../tui/once.js');
    for (const [at, lane] of lanes.entries()) {
      const { text, state } = await watchOnce({ ...common, ...lane, size: frameSize() });
      // The frame is as high as the terminal: the prompt below it pushes its first line out of sight.
      const { view } = state.data;
      const last = process.stdout.isTTY && view !== null ? `${view.verdict}  ${view.reason}\n` : '';
      await this.write(`${at === 0 ? '' : '\n'}${text}${last}`);
    }
  }

  /** Lines that are only appended. */
  private async asLines(common: Common, lanes: readonly Lane[], { bell, intervalMs, count }: Pace): Promise<void> {
    const { watchLines } = await import('../tui/lines.js');
    await Promise.all(
      lanes.map((lane) =>
        watchLines({
          ...common,
          ...lane,
          ...(lanes.length > 1 ? { label: lane.name || 'default' } : {}),
          bell,
          intervalMs,
          signal: this.signal,
          count: common.still ? 1 : count,
          write: (text) => this.write(text),
        }),
      ),
    );
    this.signal.throwIfAborted();
  }

  private asScreen(run: RunSession, common: Common, lanes: readonly Lane[], pace: Pace): Promise<SessionEnd> {
    this.step('showing the screen');
    return run({
      ...common,
      ...pace,
      lanes,
      signal: this.signal,
      stdin: process.stdin,
      stdout: process.stdout,
      runAction: this.runAction,
      snapshot: (data) => this.snapshot(data),
    });
  }

  private endBy(end: SessionEnd): void {
    const { reason } = this.signal as { reason: unknown };
    if (end === 'interrupt') noteCtrlCKey();
    process.exitCode =
      end === 'interrupt' ? EXIT.sigint : end === 'signal' && reason instanceof Interrupted ? reason.exit : EXIT.ok;
  }

  /** Writes a file in the current directory. Never overwrites a file. */
  private async snapshot(data: unknown): Promise<string> {
    const [{ writeFile }, { envelope }] = await Promise.all([
      import('node:fs/promises'),
      import('../cli/present/envelope.js'),
    ]);
    const at = new Date().toISOString();
    const path = `seq-watch-${at.replace(/[:.]/g, '-')}.json`;
    const document = envelope(
      'watch.snapshot',
      { context: null, at, durationMs: 0, nodesAsked: 0, nodesAnswered: 0, quorum: 0 },
      { result: { data } },
    );
    await writeFile(path, `${JSON.stringify(document, null, 2)}\n`, { flag: 'wx', mode: 0o600 });
    return path;
  }

  /** The same answers as lines: `seq status --watch`. */
  private async asStatus(flags: {
    'from-bundle'?: string;
    once: boolean;
    interval?: number;
    count?: number;
    output?: string;
    json: boolean;
  }): Promise<void> {
    const { default: Status } = await import('./status.js');
    const kept: string[] = [];
    for (let at = 0; at < this.argv.length; at += 1) {
      const word = this.argv[at] ?? '';
      if (word === '--once' || word === '--bell') continue;
      if (word === '--interval' || word === '--count') at += 1;
      else if (!/^--(interval|count)=/.test(word)) kept.push(word);
    }
    const watch =
      flags.once || flags['from-bundle'] !== undefined
        ? []
        : [
            '--watch',
            ...(flags.interval === undefined ? [] : ['--interval', `${flags.interval}ms`]),
            ...(flags.count === undefined ? [] : ['--count', String(flags.count)]),
          ];
    // The framework names only a command that it has loaded itself. Advice must name the one that was typed.
    Status.id = Watch.id;
    await Status.run(
      [...kept, ...watch, ...(flags.output !== undefined || flags.json ? [] : ['-o', 'ndjson'])],
      this.config,
    );
  }
}

/** How it shows the cluster. Data is what `seq status --watch` prints. */
function wayOf(flags: { once: boolean; output?: string; json: boolean }): Way {
  const { stdin, stdout } = process;
  const dumb = process.env['TERM'] === 'dumb';
  if (flags.output !== undefined || flags.json) return 'data';
  if (flags.once) return 'once';
  // For a screen reader, or a terminal whose cursor cannot be moved: lines that are only appended.
  if (stdout.isTTY && (dumb || process.env['INK_SCREEN_READER'] === 'true')) return 'lines';
  return stdin.isTTY && stdout.isTTY && !dumb ? 'screen' : 'data';
}

function frameSize(): OnceOptions['size'] {
  const columns = process.stdout.columns ?? (Number(process.env['COLUMNS']) || 100);
  const rows = process.stdout.rows ?? (Number(process.env['LINES']) || 30);
  return { columns, rows };
}

/** In a bundle every age is relative to when it was made. */
function stillClock(made: Clock): Clock {
  const startedAt = systemClock.now();
  return {
    ...made,
    wall: () => made.wall(),
    after: systemClock.after.bind(systemClock),
    now: () => startedAt,
  };
}

/** `--lane a,b --lane c`: each lane once. Empty: the lane of the settings. */
function lanesOf(given: readonly string[] | undefined): string[] {
  return [...new Set((given ?? []).flatMap((text) => text.split(',')).map((text) => asLane(text.trim(), '--lane')))];
}

/** Loads the drawing code too, so that a missing part is reported before the terminal is taken over. */
async function loadSession() {
  const { loadInk, runSession } = await import('../tui/session.js');
  await loadInk();
  return runSession;
}
