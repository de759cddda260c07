import { Flags } from '@oclif/core';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { CALLER_FLAGS } from '../../cli/compose/caller.js';
import { chosen } from '../../cli/cluster/settings.js';
import { confirmRecovery, recoveryOf, syncEveryWrite } from '../../cli/compose/recovery.js';
import { askOptions, startAgain } from '../../cli/compose/target.js';
import { everyLaneResult } from '../../cli/present/cluster/every-lane.js';
import { recoveryResult, unreadLines } from '../../cli/present/cluster/recover.js';
import type { Result } from '../../cli/present/result.js';
import { usageError } from '../../cli/support/failure.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags.js';
import { unconfirmed } from '../../core/base/given-step.js';
import { advice, isSeq, seq, type NextStep } from '../../core/base/steps.js';
import { amended, SeqError } from '../../core/base/errors.js';
import { requireFinished } from '../../core/change/members/every-lane.js';
import { MAX_FENCE_BASE } from '../../core/protocol/fence.js';
import { lanePattern, requireFit } from '../../core/fleet/pattern.js';
import { applyRecovery, planRecovery, type RecoveryRequest } from '../../core/change/recovery/recovery.js';
import { idleStoresHere } from '../../core/change/recovery/known-stores.js';
import {
  insteadOfRecovery,
  oneByOne,
  stepsForFormerMembers,
  stepsToApply,
  unreadIn,
} from '../../core/change/recovery/next-steps.js';
import { inspectCluster } from '../../core/inspect/view/inspect.js';

export default class ClusterRecover extends ChangeCommand {
  static override summary = 'Give the cluster a new generation when fewer than a quorum of nodes are admitted';
  static override description = [
    'Use it after a power cut, or when too many nodes were restarted at once. Gathers what every node and ' +
      "every reachable sequencer's store holds, shows the best provable chain and what may be lost, and asks " +
      "for the plan's digest.",
    'If the evidence rules out the loss of an acknowledged block, one confirmation is enough; otherwise ' +
      '--accept-possible-loss is needed as well. If it is interrupted, run the same command again to continue. ' +
      'Sequencers that run have to be started again.',
    'An empty server or a copy at another address than the agreed one needs --old-server-is-gone: old servers ' +
      'that are only cut off would continue the chain.',
    'It covers every lane that the nodes, a given store or a running process knows, under one digest, and ' +
      'restores the list of lanes on the nodes. --lane and --lanes select fewer lanes.',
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
    'old-server-is-gone': Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpGroup: 'CHANGE',
      helpValue: 'ID[,ID]',
      description: 'confirm that no server but the listed one runs for this node, now or later',
    }),
    peer: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'URL',
      description: 'a sequencer whose store is asked too, besides those in presence records (repeat)',
    }),
    store: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'DIR',
      description: "a sequencer's store on this machine, even if the sequencer is stopped (repeat)",
    }),
    'fence-above': Flags.string({
      helpGroup: 'CHANGE',
      helpValue: 'N',
      description: 'every fence after the recovery is above N; for fences that are ahead of the clocks (docs/LOCKS.md)',
    }),
    'accept-possible-loss': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'continue although the evidence does not rule out that an acknowledged block is lost',
    }),
  };
  protected kind = 'cluster.recover';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(ClusterRecover);
    const fenceAbove = fenceFlag(flags['fence-above']);
    await this.surroundings();
    const found = await this.lanesCluster(flags);
    const gone = (flags['old-server-is-gone'] ?? []).flatMap((ids) => ids.split(','));
    const command = unconfirmed(this.asGiven);
    const stores = (flags.store ?? []).map((dir) => ({ id: dir, dir }));
    const leavesLanes = Boolean(flags['leave-lanes']);
    const options = this.changeOptions(flags, found);
    const request: RecoveryRequest = {
      ...options,
      ...(await recoveryOf(found, stores, { host: options.operator.host, onClose: (close) => this.onClose(close) })),
      wanted: flags.lanes === undefined ? () => !leavesLanes : lanePattern(flags.lanes),
      leavesLanes,
      isFleet: flags.lanes !== undefined,
      fenceAbove,
      oldGone: chosen(found.nodes, gone).map(({ id }) => id),
      peers: [...new Set([...(flags.peer ?? []), ...found.settings.sequencers])],
      http: await this.callerAccess(),
      command,
      insteadOf: (why, lane) => insteadOfRecovery(why, lane, command),
    };
    const plan = await planRecovery(request);
    if (flags.lanes !== undefined) requireFit(plan.knownLanes.names, flags.lanes);
    else if (plan.lanes.at(-1)!.state === 'refused') requireFinished(oneByOne(plan.lanes, request), command);
    if (fenceAbove !== undefined && plan.recovers.length === 0) plan.warnings.push(FENCE_UNCHANGED);
    const dryRun = Boolean(flags['dry-run']);
    const acceptLoss = Boolean(flags['accept-possible-loss']);
    const areNodesDurable = unreadIn(plan).length > 0 && plan.doubts.length === 0 && (await syncEveryWrite(found));
    const toApply = (): NextStep[] => {
      const { roster, readHere } = request;
      const idleHere = idleStoresHere(roster?.others ?? [], readHere!);
      const namesStores = stores.length > 0;
      return stepsToApply(plan, { command, acceptsLoss: acceptLoss, namesStores, idleHere, roster, areNodesDurable });
    };
    if (!dryRun)
      await confirmRecovery(plan, { ...this.asking(flags), yes: false, acceptLoss }).catch((error: unknown) => {
        // The bare confirmation may give up a store that can be had.
        throw isUnconfirmed(error) ? amended(error, { next: toApply() }) : error;
      });
    const restart = plan.lanes.length === 1 ? startAgain(found.settings) : START_STOPPED;
    const done = dryRun ? plan : await applyRecovery(plan, request).catch((error: unknown) => inPart(error, restart));
    const { result: home } = done.lanes.at(-1)!;
    const cluster = home?.outcome === 'not-needed' ? home.cluster : found.identity.cluster;
    const asksNodes =
      home?.outcome === 'not-needed' || (dryRun && home?.plan.nodes.some(({ action }) => action === 'left-out'));
    const view = asksNodes ? await inspectCluster({ ...askOptions(found), expectedCluster: cluster }) : null;
    // Nodes that may come back come first: a recovery without them may lose what only they hold.
    const first = home?.outcome === 'plan' ? (view?.next ?? []).filter((step) => !isSeq(step, 'cluster recover')) : [];
    const former = home?.outcome === 'plan' ? stepsForFormerMembers(found.nodes, home.plan.nodes) : [];
    const next = dryRun
      ? [...first, ...toApply()]
      : done.recovers.length > 0
        ? [...former, restart, seq('status')]
        : [];
    if (flags.lanes === undefined) return recoveryResult(done, { dryRun, view, next });
    // This document has no steps.
    if (dryRun && !areNodesDurable) done.warnings.push(...unreadLines(plan));
    return everyLaneResult(done, {
      change: 'recover',
      digest: done.digest,
      dryRun,
      next: next.length > 0 ? next : [seq('status')],
    });
  }
}

/** The sequencers of the lanes that were recovered have ended, whatever becomes of the other lanes. */
function inPart(error: unknown, restart: NextStep): never {
  if (!(error instanceof SeqError) || error.code !== 'PARTIAL') throw error;
  throw amended(error, { next: [restart, ...error.steps] });
}

function isUnconfirmed(error: unknown): error is SeqError {
  return error instanceof SeqError && (error.code === 'CONFIRMATION_NEEDED' || error.code === 'DECLINED');
}

const FENCE_UNCHANGED = 'no lane needs a recovery, so --fence-above changes no fence';

function fenceFlag(text: string | undefined): bigint | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,19}$/.test(text) && BigInt(text) <= MAX_FENCE_BASE) return BigInt(text);
  throw usageError(`--fence-above needs a whole number from 0 to ${MAX_FENCE_BASE}`, [
    advice('give the highest fence that your databases have seen'),
  ]);
}

const START_STOPPED = advice(
  'start the sequencers that do not run now; a running process with --lanes goes on by itself',
);
