// Guards a sequencer against a mistaken `seq cluster init` (docs/PROTOCOL.md section 8, "Start reports"). In the new
// cluster it holds back the first term. In the former cluster it reports that the nodes were replaced. Keeps I18.
import type { SequencerStatus } from '../../ports/ports.js';
import { findFirstTermBlockers, readViews, type LaneNodes } from '../../nodes/discovery/mistaken-init.js';
import { pause } from '../../base/pause.js';
import { describeStores } from '../../nodes/records/start-reports.js';
import { generationOf } from '../../format/chain/generation.js';
import type { NodeView } from '../../protocol/types.js';
import type { StartReporter } from './start-reporter.js';
import { acceptedViews, askingOf, type OpenCluster } from '../../nodes/discovery/found-cluster.js';

const POLL_MS = 500;

/** Why the cluster must not start its first term. '' if it may, or has committed already. */
export async function whyNoFirstTerm(at: LaneNodes, cluster: string, views: readonly NodeView[]): Promise<string> {
  const reports = await findFirstTermBlockers(at, cluster, views);
  if (reports.length === 0) return '';
  return (
    `a first block in cluster ${cluster} would start a second chain on these nodes; ` +
    `${describeStores(reports)}; seq status shows how to recover that chain`
  );
}

export class InitGuard {
  /** The latest result of `whyNoFirstTerm`. */
  whyBarred = '';

  private readonly at: LaneNodes;
  private readonly cluster: string;
  private readonly wereNodesEmpty: boolean;

  constructor(
    opened: OpenCluster,
    private readonly reporter: StartReporter,
  ) {
    const views = acceptedViews(opened);
    this.at = askingOf(opened);
    this.cluster = opened.identity.cluster;
    this.wereNodesEmpty = views.every(({ cluster }) => cluster === '');
    reporter.adopt(views, opened.identity.lane);
  }

  /** `statusOf` describes the lane of `at`, if that runs. A healthy lane with a block costs no request. */
  async watch(statusOf: () => SequencerStatus | undefined, signal: AbortSignal): Promise<void> {
    const { at, cluster, reporter } = this;
    let hasCommitted = generationOf(cluster) > 1;
    // A heartbeat ends with its process, so only a report protects the chain if this one is stopped while it waits.
    let awaitsRecovery = this.wereNodesEmpty;
    let mayBeReplaced = false;
    while (!signal.aborted) {
      if (awaitsRecovery || mayBeReplaced || reporter.hasReports) await reporter.refresh(cluster, awaitsRecovery);
      else await reporter.disconnect();
      awaitsRecovery &&= reporter.hasReports;
      await pause(at.clock, POLL_MS, signal);
      if (signal.aborted) return;
      const status = statusOf();
      hasCommitted ||= (status?.height ?? 0) > 0;
      this.whyBarred = hasCommitted ? '' : await whyNoFirstTerm(at, cluster, await readViews(at));
      mayBeReplaced = !status || status.role === 'stopping' || status.nodes.some(({ state }) => state === 'foreign');
    }
  }
}
