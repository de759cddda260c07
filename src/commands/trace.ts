import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../cli/command/base-command.js';
import { countFlag, heightFlag } from '../cli/support/flags/flags.js';
import { CALLER_FLAGS, HTTP_FLAG } from '../cli/compose/caller.js';
import { requireLane } from '../cli/compose/require-lane.js';
import { askOptions } from '../cli/compose/target.js';
import type { ResultOf } from '../cli/present/result.js';
import { traceResult } from '../cli/present/trace.js';
import { announcedAddresses } from '../cli/submit/addresses.js';
import { sequencerUrl } from '../cli/support/flags/sequencer-url.js';
import { addCallerFlagsToTraceSteps, readChainStep } from '../cli/submit/http-steps.js';
import { wantedItem } from '../cli/submit/wanted-item.js';
import { laneAddresses } from '../core/sequencer-api/sequencer-client.js';
import { traceItem } from '../core/inspect/trace/trace.js';
import { inspectCluster } from '../core/inspect/view/inspect.js';
import { refuseNoAnswer } from '../core/inspect/view/nodes/no-answer.js';

/** One sequencer has this long to answer. */
const LIMIT_MS = 3000;

export default class Trace extends SeqCommand<'trace'> {
  static override summary = 'Trace one item from submission to commit';
  static override description = [
    'Asks every sequencer when it received, forwarded and committed the item, and which block holds it. The ' +
      "item's position is available while its key is within the de-duplication window. Each sequencer keeps the " +
      'timestamps of its last 16,384 items and 4,096 blocks (128 per lane in a fleet), until it restarts.',
    'If several items have the key, the newest is shown. A sequencer that no longer sends heartbeats is asked only ' +
      'if --http names it.',
    'An older key is found only with --search, which reads the blocks that the sequencers still have, the newest ' +
      'first. A search has no --timeout unless you give one.',
    'Exits with 0 if the item is in the chain, 1 if every sequencer responded and none found it, and 3 if that is ' +
      'unknown.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> trace -c lab order-17',
    '<%= config.bin %> trace order-17 --search',
    '<%= config.bin %> trace --height 1042 --index 3',
    '<%= config.bin %> trace --http http://10.0.0.5:7070 --http-token-file token order-17',
  ];
  static override args = {
    key: Args.string({ required: false, ignoreStdin: true, description: 'idempotency key of the item' }),
  };
  static override flags = {
    height: heightFlag({ description: 'find the item by the height of its block instead of by key' }),
    index: countFlag({ dependsOn: ['height'], description: 'position of the item in that block, counted from 0 (0)' }),
    search: Flags.boolean({
      exclusive: ['height'],
      description: 'also search the blocks that are older than the de-duplication window',
    }),
    ...HTTP_FLAG,
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'trace';

  protected async perform(): Promise<ResultOf<'trace'>> {
    const { flags, args } = await this.parse(Trace);
    const wanted = wantedItem(args.key, flags.height, flags.index);
    const access = await this.callerAccess();
    flags.http &&= flags.http.map((address) => sequencerUrl(address, access));
    const cluster = flags.http === undefined ? await this.cluster() : undefined;
    if (cluster) await requireLane(cluster, () => this.surroundings(''));
    this.step('looking up the addresses of the sequencers');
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
      search: flags.search,
      searchProgress: this.longReading('searched', 'blocks').at,
      lane: lane ?? null,
      limitMs: LIMIT_MS,
      wall: Date.now,
      signal: this.signal,
    });
    const { item } = trace;
    const http = trace.sources.map(({ url }) => url);
    const result = traceResult(trace, wanted);
    return {
      ...result,
      next:
        item && !cluster
          ? [readChainStep(item.height, item.height, { ...flags, http })]
          : addCallerFlagsToTraceSteps(result.next ?? [], flags),
      ...(announced && cluster
        ? { meta: { nodesAsked: cluster.nodes.length, nodesAnswered: announced.nodesAnswered } }
        : {}),
    };
  }
}
