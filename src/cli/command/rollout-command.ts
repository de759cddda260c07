// What `seq rollout sequencers` and `seq rollout nodes` share: plan, confirm, lock, restart, and report what is left.
import * as Flags from '@oclif/core/flags';
import { setCordon } from '../../core/change/cordon/cordon.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { withFlags, withoutFlags } from '../../core/errors/given-step.js';
import { advice, blank, inLane, isSeq, seq, type GivenStep } from '../../core/errors/steps.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { ROLLOUT_KINDS, type RolloutKind } from '../../core/format/node-records/rollout-record.js';
import { HangingServers } from '../../core/inspect/survey/hanging.js';
import { readClusterState, type ClusterState } from '../../core/rollout/cluster-state.js';
import { commandFor } from '../../core/rollout/command-line.js';
import { RolloutJournal } from '../../core/rollout/journal.js';
import { cordonsOf, planRollout, ROLLOUT_CORDON_REASON, type Plan } from '../../core/rollout/plan.js';
import { runRollout, type CordonChange, type RolloutPorts, type RolloutProgress } from '../../core/rollout/rollout.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { namesText } from '../../core/text/names-text.js';
import { printable } from '../../core/text/printable.js';
import type { Cluster } from '../compose/open-cluster.js';
import {
  awaitEarlierCommand,
  isCommandRunning,
  isRolloutRunning,
  RolloutLock,
  startCommand,
} from '../compose/rollout.js';
import { abandonResult, outageTexts, planLines, planResult, rolloutResult } from '../present/cluster/rollout.js';
import type { ResultOf } from '../present/result.js';
import { completes } from '../support/flags/completes.js';
import { ACT_FLAGS } from '../support/flags/flags.js';
import { asList } from '../support/flags/setting-types.js';
import { operatorOf } from '../support/process/operator.js';
import { givenCommand } from '../support/terminal/confirm.js';
import { toSeqError, usageError } from '../support/terminal/failure.js';
import { writeErr } from '../support/terminal/output.js';
import { ChangeCommand, type ChangeFlags } from './change-command.js';

export const ROLLOUT_HELP = [
  'The command after -- runs once for each target, with {id} and {host} replaced. It gets no shell, no input and no ' +
    'terminal, so it must not prompt. Its output goes to stderr. It is never killed, even after Ctrl-C, and ' +
    'the next rollout on this machine waits for it.',
  'The rollout stops at the first failure, or when a wait or the command outlasts --timeout (5m). That includes the ' +
    'wait for a cluster that is worse than at the start. It then exits with 79, and prints the command that ' +
    'continues. seq status lists it until it has finished or is abandoned. It holds the lock seq/rollout, so ' +
    'only one rollout can run at a time.',
];

export function rolloutFlags(kind: RolloutKind) {
  return {
    only: completes(
      [kind],
      Flags.string({ helpValue: 'ID[,ID]', description: `restart only these ${kind}, even if they are stopped` }),
    ),
    'accept-outage': Flags.boolean({ description: 'accept the outages that the plan shows' }),
    abandon: Flags.boolean({
      exclusive: ['only', 'accept-outage'],
      description: 'give up an unfinished rollout and remove its cordon, without a restart',
    }),
    'dry-run': ACT_FLAGS['dry-run'],
    yes: { ...ACT_FLAGS.yes, description: 'confirm without a prompt' },
    reason: ACT_FLAGS.reason,
  };
}

interface RolloutFlags extends ChangeFlags {
  only?: string | undefined;
  on?: unknown;
  quiet?: boolean | undefined;
  'accept-outage': boolean;
  abandon: boolean;
}

interface Session {
  kind: RolloutKind;
  flags: RolloutFlags;
  /** The selected lane, or the default lane. */
  cluster: Cluster;
  /** The lane of the lock. */
  home: Cluster;
  start: ClusterState;
  read: () => Promise<ClusterState>;
  journal: RolloutJournal;
  lock: RolloutLock;
  timeoutMs: number;
  /** Warnings for the plan. */
  cautions: string[];
}

export abstract class RolloutCommand extends ChangeCommand<'rollout'> {
  // For its manifest, oclif stops collecting at a class without static fields, such as ChangeCommand.
  static override baseFlags = ChangeCommand.baseFlags;
  static override ownTimeoutMs = 300_000;
  /** After a signal, it records how far it has come and releases its lock. */
  static override graceMs = 10_000;
  protected readonly kind = 'rollout';
  private words: string[] = [];
  /** The rollout's current step, which the error after a signal names. */
  private doing = '';

  /** The words after `--` are cut off, so that neither the parser nor an audit record sees them. */
  override async init(): Promise<void> {
    if (this.argv.includes('--')) this.words = this.argv.splice(this.argv.indexOf('--')).slice(1);
    await super.init();
  }

  protected override get asGiven(): GivenStep {
    const step = givenCommand(this.id ?? '', this.argv);
    return this.words.length === 0 ? step : { ...step, words: [...step.words, '--', ...this.words] };
  }

  protected async rollOut(kind: RolloutKind, flags: RolloutFlags, args: unknown[]): Promise<ResultOf<'rollout'>> {
    this.checkUsage(kind, flags, args);
    const timeoutMs = (await this.ownTimeout()).value;
    const fleet = await this.fleet('*', { withUnlisted: true, defaultLane: 'always' });
    const read = (): Promise<ClusterState> => readClusterState(fleet.lanes('as shown'));
    this.step('reading the lanes');
    const start = await read();
    // Servers that have only lanes of `cluster init --lane` have no default lane.
    const homeLane = fleet.cluster.identity.cluster === '' ? (start.lanes[0]?.name ?? DEFAULT_LANE) : DEFAULT_LANE;
    if (start.doubt !== null) await fleet.requireCertain({ entries: [], silent: [], doubt: start.doubt });
    const home = homeLane === DEFAULT_LANE ? fleet.cluster : await this.cluster({ lane: homeLane });
    const cluster = await this.cluster();
    const operator = operatorOf(this.id ?? '', this.argv);
    const journal = new RolloutJournal({
      ...(await laneAccess(home)),
      kind,
      lanes: [...new Set([homeLane, cluster.identity.cluster === '' ? homeLane : cluster.identity.lane])],
      operator,
      reason: flags.reason ?? '',
      warn: (text) => this.warning(text),
    });
    await using lock = new RolloutLock({
      operator,
      signal: this.signal,
      waitMs: timeoutMs,
      open: () => this.cluster({ lane: homeLane }),
      note: (text) => this.note(printable(text)),
    });
    const session: Session = { kind, flags, cluster, home, start, read, journal, lock, timeoutMs, cautions: [] };
    await this.outwaitOtherRollout(session);
    await this.outwaitEarlierCommands(session);
    return await (flags.abandon ? this.abandon(session) : this.restartAll(session));
  }

  private checkUsage(kind: RolloutKind, flags: RolloutFlags, args: unknown[]): void {
    const form = { ...seq(`rollout ${kind}`), child: [blank('COMMAND'), blank('[ARGUMENT…]')] };
    if (flags.abandon && args.length + this.words.length > 0)
      throw usageError('--abandon runs no command', [seq(`rollout ${kind}`, { abandon: true })]);
    if (!flags.abandon && (args.length > 0 || !this.words[0]))
      throw usageError('the command that restarts one target must follow --', [form]);
    if (flags.on !== undefined || (flags.only !== undefined && asList(flags.only).length === 0))
      throw usageError(`select ${kind} by their ids with --only`, [{ ...form, flags: { only: blank('ID') } }]);
  }

  /** A plan that is made in the middle of another rollout's step would be wrong. */
  private async outwaitOtherRollout(session: Session): Promise<void> {
    if (!(await isRolloutRunning(session.home))) return;
    if (session.flags['dry-run']) return this.warning('another rollout is running, or was killed a moment ago');
    this.step("waiting for the rollout's lock");
    await session.lock.acquire();
    session.start = await session.read();
  }

  private async outwaitEarlierCommands(session: Session): Promise<void> {
    const { flags, journal, timeoutMs } = session;
    for (const kind of ROLLOUT_KINDS) {
      const command = (await journal.read(kind)).record?.command;
      const isRunning = command && isCommandRunning(command);
      if (command === undefined || isRunning === false) continue;
      const name = printable(`the command of an earlier rollout (pid ${command.pid} on ${command.host})`);
      if (isRunning === null || flags['dry-run'] || flags.abandon) {
        const text = `${name} ${isRunning ? 'is still' : 'may still be'} running; let it end before any restart`;
        session.cautions.push(text);
        continue;
      }
      this.step(`waiting for ${name}`);
      this.note(`waiting: ${name} is still running`);
      await awaitEarlierCommand(command, { signal: this.signal, waitMs: timeoutMs });
      session.start = await session.read();
    }
  }

  private async restartAll(session: Session): Promise<ResultOf<'rollout'>> {
    const { kind, flags, cluster, start, journal, lock } = session;
    const only = flags.only === undefined ? undefined : asList(flags.only);
    const unfinished = (await journal.read()).record?.left ?? [];
    const plan = planRollout(start, { kind, lane: cluster.identity.lane, only, unfinished });
    plan.warnings.push(...session.cautions);
    if (flags['dry-run']) return planResult(plan, this.words, this.asGiven);
    for (const line of planLines(plan, this.words)) this.note(line);
    const [outage] = outageTexts(plan);
    const what = `restart ${namesText(plan.targets.map(({ id }) => id))}`;
    const against = outage && { rule: outage, flag: 'accept-outage', given: flags['accept-outage'] };
    await this.confirmed({ level: 'disruptive', what, effect: [], ...(against && { against }) }, flags);
    this.step("waiting for the rollout's lock");
    await lock.acquire();
    const notNow = unfinished.filter((id) => plan.knownIds.includes(id) && !plan.targets.some((one) => one.id === id));
    const progress = await runRollout(plan, start, this.portsOf(plan, notNow, session));
    if (notNow.length > 0) progress.warnings.push(`an earlier rollout still has ${namesText(notNow)} left`);
    const result = rolloutResult(plan, progress);
    if (progress.failure === undefined) return result;
    await this.presentBeforeFailure(result);
    throw this.stopError(progress, session);
  }

  /** `notNow`: the targets that an earlier rollout has left, and that this one does not cover. */
  private portsOf(plan: Plan, notNow: readonly string[], session: Session): RolloutPorts {
    const { flags, cluster, journal, lock, read, timeoutMs } = session;
    const { clock } = cluster;
    const { by } = operatorOf(this.id ?? '', this.argv);
    const author = { by, reason: flags.reason ?? '', sinceMs: Math.floor(clock.wall()) };
    // Without a spare node, each restart costs the lock its quorum too.
    const losesLock = plan.kind === 'nodes' && outageTexts(plan).length > 0;
    return {
      clock,
      signal: this.signal,
      timeoutMs,
      read,
      requireLock: () => (losesLock ? lock.renew() : lock.require()),
      setCordon: (change) => this.changeCordon(change, session),
      startCommand: (target) => startCommand(commandFor(this.words, target), flags.quiet ? () => undefined : writeErr),
      record: async (own, command) => {
        const left = [...own, ...notNow];
        this.changing('some');
        await journal.write(left.length > 0 ? { ...author, left, command } : undefined);
      },
      audit: (outcome) => journal.audit(outcome),
      step: (doing) => this.step((this.doing = doing)),
      progress: (line) => this.note(printable(line)),
    };
  }

  private async changeCordon(change: CordonChange, { flags, cluster, timeoutMs }: Session): Promise<void> {
    this.doing = `${change.undo ? 'uncordoning' : 'cordoning'} ${change.id}`;
    await setCordon({
      ...this.changeOptions(flags, cluster),
      ...(await laneAccess(cluster)),
      ...change,
      timeoutMs,
      command: this.asGiven,
      lane: cluster.identity.lane,
      skipHung: new HangingServers(cluster.clock).guard,
      confirm: async () => undefined,
    });
  }

  private stopError({ failure, left, hasBegun }: RolloutProgress, { kind, cluster }: Session): SeqError {
    const command = `rollout ${kind}`;
    const changed = hasBegun ? 'some' : 'nothing';
    const error = toSeqError(failure, { step: this.doing, changed, changedNodes: [], command });
    const again = withFlags(withoutFlags(this.asGiven, ['only']), { only: left.join() });
    const giveUp = advice('to give the rollout up instead', seq(command, { abandon: true }));
    const looks = error.steps.filter((step) => isSeq(step, 'status'));
    const isSignal = error.code === 'INTERRUPTED';
    return new SeqError({
      ...(isSignal || error.exit === EXIT.bug
        ? { code: error.code, exit: error.exit }
        : { code: 'ROLLOUT_STOPPED', exit: hasBegun ? EXIT.partial : EXIT.tryAgain }),
      message: isSignal || left.length === 0 ? error.message : `the rollout stopped at ${left[0]}: ${error.message}`,
      why: error.why,
      changed,
      next: [...looks, ...(left.length > 0 ? [again] : []), ...inLane(cluster.identity.lane, hasBegun ? [giveUp] : [])],
      cause: error.cause,
    });
  }

  private async abandon(session: Session): Promise<ResultOf<'rollout'>> {
    const { kind, flags, start, journal, lock } = session;
    const { record } = await journal.read();
    for (const text of session.cautions) this.warning(text);
    const cordoned = kind === 'nodes' ? [] : start.lanes.flatMap(({ cordons }) => cordons.map(({ id }) => id));
    const uncordoned = [...new Set(cordoned)].filter((id) => cordonsOf(id, start).join() === 'rollout');
    const dryRun = Boolean(flags['dry-run']);
    const result = abandonResult(kind, { left: record?.left ?? [], uncordoned, dryRun });
    if (dryRun || (record === undefined && uncordoned.length === 0)) return result;
    await lock.acquire();
    this.changing('some');
    for (const id of uncordoned)
      await this.changeCordon({ id, undo: true, reason: ROLLOUT_CORDON_REASON, exemptLanes: [] }, session);
    await journal.write(undefined);
    await journal.audit('abandoned');
    return result;
  }
}
