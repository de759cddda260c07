// Compares the node list of a starting sequencer with the members that the nodes have agreed on.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { SeqError } from '../../errors/errors.js';
import type { HostLog } from '../../ports/log.js';
import type { NodePort } from '../../ports/ports.js';
import { advice, seq } from '../../errors/steps.js';
import { clusterIdOf, isRetired } from '../../format/chain/generation.js';
import type { OpenCluster } from '../../nodes/discovery/found-cluster.js';

/**
 * Throws when the list names a server that responds and is not a member, because the operator then counts on more nodes
 * than there are. Other differences are logged. `doubt` says why the list and the members may differ without a mistake.
 */
export async function checkNodeList(cluster: OpenCluster, log: HostLog, doubt: string | undefined): Promise<void> {
  const { configuration } = cluster;
  if (configuration === null) return;
  const strangers = await Promise.all(
    cluster.strangers.map(async ({ port, listed }) => {
      const name = listed.id === null ? port.url : `${port.id} (${port.url})`;
      return { port, name, excuse: await excuseOf(cluster, port) };
    }),
  );
  const refused = strangers.flatMap(({ port, excuse }) => (excuse === undefined ? `${port.id} (${port.url})` : []));
  if (refused.length > 0 && doubt === undefined) {
    const members = configuration.members.map(({ id }) => id).join(', ');
    throw new SeqError({
      code: 'NOT_MEMBER',
      message:
        `${refused.join(', ')} ${refused.length === 1 ? 'is not a member' : 'are not members'} of cluster ` +
        cluster.identity.cluster,
      why:
        `the members are ${members}; the membership is stored on the nodes, and listing other addresses does not ` +
        'change it',
      changed: 'nothing',
      next: [
        advice(`list only ${members}, or some of these members; the other members are discovered automatically`),
        seq('status'),
      ],
    });
  }
  for (const { port, name, excuse = doubt } of strangers)
    log.line(
      'warn',
      `${name} is not a member of the cluster, and is ignored: ${excuse}`,
      { code: 'NOT_MEMBER' },
      port.url,
    );
  for (const { id, from, to } of cluster.readdressed)
    log.line(
      'warn',
      `using ${to} for ${id}, because the server at ${from} is not the current ${id}`,
      { node: id, code: 'NODE_ADDRESS' },
      `${id} ${to}`,
    );
  const found = cluster.nodes.filter((_, at) => cluster.listed[at] === null);
  if (found.length > 0) {
    const list = found.map(({ id, url }) => `${id} (${url})`).join(', ');
    log.line(
      'info',
      `discovered cluster members that are not in the node list: ${list}`,
      { quorum: cluster.quorum },
      list,
    );
  }
}

/** Why a listed server that is not a member does not prevent the start. All members are known without it. */
async function excuseOf(cluster: OpenCluster, port: NodePort): Promise<string | undefined> {
  const reply = cluster.views.get(port.id);
  if (reply?.outcome !== 'accepted') return 'it does not respond';
  // A removed node stays in a list until somebody edits it.
  if (isRetired(reply.value)) return reply.value.admissionWhy;
  // One list serves all lanes, but a resize reaches them one by one, and a recovery from old dumps can undo it.
  if (await servesDefaultLane(cluster, port))
    return `it serves the default lane, but not lane ${cluster.identity.lane}; seq cluster resize can add it`;
  return undefined;
}

/** A lane of `cluster init --lane` has an id of its own, so the members are asked which default lane they serve. */
async function servesDefaultLane(cluster: OpenCluster, port: NodePort): Promise<boolean> {
  if (cluster.identity.lane === DEFAULT_LANE) return false;
  const [served, ...ofMembers] = await Promise.all([port, ...cluster.nodes].map((one) => defaultLaneOn(cluster, one)));
  return served !== undefined && [clusterIdOf(cluster.identity.cluster), ...ofMembers].includes(served);
}

/** The cluster id of the default lane on a server; undefined if it has none, or does not respond. */
async function defaultLaneOn(cluster: OpenCluster, { id, url }: NodePort): Promise<string | undefined> {
  const node = await cluster.openOwnNode({ cluster: '', lane: DEFAULT_LANE }, { id, url });
  const reply = await node.call({ script: 'inspect', brief: true }, cluster.nodeTimeoutMs);
  await node.close();
  return reply.outcome === 'accepted' && reply.value.cluster !== '' ? clusterIdOf(reply.value.cluster) : undefined;
}
