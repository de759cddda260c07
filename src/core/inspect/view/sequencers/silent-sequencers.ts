// Asks a sequencer that sends no heartbeats whether it still runs. If the nodes deny it access, or it is partitioned
// from them or paused, only its own HTTP address can show that.
import { namesText } from '../../../text/names-text.js';
import { clusterIdOf } from '../../../format/chain/generation.js';
import { HELD_LANE } from '../../../format/heartbeat/process-lane.js';
import type { RemoteStatus } from '../../../sequencer-api/sequencer-routes.js';
import { quorumOf } from '../../../protocol/quorum.js';
import type { ClusterView } from '../cluster-view.js';
import type { SignOfLife } from './presence.js';

const MAX_ASKED = 8;

/** `lane` is '' unless the process runs many. `hangs`: the address accepts the connection, and sends no response. */
export type AskSequencer = (url: string, lane: string) => Promise<RemoteStatus | 'hangs' | undefined>;

/** By id. A connection that fails proves nothing, so those sequencers are left out. */
export async function askSilentSequencers(
  { absent, verdict, cluster }: Pick<ClusterView, 'absent' | 'verdict' | 'cluster'>,
  { askSequencer, lane }: { askSequencer?: AskSequencer | undefined; lane: string },
): Promise<Map<string, SignOfLife>> {
  if (askSequencer === undefined || verdict === 'OK') return new Map();
  const silent = absent.filter(({ summary, lastWord, runsWith, waiting }) => {
    return summary?.url && (summary.hasStopped ?? lastWord ?? runsWith ?? waiting) === undefined;
  });
  const answers = silent.slice(0, MAX_ASKED).map(async ({ id, summary }): Promise<[string, SignOfLife][]> => {
    const status = await askSequencer(summary!.url!, summary!.isFleet ? lane || HELD_LANE : '');
    if (status === 'hangs') return [[id, { hangs: true }]];
    // Another process may have the address by now.
    const isSame = status?.id === id && clusterIdOf(status.cluster) === clusterIdOf(cluster);
    const why = isSame ? describeLostNodes(status) : undefined;
    return why === undefined ? [] : [[id, { cutOffBy: why }]];
  });
  return new Map((await Promise.all(answers)).flat());
}

/** Undefined if it reaches a quorum, as one does that has just been resumed. The reply is not validated. */
function describeLostNodes({ nodes }: RemoteStatus): string | undefined {
  if (!Array.isArray(nodes)) return undefined;
  const lost = nodes.filter((node) => node?.state === 'unknown' || node?.state === 'refused');
  if (lost.length === 0 || nodes.length - lost.length >= quorumOf(nodes.length)) return undefined;
  const groups = [...Map.groupBy(lost, ({ why }) => why || 'no answer')];
  return groups.map(([why, alike]) => `${namesText(alike.map(({ id }) => id))}: ${why}`).join('; ');
}
