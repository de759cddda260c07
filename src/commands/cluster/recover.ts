import { Flags } from '@oclif/core';
import { SeqCommand } from '../../cli/command/base-command.js';
import { commandLine, unconfirmed } from '../../cli/support/confirm.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags.js';
import { operatorOf } from '../../cli/support/operator.js';
import { notNeededResult, recoverResult } from '../../cli/present/cluster/recover.js';
import type { Result } from '../../cli/present/result.js';
import { probeForRecovery, recoverAsPlanned, rejoin, type Confirming } from '../../cli/compose/recovery.js';
import { recoverLanes, type LanesRecovery } from '../../cli/compose/all-lanes/recover.js';
import { chosen } from '../../cli/compose/open-cluster.js';
import { everyLaneResult } from '../../cli/present/cluster/every-lane.js';
import { askOptions, startAgain, targetFlags } from '../../cli/compose/target.js';
import { inspectCluster } from '../../core/view/inspect.js';

export default class ClusterRecover extends SeqCommand {
  static override summary = 'Give the cluster a new generation when fewer than a quorum of nodes are admitted';
  static override description = [
    'After a power cut, or when too many nodes were restarted at once. Gathers what every node and ' +
      "every reachable sequencer's store holds, shows the longest provable chain and what may be lost, " +
      "and asks for the plan's digest.",
    'Where everything shown explains itself one confirmation is enough; otherwise ' +
      '--accept-possible-loss is needed as well. Broken off anywhere, the same command goes on. ' +
      'Sequencers that run have to be started again.',
    'An empty server or a copy at another address than the agreed one needs --old-server-is-gone: old servers that ' +
      'are only cut off would go on with the chain. --lanes recovers many lanes under one digest, and gives the ' +
      'nodes the list of lanes back.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cluster recover -c prod --dry-run',
    '<%= config.bin %> cluster recover -c prod --peer http://10.0.0.4:7070 --confirm 1a2b3c4d',
    "<%= config.bin %> cluster recover -c prod --lanes '*' --dry-run",
  ];
  static override deadline = false;
  static override flags = {
    ...ACT_FLAGS,
    ...EVERY_LANE_FLAGS,
    'old-server-is-gone': Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpGroup: 'CHANGE',
      helpValue: 'ID[,ID]',
      description: 'no other server runs for this node than the listed one, and none will',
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
      description: "a sequencer's store on this machine, also of one that does not run (repeat)",
    }),
    'accept-possible-loss': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'go on although the evidence does not rule out that an acknowledged block is lost',
    }),
  };
  protected kind = 'cluster.recover';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(ClusterRecover);
    if (flags.lanes !== undefined) this.kind = 'lanes.change';
    await this.surroundings();
    const found = await this.cluster(flags.lanes === undefined ? {} : { lane: '' });
    const gone = (flags['old-server-is-gone'] ?? []).flatMap((ids) => ids.split(','));
    const target = targetFlags(found.settings, found.nodes);
    const command = commandLine(this.id ?? '', this.argv);
    const request: Omit<LanesRecovery, 'pattern'> = {
      found,
      dryRun: Boolean(flags['dry-run']),
      oldGone: chosen(found.nodes, gone).map(({ id }) => id),
      peers: [...new Set([...(flags.peer ?? []), ...found.settings.sequencers])],
      stores: (flags.store ?? []).map((dir) => ({ id: dir, dir })),
      command,
      signal: this.signal,
      insteadOf: (why) =>
        (why === 'NO_QUORUM' || why === 'NODE_MOVED' ? [] : [`${command} --store DIR`]).concat(
          `seq ${why === 'NOT_INITIALISED' ? 'cluster init' : 'status'} ${target}`.trim(),
        ),
      onClose: (close) => this.onClose(close),
      step: (doing) => this.step(doing),
      changed: (nodes) => this.changing('some', nodes),
    };
    const confirming: Confirming = {
      yes: false,
      confirm: flags.confirm,
      acceptLoss: Boolean(flags['accept-possible-loss']),
      reason: flags.reason ?? '',
      mayAsk: this.mayAsk,
      command,
      signal: this.signal,
      say: (text) => this.note(text),
      operator: operatorOf(this.id ?? '', this.argv),
      changing: () => this.changing(),
    };
    const status = `seq status ${target}`.trim();
    if (flags.lanes === undefined) return this.oneLane(request, confirming, status);
    return this.manyLanes(
      { ...request, pattern: flags.lanes, leavesLanes: Boolean(flags['leave-lanes']) },
      confirming,
      status,
    );
  }

  private async manyLanes(request: LanesRecovery, confirming: Confirming, status: string): Promise<Result> {
    const { digest, ...done } = await recoverLanes(request, confirming);
    const planned = done.lanes.filter(({ state }) => state === 'planned');
    const loss =
      planned.some(({ doubts }) => doubts?.length) && !confirming.acceptLoss ? ' --accept-possible-loss' : '';
    const next =
      planned.length > 0 ? [`${unconfirmed(request.command)}${loss} --confirm ${digest.slice(0, 8)}`] : [status];
    if (done.lanes.some(({ state }) => state === 'changed'))
      next.unshift('start the sequencers of single lanes again; a process with --lanes goes on by itself');
    return everyLaneResult(done, { change: 'recover', digest, dryRun: request.dryRun, next });
  }

  private async oneLane(
    request: Omit<LanesRecovery, 'pattern'>,
    confirming: Confirming,
    status: string,
  ): Promise<Result> {
    const { found, command, dryRun } = request;
    const probed = await probeForRecovery(request);
    const { decision } = probed;
    const seen = (cluster: string) => inspectCluster({ ...askOptions(found), expectedCluster: cluster });
    if (decision.outcome === 'not-needed') {
      const view = await seen(decision.cluster);
      if (dryRun || decision.rejoin.length === 0) return notNeededResult(decision, [], view, status);
      this.changing();
      return notNeededResult(decision, await rejoin(probed), view, status);
    }
    const { plan } = decision;
    const loss = plan.doubts.length > 0 && !confirming.acceptLoss ? ' --accept-possible-loss' : '';
    if (dryRun) {
      const confirm = `${command}${loss} --confirm ${plan.digest.slice(0, 8)}`;
      // Nodes that may come back come first: a recovery without them may lose what only they hold.
      const first = plan.nodes.some(({ action }) => action === 'left-out')
        ? (await seen(found.identity.cluster)).next
        : [];
      return recoverResult(plan, 'planned', [...first.filter((line) => !line.includes('cluster recover')), confirm]);
    }
    const warning = await recoverAsPlanned(plan, probed, confirming);
    return recoverResult(plan, 'recovered', [startAgain(found.settings), status], warning === '' ? [] : [warning]);
  }
}
