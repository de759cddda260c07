import * as Flags from '@oclif/core/flags';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { CALLER_FLAGS } from '../../cli/compose/caller.js';
import { chosen } from '../../cli/cluster/settings.js';
import { confirmRecovery, recoveryOf } from '../../cli/compose/recovery.js';
import { askOptions, startAgain } from '../../cli/compose/target.js';
import { lanesRecoveryResult, recoveryResult } from '../../cli/present/cluster/recover.js';
import { KindedResult, type ResultOf } from '../../cli/present/result.js';
import { completes } from '../../cli/support/flags/completes.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags/flags.js';
import { unconfirmed } from '../../core/errors/given-step.js';
import { advice, isSeq, manual, seq, type NextStep } from '../../core/errors/steps.js';
import { amended, SeqError } from '../../core/errors/errors.js';
import { requireFinished } from '../../core/change/every-lane.js';
import { MAX_FENCE_BASE } from '../../core/protocol/fence.js';
import { selectionPattern, requireFit } from '../../core/fleet/run-pattern.js';
import { applyRecovery, planRecovery, type RecoveryRequest } from '../../core/change/recovery/recovery.js';
import { idleStoresHere } from '../../core/change/recovery/known-stores.js';
import {
  insteadOfRecovery,
  stepsForFormerMembers,
  stepsToApply,
  withoutDefaultLane,
  withoutSequencerStarts,
} from '../../core/change/recovery/next-steps.js';
import { stepsAfterAbandoning, stepsOutOfGaps, type LaneGap } from '../../core/change/recovery/lane-gaps.js';
import { isLaneName } from '../../core/text/lane-name.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { inspectCluster } from '../../core/inspect/view/inspect.js';
import { findUnusedCluster } from '../../cli/compose/unused-cluster.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { parsePeerFlag } from '../../cli/support/flags/address-flags.js';

export default class ClusterRecover extends ChangeCommand<'cluster.recover'> {
  static override summary = 'Restore the cluster after a quorum of nodes has restarted or lost its data';
  static override description = [
    'Reads every node and every reachable store, and plans to rebuild the nodes from the most ' +
      'complete chain, under a new cluster id (the next generation). The plan covers every known lane; ' +
      '--lane and --lanes select fewer. Confirm the plan by passing its digest (hash) to --confirm.',
    'Every plan begins with its risk of data loss. "none" means that the plan keeps every ' +
      'acknowledged item. "possible" means that a known store was not read and may hold newer items. ' +
      '"unknown" means that the command cannot tell which stores exist, so check that the store of ' +
      'each of your sequencers was read. The plan says when it needs --accept-possible-loss, and -o ' +
      'wide shows the reasons.',
    'A lane has a gap if the nodes have trimmed blocks that no remaining store has. The plan then lists the ways to ' +
      'supply them. As a last resort, --abandon-gap continues the lane from its highest store, and loses every later ' +
      'item. It first exports the blocks above the gap to a bundle in the current directory.',
    "If a node's address now leads to an empty server or to a copy of the old server, the command " +
      'may ask for --old-server-is-gone. Stop the old server permanently first, because a sequencer ' +
      'could otherwise continue the old chain on it.',
    'Running sequencers without --lanes exit with code 76, and must be started again. If the command is ' +
      'interrupted, run it again. See docs/RECOVERY.md.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cluster recover -c prod --dry-run',
    '<%= config.bin %> cluster recover -c prod --peer http://10.0.0.4:7070 --confirm 1a2b3c4d',
    '<%= config.bin %> cluster recover -c prod --store /var/lib/seq --dry-run',
  ];
  static override deadline = false;
  static override flags = {
    ...ACT_FLAGS,
    ...EVERY_LANE_FLAGS,
    ...CALLER_FLAGS,
    'old-server-is-gone': completes(
      ['nodes'],
      Flags.string({
        multiple: true,
        multipleNonGreedy: true,
        helpGroup: 'CHANGE',
        helpValue: 'ID[,ID]',
        description: 'confirm that the previous server of this node is permanently stopped',
      }),
    ),
    peer: Flags.string({
      parse: parsePeerFlag,
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'URL',
      description: 'also read the store of the sequencer at this address (repeatable)',
    }),
    store: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'DIR',
      description: 'read this store directory; its sequencer may be stopped (repeatable)',
    }),
    'fence-above': Flags.string({
      helpGroup: 'CHANGE',
      helpValue: 'N',
      description: 'make every fencing token after the recovery greater than N (docs/LOCKS.md)',
    }),
    'accept-possible-loss': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'continue although acknowledged items may be lost',
    }),
    'abandon-gap': completes(
      ['lanes'],
      Flags.string({
        multiple: true,
        multipleNonGreedy: true,
        helpGroup: 'CHANGE',
        helpValue: 'LANE[,LANE]',
        description: 'give up the missing blocks of this lane and all later ones (the default lane is "default")',
      }),
    ),
  };
  protected readonly kind = 'cluster.recover';
  protected override acceptsLowerLevel = true;

  protected async perform(): Promise<ResultOf<'cluster.recover'> | KindedResult> {
    const { flags } = await this.parse(ClusterRecover);
    const fenceAbove = fenceFlag(flags['fence-above']);
    const abandonedLanes = lanesFlag(flags['abandon-gap'] ?? []);
    const unused = await findUnusedCluster(await this.surroundings(), {
      machine: this.machine,
      lane: flags.lanes === undefined ? undefined : DEFAULT_LANE,
      onClose: (close) => this.onClose(close),
    });
    if (unused) this.machine = unused.machine;
    const found = await this.lanesCluster(flags);
    const gone = (flags['old-server-is-gone'] ?? []).flatMap((ids) => ids.split(','));
    // Only the confirmation of a plan that needs the flag repeats it. Every other step can then be `next`.
    const typed = unconfirmed(this.asGiven);
    const command = { ...typed, words: typed.words.filter((word) => word !== '--accept-possible-loss') };
    const stores = (flags.store ?? []).map((dir) => ({ id: dir, dir }));
    const leavesLanes = Boolean(flags['leave-lanes']) || (await this.selectsDefaultLane(found));
    const options = this.changeOptions(flags, found);
    const request: RecoveryRequest = {
      ...options,
      ...(await recoveryOf(found, stores, {
        host: options.operator.host,
        warn: (text) => this.warning(text),
        onClose: (close) => this.onClose(close),
      })),
      wanted: flags.lanes === undefined ? () => !leavesLanes : selectionPattern(flags.lanes),
      leavesLanes,
      isFleet: flags.lanes !== undefined,
      fenceAbove,
      oldGone: chosen(found.nodes, gone).map(({ id }) => id),
      peers: [...new Set([...(flags.peer ?? []), ...found.settings.sequencers])],
      http: await this.callerAccess(),
      command,
      beginPhase: (what, unit) => this.longReading(what, unit).at,
      insteadOf: (why, lane) => insteadOfRecovery(why, lane, command),
      abandon: { lanes: abandonedLanes, exportBlocks: (gap) => this.exportBlocks(gap, found, request.access) },
    };
    const plan = await planRecovery(request);
    if (flags.lanes !== undefined) requireFit(plan.knownLanes.names, flags.lanes);
    else if (plan.lanes.at(-1)!.state === 'refused') requireFinished(withoutDefaultLane(plan.lanes, request), command);
    if (fenceAbove !== undefined && plan.recovers.length === 0) plan.warnings.push(FENCE_UNCHANGED);
    if (unused) plan.warnings.unshift(unused.cluster.warning);
    const dryRun = Boolean(flags['dry-run']);
    const acceptLoss = Boolean(flags['accept-possible-loss']);
    const { gaps = [] } = plan.dataLoss;
    const idleHere = (): string[] => idleStoresHere(request.roster?.others ?? [], request.readHere!);
    const outOf = (some: LaneGap[]): NextStep[] => (some.length === 0 ? [] : stepsOutOfGaps(some, command, idleHere()));
    const toApply = (): NextStep[] => {
      const steps = [...outOf(gaps), ...stepsToApply(plan, command, idleHere())];
      return unused ? withoutSequencerStarts(steps) : steps;
    };
    if (!dryRun)
      await confirmRecovery(plan, { ...this.asking(flags), yes: false, acceptLoss }).catch((error: unknown) => {
        // The steps that can lower the risk belong before the confirmation.
        throw isUnconfirmed(error) ? amended(error, { next: toApply() }) : error;
      });
    if (unused && !dryRun && plan.recovers.length > 0) {
      this.changing();
      await unused.cluster.discard(command);
    }
    const restart = plan.lanes.length === 1 ? startAgain(found.settings) : START_STOPPED;
    const done = dryRun ? plan : await applyRecovery(plan, request).catch((error: unknown) => inPart(error, restart));
    const { result: home } = done.lanes.at(-1)!;
    const cluster = home?.outcome === 'not-needed' ? home.cluster : found.identity.cluster;
    const asksNodes =
      home?.outcome === 'not-needed' || (dryRun && home?.plan.nodes.some(({ action }) => action === 'left-out'));
    const view = asksNodes ? await inspectCluster({ ...askOptions(found), expectedCluster: cluster }) : null;
    // Nodes that may come back come first: a recovery without them may lose what only they hold.
    const first =
      home?.outcome === 'plan' && !home.plan.gap
        ? (view?.next ?? []).filter((step) => !isSeq(step, 'cluster recover'))
        : [];
    const former = home?.outcome === 'plan' ? stepsForFormerMembers(found.nodes, home.plan.nodes) : [];
    const afterwards = [
      ...(done.recovers.length > 0 ? [...former, restart, seq('status')] : []),
      ...stepsAfterAbandoning(done.dataLoss.gaps ?? []),
      ...outOf(gaps.filter(({ isAbandoned }) => !isAbandoned)),
    ];
    const next = dryRun ? [...first, ...toApply()] : afterwards;
    const showing = { dryRun, next, isBrief: (await this.format()) === 'table' };
    return flags.lanes === undefined
      ? recoveryResult(done, view, showing)
      : KindedResult.of('lanes.change', lanesRecoveryResult(done, showing));
  }

  private async exportBlocks(gap: LaneGap, home: Cluster, access: RecoveryRequest['access']): Promise<string> {
    const { exportAboveGap } = await import('../../cli/compose/write-bundle.js');
    this.step('exporting the blocks above the gap');
    const path = await exportAboveGap(gap, { home, access, version: this.config.version, signal: this.signal });
    // The recovery may still fail, and its error does not name the file.
    this.note(`exported the blocks above the gap to ${path}`);
    return path;
  }
}

function lanesFlag(lists: readonly string[]): string[] {
  const names = [...new Set(lists.flatMap((list) => list.split(',')))];
  if (names.every(isLaneName)) return names;
  throw usageError('--abandon-gap needs the name of each lane, and takes no pattern', [
    advice('name the lanes with commas between them; the default lane is "default"'),
  ]);
}

/** The sequencers of the lanes that were recovered have ended, whatever becomes of the other lanes. */
function inPart(error: unknown, restart: NextStep): never {
  if (!(error instanceof SeqError) || error.code !== 'PARTIAL') throw error;
  throw amended(error, { next: [restart, ...error.steps] });
}

function isUnconfirmed(error: unknown): error is SeqError {
  return error instanceof SeqError && (error.code === 'CONFIRMATION_NEEDED' || error.code === 'DECLINED');
}

const FENCE_UNCHANGED = 'no lane needs a recovery, so --fence-above changes no fencing token';

function fenceFlag(text: string | undefined): bigint | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,19}$/.test(text) && BigInt(text) <= MAX_FENCE_BASE) return BigInt(text);
  throw usageError(`--fence-above needs an integer from 0 to ${MAX_FENCE_BASE}`, [
    advice('use the highest fence (the fencing token of seq lock) that your databases have seen'),
  ]);
}

const START_STOPPED = manual(
  { type: 'start-sequencers' },
  'start the sequencers that are not running; a sequencer that runs with --lanes needs no restart',
);
