// What every command has in common. A command reads its flags, runs one use case and returns a Result. Everything else
// happens here, in the same way for all. Parts: which nodes (command-nodes.ts), when it ends early (deadline.ts),
// `--watch` (watch-loop.ts), how the answer is shown (rendering.ts).
//
//   export default class EpochShow extends SeqCommand<'epoch.show'> {
//     static override summary = 'Show the epoch of every node';
//     static override flags = { ...READ_FLAGS, all: Flags.boolean({ description: '…' }) };
//     protected readonly kind = 'epoch.show'; // `kind` of the JSON envelope, declared in cli/output
//     protected async perform(): Promise<ResultOf<'epoch.show'>> {
//       const { flags } = await this.parse(EpochShow); // typed; bad flags end as 64
//       const cluster = await this.cluster(); // opens the nodes; they are closed for you
//       this.step('reading the epochs'); // errors name it when a limit or Ctrl-C ends the command
//       const views = await readEpochs(cluster.nodes, this.signal); // this.signal: Ctrl-C or --timeout
//       return { data: {…}, verdict: {…}, facts: […], tables: […], next: […], exit: EXIT.ok };
//     }
//   }
//
// A command that changes something calls `this.changing()` right before its first write. It calls
// `this.changing('some', ids)` when a write is known to have reached a node. A stream (tail, run) calls
// `this.write(text)` for each part and returns null. It sets `static deadline = false` to have no --timeout. Throw
// SeqError for errors that an operator can act on. Never call process.exit. Write to stdout only through this class.
import { setTimeout as delay } from 'node:timers/promises';
import type { Interfaces } from '@oclif/core';
import { Command } from '@oclif/core/command';
import { Config } from '@oclif/core/config';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { printable } from '../../core/text/printable.js';
import type { Aim } from '../../core/errors/step-lines.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { defaultLaneUse } from '../../core/fleet/unused-default-lane.js';
import { sleep } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import type { Surroundings } from '../cluster/settings.js';
import type { DefaultLaneCover, Fleet, Listing } from '../../core/inspect/survey/fleet.js';
import type { FuelCluster } from '../compose/fuel-nodes.js';
import type { Machine } from '../compose/machine.js';
import type { Cluster } from '../compose/open-cluster.js';
import type { Scope } from '../../core/inspect/survey/scope.js';
import { setting, settingAs, type Setting, type Sources } from '../config/settings.js';
import { checkPathFlags } from '../support/flags/path-value.js';
import { asChoice } from '../support/flags/setting-types.js';
import { refuseSwitchValues } from '../support/flags/switch-values.js';
import { declarationOf, type SettingName, type SettingValue } from '../support/flags/settings-table.js';
import { unknownVariables } from '../config/variables.js';
import type { Meta } from '../output/envelope.js';
import type { Kind } from '../output/outputs.js';
import { KindedResult, type ResultOf } from '../present/result.js';
import { prose, whole } from '../present/text.js';
import { StreamProgress } from '../stream/progress.js';
import { resolveInChildProcesses } from '../support/process/child-lookup.js';
import { cutOffByReader, toSeqError, type Progress } from '../support/terminal/failure.js';
import { GLOBAL_FLAGS, type OutputFormat } from '../support/flags/flags.js';
import type { CallerAccess, CallerFiles } from '../compose/caller.js';
import { ReaderGone, writeErr, writeOut } from '../support/terminal/output.js';
import { mayAsk, mayColour, takesColour } from './terminal.js';
import { terminalWrap } from '../support/terminal/terminal-wrap.js';
import { askedFormat, type MachineFormat } from './asked-format.js';
import { CommandNodes, type OpenRequest } from './command-nodes.js';
import { Deadline, DEFAULT_TIMEOUT_MS, GRACE_MS } from './deadline.js';
import type { EachLane, LaneResult } from './each-lane.js';
import { showFailure, showResult, type Showing, type Wraps } from './rendering.js';
import { watchLoop } from './watch-loop.js';
import type { StartCommands } from '../../core/inspect/view/cluster-view.js';

type AnyFlags = Record<string, unknown>;
type ShownResult = Pick<KindedResult, 'kind' | 'result'>;

/** A result of the command's own kind, or of one that it has switched to. */
type CommandResult<K extends Kind> = ResultOf<K> | KindedResult;

interface LaneCover {
  withUnlisted: boolean;
  /** The default is `if served`. */
  defaultLane?: DefaultLaneCover | undefined;
}

export abstract class SeqCommand<K extends Kind> extends Command {
  static override baseFlags = GLOBAL_FLAGS;
  /** false: no --timeout unless one is given (run, submit, tail --follow, watch, lab, chaos, bench). */
  static deadline: boolean | 'without --lanes' = true;
  /** Where --timeout is part of what the command does (wait, stepdown): its default. The command applies it itself. */
  static ownTimeoutMs: number | undefined;
  /** false: a config file that cannot be read does not stop the command (explain, context, config validate). */
  static needsConfig = true;
  /** true: it can read the streams of the other dialect as well (`await this.fuel()`). */
  static readsFuel = false;
  /** How long the command may continue after the first Ctrl-C. `run` and `lab` raise it, to release what they hold. */
  static graceMs = GRACE_MS;

  /** Uses the configuration that it is given. Otherwise the framework would load it again. */
  static override async run<T extends Command>(
    this: new (argv: string[], config: Config) => T,
    argv?: string[],
    options?: Interfaces.LoadOptions,
  ): Promise<ReturnType<T['run']>> {
    const config = options instanceof Config ? options : await Config.load(options);
    return (new this(argv ?? process.argv.slice(2), config) as unknown as SeqCommand<Kind>)._run();
  }

  /** Set before it runs, where its nodes and stores are not those of this machine. */
  machine: Machine | undefined;

  /** `kind` of the envelope. */
  protected abstract readonly kind: K;
  /** One use case. Null: the command has already written everything. */
  protected abstract perform(): Promise<CommandResult<K> | null>;

  private readonly startedAt = performance.now();
  /** `run` and `lock` cut the command of their child off `argv`. A corrected command line needs it. */
  private readonly typedArgv = [...this.argv];
  private readonly own = this.constructor as typeof SeqCommand;
  private readonly deadline = new Deadline(() => this.own.graceMs);
  private readonly progress: Progress = { step: '', changed: 'nothing', changedNodes: [], command: '' };
  private readonly closers: (() => Promise<void> | void)[] = [];
  private readonly warnings = new Set<string>();
  private given: AnyFlags = {};
  private areFieldsChecked = false;
  private hasPerformed = false;
  /** Set before `perform` runs. */
  private sources: Sources | undefined;
  /** What a failing command knows all the same. */
  private known: ShownResult | null = null;
  /** The kind that a failure has after `switchKind`. */
  private switchedKind: Kind | undefined;
  private wraps: Wraps = { stdout: whole, stderr: whole };
  private readonly nodes = new CommandNodes({
    id: this.id ?? '',
    knownFlags: this.ctor.flags ?? {},
    needsConfig: this.own.needsConfig,
    given: () => this.given,
    machine: () => this.machine,
    signal: this.signal,
    timeoutMs: async () => (this.own.ownTimeoutMs === undefined ? this.timeoutMs() : (await this.ownTimeout()).value),
    step: (doing) => this.step(doing),
    warning: (text) => this.warning(text),
    onClose: (closer) => this.onClose(closer),
  });

  /** Aborted by Ctrl-C, SIGTERM, --timeout, or a reader that closed the output. Pass it on. */
  protected get signal(): AbortSignal {
    return this.deadline.signal;
  }

  /** What is being done now; names node and step. Shown with -v, and in the error when a limit passes. */
  protected step(doing: string): void {
    this.progress.step = doing;
    if (this.given['verbose'] || this.given['trace']) writeErr(`${printable(doing)}\n`);
  }

  /** A step that suspends the current one, which goes on once `work` has succeeded. */
  protected async nestedStep(doing: string, work: () => Promise<void>): Promise<void> {
    const { step } = this.progress;
    this.progress.step = doing;
    await work();
    this.progress.step = step;
  }

  /** Call it before the first write is sent. From then on a failure can no longer say "nothing was changed". */
  protected changing(state: 'unknown' | 'some' = 'unknown', nodes: string[] = []): void {
    this.progress.changed = state;
    this.progress.changedNodes = nodes;
  }

  /** Call it when the change did not happen after all because every node refused. */
  protected unchanged(): void {
    this.progress.changed = 'nothing';
  }

  protected warning(text: string): void {
    this.warnings.add(text);
  }

  /** From here on, a failure is of another kind. Returns the function that gives a result that kind. */
  protected switchKind<Other extends Kind>(kind: Other): (result: ResultOf<Other>) => KindedResult {
    this.switchedKind = kind;
    return (result) => KindedResult.of(kind, result);
  }

  /** Closers run at the end, last first, each with a time limit. */
  protected onClose(closer: () => Promise<void> | void): void {
    this.closers.push(closer);
  }

  /** Config file, context, environment and flags together. Opens nothing. `lane`: one of several named lanes. */
  protected surroundings(lane?: string): Promise<Surroundings> {
    return this.nodes.surroundings(lane);
  }

  /** The cluster's nodes, connected lazily. `cluster.nodes` are all members, `cluster.asked` those of --on. */
  protected cluster(request: OpenRequest = {}): Promise<Cluster> {
    return this.nodes.open(request);
  }

  /** How next steps name the cluster. A command needs it only to write a step into a text of its own. */
  protected async aim(): Promise<Aim> {
    const format = await this.format().catch(() => null);
    return { ...(await this.nodes.aim()), marksBlanks: format === 'table' || format === 'wide', mayRunUnread: true };
  }

  /** The lanes of `--lanes`. `withUnlisted`: a command that judges also covers those of `cluster init --lane`. */
  protected async fleet(pattern: string, covers?: LaneCover): Promise<Fleet<Cluster>> {
    (await import('../../core/fleet/run-pattern.js')).runPattern(pattern);
    const [{ Fleet }, cluster] = await Promise.all([
      import('../../core/inspect/survey/fleet.js'),
      this.cluster({ lane: DEFAULT_LANE }),
    ]);
    this.step('querying every node for its lanes');
    const onPartialScan = (warning: string): void => this.warning(warning);
    return Fleet.open(cluster, pattern, {
      signal: this.signal,
      starts: await this.hooksOf(cluster),
      onPartialScan,
      ...(covers && { ...covers, defaultLane: covers.defaultLane ?? 'if served' }),
    });
  }

  /** The same, or null where the default lane is meant: without `--lanes`, and for `*` when there is no other. */
  protected async namedLanes(pattern: string | undefined, covers?: LaneCover): Promise<Fleet<Cluster> | null> {
    if (pattern === undefined) return null;
    const fleet = await this.fleet(pattern, covers);
    return (await fleet.isDefaultAlone()) ? null : fleet;
  }

  /** What a survey covers: the lanes of `--lanes`, or else the lane of the settings. */
  protected async scope(
    pattern: string | undefined,
    request?: OpenRequest,
    defaultLane?: DefaultLaneCover,
  ): Promise<Scope<Cluster>> {
    const listed = await this.namedLanes(pattern, { withUnlisted: true, defaultLane });
    return this.scopeOver(listed?.cluster ?? (await this.cluster(request)), listed);
  }

  private async scopeOver(cluster: Cluster, listed: Fleet<Cluster> | null): Promise<Scope<Cluster>> {
    const { Scope } = await import('../../core/inspect/survey/scope.js');
    return new Scope(cluster, listed, this.signal, (await this.timeoutMs()) ?? DEFAULT_TIMEOUT_MS, {
      starts: await this.hooksOf(cluster),
      onPartialScan: (warning) => this.warning(warning),
      isLaneSelected: await this.nodes.selectsLane(),
    });
  }

  /** Whether the operator has selected the default lane, which then means that lane alone. */
  protected async selectsDefaultLane({ identity }: Cluster): Promise<boolean> {
    return identity.lane === DEFAULT_LANE && this.given['lanes'] === undefined && (await this.nodes.selectsLane());
  }

  /** The lanes besides the default lane, which a command without a selection concerns too. Null if there are none. */
  protected async otherLanes(cluster: Cluster): Promise<Fleet<Cluster> | null> {
    if (this.given['lanes'] !== undefined || (await this.nodes.selectsLane())) return null;
    return (await this.scopeOver(cluster, null)).othersIfReachable();
  }

  /** The same, but only if the default lane takes no items, so that the operator can only mean the others. */
  protected async lanesWithItems(cluster: Cluster): Promise<Fleet<Cluster> | null> {
    return ['held', 'unused'].includes(defaultLaneUse(cluster)) ? this.otherLanes(cluster) : null;
  }

  /** For work on one lane. Throws a usage error if it would reach only the unused default lane of a fleet. */
  protected async requireLaneSelection(cluster: Cluster): Promise<void> {
    if ((await this.lanesWithItems(cluster)) === null) return;
    const { laneSelectionNeeded } = await import('./lane-selection.js');
    throw laneSelectionNeeded({ id: this.id ?? '', argv: this.argv, flags: this.given, knownFlags: this.ctor.flags });
  }

  /** Without a selection, runs `work` for the other lanes too, and adds them to the default lane's result. */
  protected async coverOtherLanes(
    cluster: Cluster,
    own: ResultOf<K>,
    routineReason: string,
    work: (lane: Cluster) => Promise<LaneResult>,
  ): Promise<ResultOf<K>> {
    const fleet = await this.otherLanes(cluster);
    if (fleet === null) return own;
    const lanes = await this.eachLaneOf(fleet, ['table', 'plain']);
    const others = await lanes.read('with doubt', work);
    for (const lane of others) lane.isRoutine ??= lane.verdict === 'OK';
    const answers = [await lanes.answer(DEFAULT_LANE, async () => own), ...others];
    return lanes.withOthers(own, lanes.result(answers, routineReason));
  }

  /** What the command adds to every reading of a lane. */
  protected async hooksOf({ settings }: Cluster): Promise<StartCommands> {
    return (await import('../compose/target.js')).startCommands(settings);
  }

  /** Runs what the command does for one lane for each lane of `--lanes`. The result is of kind `lanes`. */
  protected async eachLane(
    pattern: string,
    work: (lane: Cluster) => Promise<LaneResult>,
    listing: Listing = 'open',
  ): Promise<ResultOf<'lanes'>> {
    const lanes = await this.openLanes(pattern);
    return lanes.result(await lanes.read(listing, work));
  }

  /** `mergingFormats`: those in which routine lanes share a row. By default, `plain` has a row for each lane. */
  protected async openLanes(pattern: string, mergingFormats: readonly OutputFormat[] = ['table']): Promise<EachLane> {
    return this.eachLaneOf(await this.fleet(pattern, { withUnlisted: true, defaultLane: 'always' }), mergingFormats);
  }

  protected async eachLaneOf(fleet: Fleet<Cluster>, mergingFormats: readonly OutputFormat[]): Promise<EachLane> {
    const format = await this.format();
    const mergesRoutine = mergingFormats.includes(format) && !this.given['quiet'] && !this.given['fields'];
    const style = { brief: await this.isBrief(), mergesRoutine, hasOnlyRows: format === 'csv' || format === 'ndjson' };
    const { EachLane } = await import('./each-lane.js');
    return new EachLane(fleet, style, (what) => this.longReading(what, 'lanes'));
  }

  /** A person reads the answer, and did not ask for its rows alone: a long list may be cut. */
  protected async isBrief(): Promise<boolean> {
    return (await this.format()) === 'table' && !this.given['quiet'];
  }

  /** The nodes of the other dialect, when the settings say so. Null: the nodes hold this program's own keys. */
  protected fuel(): Promise<FuelCluster | null> {
    return this.nodes.openFuel();
  }

  /** Shows the progress of a long read on stderr. The progress line is removed at the end, also after an error. */
  protected longReading(what: string, unit?: string): StreamProgress {
    const progress = new StreamProgress(what, Boolean(this.given['quiet']), writeErr, unit);
    this.onClose(() => progress.end());
    return progress;
  }

  /** A setting from its flag, SEQ_*, the context or the config file: `await this.setting('block-time')`. */
  protected async setting<Name extends SettingName>(name: Name): Promise<Setting<SettingValue<Name>>> {
    return setting((await this.surroundings()).sources, name);
  }

  /** The --timeout of a command that has `ownTimeoutMs`. */
  protected async ownTimeout(): Promise<Setting<number>> {
    const { sources } = await this.surroundings();
    return setting(sources, 'timeout', this.own.ownTimeoutMs ?? declarationOf('timeout').default);
  }

  /** How this command calls sequencers over HTTP. It has the flags of support/caller.ts. Throws SeqError 78. */
  protected async callerAccess(): Promise<CallerAccess> {
    const { readCallerFiles } = await import('../compose/caller.js');
    return readCallerFiles(await this.callerFiles());
  }

  /** The files of that access, for a command that reads them again. */
  protected async callerFiles(): Promise<CallerFiles> {
    const { callerFiles } = await import('../compose/caller.js');
    return callerFiles((await this.surroundings()).sources, (text) => this.warning(text));
  }

  /** Writes part of a streamed answer. Waits while the reader is slow. */
  protected write(text: string | Uint8Array): Promise<void> {
    return writeOut(text);
  }

  /** Progress, hints, questions: to stderr. Silent with -q. */
  protected note(text: string): void {
    if (!this.given['quiet']) writeErr(`${prose(text, this.wraps.stderr).join('\n')}\n`);
  }

  /** True when a question may be asked: a terminal on stdin and stderr, and no --no-input. */
  protected get mayAsk(): boolean {
    return this.sources !== undefined && mayAsk(this.sources);
  }

  protected get colour(): boolean {
    return this.sources !== undefined && mayColour(this.sources);
  }

  /** The format of the answer. Known after parse(). */
  protected async format(): Promise<OutputFormat> {
    if (this.given['json']) return 'json';
    const fallback: OutputFormat = process.stdout.isTTY ? 'table' : 'plain';
    if (this.given['output']) return this.given['output'] as OutputFormat;
    const own = (this.ctor.flags?.['output'] ?? SeqCommand.baseFlags.output) as { options?: readonly string[] };
    const parse = asChoice((own.options ?? []) as readonly OutputFormat[]);
    return settingAs((await this.surroundings()).sources, 'output', parse, fallback).value;
  }

  protected override async parse<
    F extends Interfaces.OutputFlags<F>,
    B extends Interfaces.OutputFlags<B>,
    A extends Interfaces.OutputArgs<A>,
  >(options?: Interfaces.Input<F, B, A>, argv?: string[]): Promise<Interfaces.ParserOutput<F, B, A>> {
    // oclif reads a missing argument from stdin, which swallows the rest of a script that is piped to a shell.
    for (const arg of Object.values(this.ctor.args ?? {})) arg.ignoreStdin = true;
    refuseSwitchValues(
      argv ?? this.argv,
      { ...SeqCommand.baseFlags, ...this.ctor.flags },
      { takesList: !this.ctor.strict },
    );
    const parsed = await super.parse(options, argv).catch(async (thrown: unknown) => {
      throw (await this.refusal(thrown)) ?? thrown;
    });
    this.given = parsed.flags as AnyFlags;
    checkPathFlags(this.ctor.flags ?? {}, this.given);
    return parsed;
  }

  /** What the parser refused, with what was probably meant. */
  private async refusal(thrown: unknown): Promise<SeqError | null> {
    const { explainRefusal } = await import('./parse-failure.js');
    const command = this.progress.command;
    return explainRefusal(thrown, {
      command,
      flags: { ...SeqCommand.baseFlags, ...this.ctor.flags },
      argv: this.typedArgv,
      known: async () => {
        const choices = Object.values(this.ctor.args ?? {})[0]?.options;
        if (choices !== undefined) return [...choices];
        // No node is asked: the command line is wrong, and the answer must come at once.
        if (command.startsWith('lab '))
          return ['leader', ...(await import('../compose/target.js')).labRows().map((row) => row.name)];
        if (!command.startsWith('context ')) return [];
        return Object.keys((await this.surroundings()).sources.config?.contexts ?? {});
      },
    });
  }

  override async run(): Promise<void> {
    this.progress.command = (this.id ?? '').replaceAll(':', ' ');
    this.deadline.listen();
    try {
      this.wraps = { stdout: await terminalWrap(process.stdout), stderr: await terminalWrap(process.stderr) };
      const { args } = await this.parse();
      if (this.given['dialect'] === 'fuel' && !this.own.readsFuel)
        throw (await import('../cluster/fuel-settings.js')).refuseDialect(this.id ?? '', this.ctor.flags ?? {});
      for (const text of unknownVariables(process.env)) this.warning(text);
      // A missing context or an unreadable setting ends the command before it does anything.
      this.sources = (await this.surroundings()).sources;
      await this.format();
      await this.checkFields(args);
      void this.colour;
      const timeoutMs = await this.timeoutMs();
      if (timeoutMs !== null) this.deadline.limit(timeoutMs);
      if (timeoutMs !== null || this.own.ownTimeoutMs !== undefined) resolveInChildProcesses();
      if (this.given['follow'] || this.watches) this.deadline.endWithReader();
      if (this.watches) await this.watch();
      else await this.answer(await this.deadline.bound(this.performAndSync()));
    } finally {
      this.deadline.stop();
      await this.close();
    }
  }

  private async checkFields(args: AnyFlags): Promise<void> {
    const fields = this.given['fields'] as string[] | undefined;
    if (fields === undefined) return;
    const { checkFieldsEarly } = await import('./early-fields.js');
    this.areFieldsChecked = checkFieldsEarly(this.kind, fields, await this.format(), { ...args, ...this.given });
  }

  private async performAndSync(): Promise<CommandResult<K> | null> {
    const result = await this.perform();
    await this.nodes.syncStores();
    this.hasPerformed = true;
    return result;
  }

  /** Shows a result and sets the exit code. A command calls it only to show a partial answer before it throws. */
  protected async present(answer: CommandResult<K>): Promise<void> {
    await this.show(this.withKind(answer));
  }

  private withKind(answer: CommandResult<K>): ShownResult {
    return answer instanceof KindedResult ? answer : { kind: this.kind, result: answer };
  }

  private async show({ kind, result }: ShownResult): Promise<void> {
    const fields = this.given['fields'] as string[] | undefined;
    if (fields !== undefined && !this.areFieldsChecked)
      (await import('./early-fields.js')).checkFieldsOfResult(kind, fields, await this.format(), result);
    // It is set first, so that a reader who closes the output early does not turn a failure into a success.
    process.exitCode = result.exit ?? EXIT.ok;
    await showResult(result, await this.format(), this.showing(kind, this.colour, await this.aim()));
  }

  /**
   * Shows what is known before the command fails. Text formats show it before the error. JSON and YAML are one
   * document, so the error and what is known go into the same one.
   */
  protected async presentBeforeFailure(answer: CommandResult<K>): Promise<void> {
    const { kind, result } = this.withKind(answer);
    this.known = { kind, result: { ...result, warnings: [] } };
    if (!['table', 'wide', 'plain'].includes(await this.format())) return;
    await this.show(this.known);
    // They have been printed, and the error must not repeat them.
    this.warnings.clear();
  }

  override async catch(thrown: Error & { exitCode?: number }): Promise<void> {
    const isReaderGone = thrown instanceof ReaderGone || this.deadline.readerGone;
    const isChangeCutOff = this.progress.changed !== 'nothing' && !this.hasPerformed && !this.watches;
    if (isReaderGone && !isChangeCutOff) {
      process.exitCode ??= EXIT.ok;
      return;
    }
    const error = isReaderGone ? cutOffByReader(this.progress) : toSeqError(thrown, this.progress);
    process.exitCode = error.exit;
    // Reads the raw arguments, because parsing may have failed.
    const colour = !this.argv.includes('--no-color') && takesColour(process.env, process.stderr);
    const kind = this.known?.kind ?? this.switchedKind ?? this.kind;
    await showFailure(
      error,
      isReaderGone ? null : await this.failureFormat(),
      this.showing(kind, colour, await this.aim()),
      this.known?.result,
    );
    if (this.argv.includes('--trace'))
      writeErr(`${(error.cause instanceof Error ? error.cause : thrown).stack ?? ''}\n`);
  }

  /** The format from the command line, else from the settings where they can be read. */
  private async failureFormat(): Promise<MachineFormat | null> {
    const asked = askedFormat(this.argv, process.env);
    if (asked || this.given['output']) return asked;
    const format = await this.format().catch(() => null);
    return format === 'json' || format === 'yaml' || format === 'ndjson' ? format : null;
  }

  private showing(kind: Kind, colour: boolean, aim: Aim): Showing {
    return {
      kind,
      meta: this.meta(),
      aim,
      warnings: [...this.warnings],
      fields: (this.given['fields'] as string[] | undefined) ?? [],
      areFieldsChecked: this.areFieldsChecked,
      watched: this.watches,
      colour,
      quiet: Boolean(this.given['quiet']),
      wraps: this.wraps,
    };
  }

  private meta(): Meta {
    return {
      context: this.nodes.contextName,
      at: new Date().toISOString(),
      durationMs: Math.round(performance.now() - this.startedAt),
      nodesAsked: 0,
      nodesAnswered: 0,
      quorum: 0,
      ...this.nodes.counts(),
    };
  }

  private async timeoutMs(): Promise<number | null> {
    if (this.own.ownTimeoutMs !== undefined) return null;
    const flag = this.given['timeout'] as number | undefined;
    if (flag !== undefined) return flag;
    if (this.own.deadline === 'without --lanes' && this.given['lanes'] !== undefined) return null;
    if (!this.own.deadline || this.watches || this.given['follow'] || this.given['search']) return null;
    return (await this.setting('timeout')).value;
  }

  private async answer(result: CommandResult<K> | null): Promise<void> {
    if (result) return this.present(result);
    for (const warning of this.warnings) this.note(`warning: ${printable(warning)}`);
    process.exitCode ??= EXIT.ok;
  }

  /** `--watch` of a command that only reads. `lab up --watch` is different: it opens the live screen. */
  private get watches(): boolean {
    return Boolean(this.given['watch']) && 'interval' in (this.ctor.flags ?? {});
  }

  private async watch(): Promise<void> {
    const screen =
      process.stdout.isTTY && ['table', 'wide'].includes(await this.format()) && process.env['TERM'] !== 'dumb';
    await watchLoop<CommandResult<K> | null>({
      intervalMs: (await this.setting('interval')).value,
      count: (this.given['count'] as number | undefined) ?? Infinity,
      signal: this.signal,
      ask: () => this.deadline.bound(this.perform()),
      close: () => this.close(),
      clear: async () => (screen ? writeOut('\u001b[H\u001b[2J') : undefined),
      show: (result) => this.answer(result),
      showFailure: (error: SeqError) => this.catch(error),
      pause: (ms) => this.deadline.bound(this.pauseWatch(ms)),
    });
  }

  protected pauseWatch(ms: number): Promise<void> {
    return sleep({ clock: systemClock, signal: this.signal }, ms);
  }

  private async close(): Promise<void> {
    while (this.closers.length > 0) {
      const closer = this.closers.pop();
      await Promise.race([
        Promise.resolve()
          .then(closer)
          .catch(() => undefined),
        delay(100, undefined, { ref: false }),
      ]);
    }
  }
}
