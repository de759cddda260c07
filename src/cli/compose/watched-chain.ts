// The blocks of a lane, as `seq watch` reads them on request: from the nodes, the running sequencers and the backup.
import type { CompareOptions } from '../../core/compare/compare-height.js';
import type { HeightComparison } from '../../core/compare/types.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { inspectCluster } from '../../core/inspect/view/inspect.js';
import { refuseNoAnswer } from '../../core/inspect/view/nodes/no-answer.js';
import type { Height } from '../../core/protocol/types.js';
import type { CallerAccess } from './caller.js';
import type { Cluster } from './open-cluster.js';
import { askOptions } from './target.js';

interface ChainAccess {
  /** The cluster as it was opened last. */
  current: () => Cluster;
  callerAccess: () => Promise<CallerAccess>;
  /** The setting `backup`. */
  backup: () => Promise<string>;
  isBundle: boolean;
}

type KeyLookup = { height: Height; index: number } | { notFound: string };

const SEQUENCER_TIMEOUT_MS = 3000;
const SEARCH_TIMEOUT_MS = 10_000;

export class WatchedChain {
  constructor(private readonly access: ChainAccess) {}

  async compare(height: Height, signal: AbortSignal): Promise<HeightComparison> {
    const { compareHeight } = await import('../../core/compare/compare-height.js');
    await using opened = new AsyncDisposableStack();
    return await compareHeight(this.readOptions(opened, signal), height);
  }

  /** A leader has an index of the keys. Without one, as during many repairs, the blocks are read. */
  async findKey(key: string, signal: AbortSignal): Promise<KeyLookup> {
    const view = await inspectCluster(askOptions(this.access.current()));
    refuseNoAnswer(view);
    return (await this.traceKey(key, view, signal)) ?? this.searchBlocks(key, view, signal);
  }

  /** Undefined if no leader has responded. */
  private async traceKey(key: string, view: ClusterView, signal: AbortSignal): Promise<KeyLookup | undefined> {
    if (this.access.isBundle || view.leader === null) return undefined;
    const [{ traceItem }, { laneAddresses }, { traceResult }] = await Promise.all([
      import('../../core/inspect/trace/trace.js'),
      import('../../core/sequencer-api/sequencer-client.js'),
      import('../present/trace.js'),
    ]);
    const { lane } = this.access.current().settings;
    const access = await this.access.callerAccess();
    const announced = view.sequencers.flatMap(({ url, alive }) => (alive && url !== '' ? url : []));
    const urls = await laneAddresses(announced, { ...access, lane }, SEQUENCER_TIMEOUT_MS);
    const asking = { urls, access, lane, signal, limitMs: SEQUENCER_TIMEOUT_MS, wall: Date.now };
    const trace = await traceItem({ ...asking, wanted: { key }, search: true });
    return trace.item ?? (trace.leads ? { notFound: traceResult(trace, { key }).verdict!.reason } : undefined);
  }

  private async searchBlocks(key: string, { committed }: ClusterView, signal: AbortSignal): Promise<KeyLookup> {
    if (committed === null) return { notFound: `the key ${key} cannot be searched for without a quorum of nodes` };
    const { searchChain } = await import('../../core/compare/item-fates.js');
    await using opened = new AsyncDisposableStack();
    const options = { ...this.readOptions(opened, signal), timeoutMs: SEARCH_TIMEOUT_MS };
    const { keys, gap } = await searchChain([{ key, digest: '' }], { from: 1, to: committed.height }, options);
    const absent = `the key ${key} is not in the committed chain up to height ${committed.height}`;
    return keys.get(key) ?? { notFound: gap === undefined ? absent : `the key ${key} was not found, but ${gap}` };
  }

  /** A watch runs for days, so each request closes the archives that it has opened. */
  private readOptions(opened: AsyncDisposableStack, signal: AbortSignal): CompareOptions {
    const { current, callerAccess, backup, isBundle } = this.access;
    const cluster = current();
    const archives: CompareOptions['archives'] = async (view) =>
      (await import('./archives.js')).openArchives({
        lane: cluster.identity.lane,
        store: undefined,
        knownBackup: isBundle ? undefined : backup,
        peers: [],
        announced: !isBundle,
        access: callerAccess,
        view,
        signal,
        onClose: (close) => opened.defer(close),
      });
    return { ...askOptions(cluster), signal, archives };
  }
}
