// What is wrong with one node alone: it asks for a password, lacks rights, is no fit server, or is of another cluster.
// Whether the others are enough without it is decided elsewhere (preflight.ts).
import { advice, seq } from '../../errors/steps.js';
import { cannotServe } from '../../errors/unfit-server.js';
import { SeqError } from '../../errors/errors.js';
import { familyOf, isOfRemovedLane, isRetired } from '../../format/chain/generation.js';
import { refuseUnfit } from '../../change/membership/unfit-nodes.js';
import type { NodePort } from '../../ports/ports.js';
import { deniedText, grantOn } from '../../inspect/view/nodes/no-answer.js';
import { refusalText } from '../../protocol/refusals.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import type { FoundCluster } from '../../nodes/discovery/found-cluster.js';

const RIGHTS_LIMIT_MS = 2000;

/** One node and what it reported about itself. */
export interface Answer {
  node: NodePort;
  reply: NodeReply<NodeView>;
}

/** A node that answered. */
export interface Seen {
  port: NodePort;
  view: NodeView;
}

/** Why one node would be refused alone. */
export interface Fault {
  node: NodePort;
  error: SeqError;
}

export async function deniedNodes(cluster: FoundCluster, replies: readonly Answer[]): Promise<Fault[]> {
  const denied = replies.flatMap(({ node, reply }) =>
    reply.outcome === 'refused' && (reply.reason === 'NOAUTH' || reply.reason === 'NOPERM') ? [{ node, reply }] : [],
  );
  if (denied.length === 0) return [];
  // Inside a script the server does not say which command was denied. Tried one by one, it does.
  const rights = denied.some(({ reply }) => reply.reason === 'NOPERM') ? await nodesWithoutRights(cluster) : [];
  return denied.map(
    ({ node, reply }) =>
      rights.find((fault) => fault.node === node) ?? {
        node,
        error: new SeqError({
          code: 'NODE_DENIED',
          message: `${node.id} (${node.url}) refused: ${refusalText(reply)}`,
          why:
            reply.reason === 'NOPERM'
              ? 'the Redis user lacks permissions that seq needs; a script that is denied a command changes nothing'
              : 'the Redis user name or password is missing or wrong',
          changed: 'nothing',
          next:
            reply.reason === 'NOPERM'
              ? [grantOn(node.url, reply.detail.grant)]
              : [
                  advice(
                    'set the user and password with SEQ_USERNAME and SEQ_PASSWORD_FILE, or in the context ' +
                      '(passwordFile, passwordCommand, passwordEnv)',
                  ),
                ],
        }),
      },
  );
}

export function unsupportedNodes(replies: readonly Answer[]): Fault[] {
  return replies.flatMap(({ node, reply }) => {
    const error = cannotServe(node, reply);
    return error === null ? [] : [{ node, error }];
  });
}

/** Servers that are not fit to be a node, and nodes of another cluster. */
export function unfitNodes(cluster: FoundCluster, seen: readonly Seen[]): Fault[] {
  return seen.flatMap(({ port, view }): Fault[] => {
    const ours = cluster.identity.cluster;
    if (isOfRemovedLane(view)) return [{ node: port, error: laneRemoved(cluster.identity.lane, port) }];
    if (isRetired(view)) {
      const why =
        'a server that was removed or replaced (retired) rejects every request, and can become a node ' +
        'again only after its seq:* keys have been deleted';
      return [{ node: port, error: notThisNode(`${port.id} (${port.url}): ${view.admissionWhy}`, port.url, why) }];
    }
    if (view.cluster !== '' && ours !== '' && familyOf(view.cluster) !== familyOf(ours)) {
      const error = notThisNode(
        `${port.id} (${port.url}) belongs to cluster ${view.cluster}, the others to ${ours}`,
        port.url,
        'a node of another cluster cannot vote in this cluster',
      );
      return [{ node: port, error }];
    }
    const named = cluster.listed[cluster.nodes.indexOf(port)]?.id !== null;
    if (view.cluster !== '' && view.node !== '' && view.node !== port.id && named) {
      const said = `${port.url} is configured as ${port.id} here, but identifies itself as ${view.node}`;
      const why = 'a node must keep its id, or its votes would be counted for another node';
      return [{ node: port, error: notThisNode(said, port.url, why) }];
    }
    try {
      refuseUnfit([{ port, view }]);
      return [];
    } catch (error) {
      if (error instanceof SeqError) return [{ node: port, error }];
      throw error;
    }
  });
}

/**
 * A right that is missing in the middle of a script would leave a node half-changed. So every command is tried
 * beforehand, where the server can name it.
 */
export async function nodesWithoutRights(cluster: FoundCluster): Promise<Fault[]> {
  const checked = await Promise.all(
    cluster.nodes.map(async (node) => ({ node, reply: await node.checkup?.(RIGHTS_LIMIT_MS, 'start') })),
  );
  return checked.flatMap(({ node, reply }): Fault[] => {
    if (reply?.outcome !== 'accepted' || reply.value.denied === null || reply.value.denied.length === 0) return [];
    const error = new SeqError({
      code: 'NODE_DENIED',
      message: `${node.id} (${node.url}): ${deniedText(reply.value.user, reply.value.denied)}`,
      why: 'a Lua script that is denied a command partway through would leave the node half-changed',
      changed: 'nothing',
      // No right helps with a renamed command.
      next: [reply.value.grant === '' ? seq('doctor') : grantOn(node.url, reply.value.grant)],
    });
    return [{ node, error }];
  });
}

function laneRemoved(lane: string, { id, url }: NodePort): SeqError {
  return new SeqError({
    code: 'LANE_REMOVED',
    message: `lane ${lane} was permanently removed from ${id} (${url})`,
    why: "seq lane rm retired the lane's data on the nodes, so the lane can never have a leader again",
    changed: 'nothing',
    next: [advice('select another lane with --lane (seq lane ls lists them)')],
  });
}

function notThisNode(message: string, url: string, why: string): SeqError {
  return new SeqError({
    code: 'WRONG_CLUSTER',
    message,
    why,
    changed: 'nothing',
    next: [advice('check the node addresses'), seq('status', { node: url })],
  });
}
