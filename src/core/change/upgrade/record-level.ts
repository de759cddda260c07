// Records the format level in the configuration of a lane that nobody leads (docs/PROTOCOL.md section 2). The command
// claims a quorum under the configuration in force, as a term does, and then claims it again with the next one. The
// members stay the same and no block is written, so an interruption leaves only what a failed promotion leaves.
import { FORMAT_LEVEL } from '../../format/versions/level.js';
import { askAll, tellAll } from '../../nodes/ask-all.js';
import { probe, votesOf } from '../../nodes/probe.js';
import type { Clock, NodePort, Random } from '../../ports/ports.js';
import { configurationText, quorumFor, withChange, type Configuration } from '../../protocol/configuration.js';

/** If the command dies, sequencers wait this long for the lock. An expired lock fails only the attempt. */
const MIN_LEASE_MS = 2000;

export interface RecordLevelOptions {
  limitMs: number;
  clock: Clock;
  random: Random;
}

export interface LaneMembers {
  nodes: readonly NodePort[];
  configuration: Configuration;
  /** No node has this configuration yet, so every node must take it. */
  isAdoption: boolean;
}

/** One attempt. Returns why it failed, or '' when enough nodes have recorded the level. */
export async function recordLevel(lane: LaneMembers, options: RecordLevelOptions): Promise<string> {
  const { nodes, configuration, isAdoption } = lane;
  const { limitMs, clock, random } = options;
  const needed = isAdoption ? nodes.length : quorumFor(configuration);
  const seen = await probe(nodes, nodes.length, limitMs, clock);
  // A hold and a handover decide who may lead, and this command does not lead.
  const replies = seen.replies.map((reply) =>
    reply?.outcome === 'accepted' ? { ...reply, value: { ...reply.value, hold: null, handover: null } } : reply,
  );
  const { votes, why } = votesOf({ ...seen, replies }, nodes, '', { configuration });
  if (votes.length < needed) return why;

  const owner = `cluster.upgrade/${random.hex(8)}`;
  const epoch = Math.max(configuration.version.epoch, ...votes.map((vote) => vote.epoch)) + 1;
  const acquireTtlMs = Math.max(MIN_LEASE_MS, 3 * limitMs);
  const claim = async (asked: readonly NodePort[], config: string): Promise<NodePort[]> => {
    const call = { script: 'claim', owner, epoch, acquireTtlMs, config } as const;
    const answers = await askAll(asked, (node) => node.call(call, limitMs), options);
    return asked.filter((_, at) => answers[at]!.outcome === 'accepted');
  };
  const next =
    configuration.settings.level === FORMAT_LEVEL
      ? configuration
      : withChange(configuration, { kind: 'set', settings: { level: FORMAT_LEVEL } }, '', { epoch, turn: 0 });
  const voters = votes.map(({ node }) => nodes[node]!);
  let claimed = await claim(voters, isAdoption ? '' : configurationText(configuration));
  if (claimed.length >= needed) claimed = await claim(claimed, configurationText(next));
  await tellAll(voters, (node) => node.call({ script: 'release_lock', owner }, limitMs));
  return claimed.length >= needed ? '' : `only ${claimed.length} of ${nodes.length} nodes granted the lease`;
}
