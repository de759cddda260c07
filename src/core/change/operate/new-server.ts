// What must hold of a server before it becomes a node, by `node replace` or `cluster resize --add`: it answers, it is
// empty, no other node is being admitted, and the leader reaches it.
import { advice, seq } from '../../base/steps.js';
import { refuseUnsupported } from '../../base/unfit-server.js';
import { EXIT, SeqError } from '../../base/errors.js';
import { bounded } from '../../nodes/ask-all.js';
import { pause } from '../../nodes/pause.js';
import { outcomeOf } from '../../nodes/requests.js';
import type { Clock, NodePort } from '../../base/ports.js';
import { describeReply } from '../../protocol/describe.js';
import { serverOf, type NodeReply, type NodeView } from '../../protocol/types.js';
import type { NodeRow } from '../../inspect/view/cluster-view.js';
import { inspectCluster, type InspectOptions } from '../../inspect/view/inspect.js';
import { nextForServer } from '../../inspect/view/no-answer.js';
import { LeaderAsker, refused, type AskingOptions } from './ask-leader.js';

const EVERY_MS = 50;
/** A leader that has changed meanwhile never sees the request, so it is made again. */
const ASK_AGAIN_MS = 3000;

export function inspectNode(
  node: NodePort,
  { limitMs, clock }: { limitMs: number; clock: Clock },
): Promise<NodeReply<NodeView>> {
  return bounded(node.call({ script: 'inspect' }, limitMs), limitMs, clock);
}

/** Throws NODE_UNREACHABLE or NODE_DENIED unless the server has answered. */
export function requireAnswer(server: NodePort, reply: NodeReply<NodeView>): NodeView {
  if (reply.outcome === 'accepted') return reply.value;
  refuseUnsupported(server, reply);
  const { url } = server;
  throw new SeqError({
    code: reply.outcome === 'refused' && /^NO(AUTH|PERM)$/.test(reply.reason) ? 'NODE_DENIED' : 'NODE_UNREACHABLE',
    exit: reply.outcome === 'refused' ? EXIT.denied : EXIT.noQuorum,
    message: `the new server ${url}: ${describeReply(reply)}`,
    why: 'nothing is changed before the new server is known to be fit',
    changed: 'nothing',
    next: [nextForServer(url, reply)],
    retryable: true,
  });
}

/** `hasBegun`: an earlier run of the same command has begun to fill it. */
export function requireEmpty({ url }: NodePort, { admission, admissionWhy }: NodeView, hasBegun: boolean): void {
  if (admission === 'pristine' || hasBegun) return;
  throw refused(
    'NOT_PRISTINE',
    `${url} is not empty: ${admission}${admissionWhy ? ` (${admissionWhy})` : ''}`,
    'what a server promised under another name must not be forgotten',
    EXIT.precondition,
    [advice('use an empty server, or FLUSHALL it if nothing else needs what it holds')],
  );
}

export function requireNoAdmission(rows: readonly NodeRow[]): void {
  const busy = rows.find(({ admission }) => admission === 'admitting');
  if (busy === undefined) return;
  throw refused('ONE_AT_A_TIME', `${busy.id} is being admitted`, 'nodes are changed one at a time', EXIT.safety, [
    seq('node admit', { on: busy.id }),
  ]);
}

/**
 * Has the leader connect to the new server, while the old one still counts. Throws NODE_UNREACHABLE unless the leader
 * finds the same server there as this command does. Returns warnings.
 */
export async function requireLeaderReaches(
  server: NodePort,
  options: AskingOptions & InspectOptions & { timeoutMs: number; signal: AbortSignal },
): Promise<string[]> {
  const { clock, signal } = options;
  const asker = new LeaderAsker(options);
  const own = serverOf(requireAnswer(server, await inspectNode(server, options)).runId);
  // The request names no node. So a leader of release 0.1.0 refuses it, and changes nothing.
  const request = { kind: 'replace', to: '', plan: { url: server.url, node: server.id } };
  let asked = { id: '', leader: '' };
  for (const endAt = clock.now() + options.timeoutMs; clock.now() < endAt;) {
    const leader = clock.now() - asker.askedAt > ASK_AGAIN_MS ? (await inspectCluster(options)).leader : null;
    if (leader !== null) asked = { id: (await asker.ask(leader, request, ASK_AGAIN_MS)).id, leader: leader.id };
    await pause(clock, EVERY_MS, signal);
    signal.throwIfAborted();
    const outcome = asked.id === '' ? '' : await outcomeOf(asked.id, options);
    if (outcome === '') continue;
    if (outcome === `reached: ${own}`) return [];
    if (outcome.startsWith('refused'))
      return [`${asked.leader} is of an older release, and could not check beforehand that it reaches ${server.url}`];
    const what = outcome.startsWith('reached') ? 'it finds another server there' : outcome;
    throw refused(
      'NODE_UNREACHABLE',
      `this command reaches ${server.url}, and the leader ${asked.leader} does not: ${what}`,
      'the leader fills the new server, so the old one stays until the leader reaches the new one',
      EXIT.noQuorum,
      [advice(`give --to an address that every sequencer reaches, or open the way from ${asked.leader} to it`)],
    );
  }
  throw refused(
    'REQUEST_UNANSWERED',
    `no leader said within ${options.timeoutMs} ms whether it reaches ${server.url}`,
    'the old server stays until the leader reaches the new one',
    EXIT.tryAgain,
  );
}
