import { SeqCommand } from '../../cli/command/base-command.js';
import { READ_FLAGS, positiveFlag } from '../../cli/support/flags/flags.js';
import { orphansResult } from '../../cli/present/stream/orphans.js';
import type { ResultOf } from '../../cli/present/result.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { ok } from '../../core/errors/verdicts.js';
import { readOrphans } from '../../core/read/orphans.js';

export default class StreamOrphans extends SeqCommand<'stream.orphans'> {
  static override summary =
    'List the uncommitted blocks that were replaced on each node, and the old streams that were kept ' +
    'when a node was rebuilt';
  static override description =
    'A node keeps the newest 100 replaced blocks, up to 32 MiB. It also keeps its previous stream for one day ' +
    'after a re-admission. --on shows only some nodes.';
  static override examples = [
    '<%= config.bin %> stream orphans -c lab',
    '<%= config.bin %> stream orphans --on r2 -o json',
  ];
  static override flags = {
    ...READ_FLAGS,
    limit: positiveFlag({ default: 100, description: 'maximum number of entries per node, newest first' }),
  };
  protected readonly kind = 'stream.orphans';

  protected async perform(): Promise<ResultOf<'stream.orphans'>> {
    const { flags } = await this.parse(StreamOrphans);
    const cluster = await this.cluster();
    this.step('reading the orphan blocks of every node');
    const own = await listOrphans(cluster, flags.limit);
    return this.coverOtherLanes(cluster, own, 'no orphan block and no old stream', async (lane) => {
      const { nodes } = (await listOrphans(lane, 1)).data;
      const holders = nodes.filter(({ superseded, setAside }) => superseded || setAside).map(({ id }) => id);
      if (holders.length === 0) return { verdict: ok('no orphan block and no old stream') };
      return { verdict: ok(`orphan blocks or an old stream on ${holders.join(', ')}`), isRoutine: false };
    });
  }
}

async function listOrphans(cluster: Cluster, limit: number): Promise<ResultOf<'stream.orphans'>> {
  const { asked: nodes, nodeTimeoutMs: limitMs, clock } = cluster;
  return orphansResult(await readOrphans({ nodes, limitMs, clock, limit }), clock.wall());
}
