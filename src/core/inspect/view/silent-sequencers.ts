// Asks a sequencer that sends no heartbeats whether it still runs. If the nodes deny it access, or it is partitioned
// from them, only its own HTTP address can say so.
import { clusterIdOf } from '../../format/generation.js';
import { HELD_LANE } from '../../format/process-lane.js';
import type { RemoteStatus } from '../../nodes/sequencer-routes.js';
import type { ClusterView } from './cluster-view.js';

const MAX_ASKED = 8;

/** `lane` is '' unless the process runs many. Resolves to undefined unless a sequencer has answered. */
export type AskSequencer = (url: string, lane: string) => Promise<RemoteStatus | undefined>;

/** The reason that each of them gives, by id. No answer proves nothing, so those sequencers are left out. */
export async function askSilentSequencers(
  { absent, verdict, cluster }: Pick<ClusterView, 'absent' | 'verdict' | 'cluster'>,
  { askSequencer, lane }: { askSequencer?: AskSequencer | undefined; lane: string },
): Promise<Map<string, string>> {
  if (askSequencer === undefined || verdict === 'OK') return new Map();
  const silent = absent.filter(({ summary, lastWord, runsWith, waiting }) => {
    return summary?.url && (summary.hasStopped ?? lastWord ?? runsWith ?? waiting) === undefined;
  });
  const answers = silent.slice(0, MAX_ASKED).map(async ({ id, summary }): Promise<[string, string][]> => {
    const status = await askSequencer(summary!.url!, summary!.isFleet ? lane || HELD_LANE : '');
    // Another process may have the address by now.
    const isSame = status?.id === id && clusterIdOf(status.cluster) === clusterIdOf(cluster);
    return isSame && status.ready === false && typeof status.why === 'string' ? [[id, status.why]] : [];
  });
  return new Map((await Promise.all(answers)).flat());
}
