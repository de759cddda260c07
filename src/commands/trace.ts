import { Args } from '@oclif/core';
import { SeqCommand } from '../cli/command/base-command.js';
import { countFlag, heightFlag } from '../cli/support/flags.js';
import { CALLER_FLAGS, HTTP_FLAG } from '../cli/compose/caller.js';
import { requireLane } from '../cli/compose/require-lane.js';
import { askOptions } from '../cli/compose/target.js';
import type { Result } from '../cli/present/result.js';
import { traceResult } from '../cli/present/trace.js';
import { announcedAddresses, checkAddresses } from '../cli/submit/addresses.js';
import { wantedItem } from '../cli/submit/wanted-item.js';
import { laneAddresses } from '../core/nodes/sequencer-client.js';
import { traceItem } from '../core/inspect/report/trace.js';
import { inspectCluster } from '../core/inspect/view/inspect.js';
import { refuseNoAnswer } from '../core/inspect/view/no-answer.js';

/** One sequencer has this long to answer. */
const LIMIT_MS = 3000;

export default class Trace extends SeqCommand {
  static override summary = 'Show what happened to one item: when it came, where it went, in which block it is';
  static override description = [
    "Every sequencer looks for the item in its store and among its recent submissions. The item's position in " +
      'the chain is known as long as its key is remembered. The times of arrival and answer are known for the ' +
      'last few thousand items, until that sequencer restarts.',
    'Exit code 0: the item is in the chain. 1: it is not, as far as all sequencers know. 3: unknown.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> trace -c lab order-17',
    '<%= config.bin %> trace --height 1042 --index 3',
    '<%= config.bin %> trace --http http://10.0.0.5:7070 --http-token-file token order-17',
  ];
  static override args = {
    key: Args.string({ required: false, ignoreStdin: true, description: 'the key of the item' }),
  };
  static override flags = {
    height: heightFlag({ description: 'instead of the key: the block that holds the item' }),
    index: countFlag({ dependsOn: ['height'], description: 'which item of the block, from 0 (0)' }),
    ...HTTP_FLAG,
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'trace';

  protected async perform(): Promise<Result> {
    const { flags, args } = await this.parse(Trace);
    const wanted = wantedItem(args.key, flags.height, flags.index);
    checkAddresses(flags.http);
    const access = await this.callerAccess();
    const cluster = flags.http === undefined ? await this.cluster() : undefined;
    if (cluster) await requireLane(cluster, () => this.surroundings(''));
    this.step('asking the nodes for the addresses of the sequencers');
    const announced =
      cluster && (await announcedAddresses(cluster.nodes, cluster.nodeTimeoutMs, cluster.settings.sequencers));
    if (cluster && announced?.urls.length === 0 && announced.nodesAnswered === 0)
      refuseNoAnswer(await inspectCluster(askOptions(cluster)));
    this.step('asking every sequencer about the item');
    const lane = cluster?.settings.lane ?? flags.lane;
    const trace = await traceItem({
      urls: await laneAddresses(announced?.urls ?? flags.http ?? [], { ...access, lane }, LIMIT_MS),
      access,
      wanted,
      lane: lane ?? null,
      limitMs: LIMIT_MS,
      wall: Date.now,
      signal: this.signal,
    });
    return {
      ...traceResult(trace, wanted),
      ...(announced && cluster
        ? { meta: { nodesAsked: cluster.nodes.length, nodesAnswered: announced.nodesAnswered } }
        : {}),
    };
  }
}
