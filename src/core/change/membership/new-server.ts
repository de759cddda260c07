// Checks a server before it becomes a node, by `node replace` or `cluster resize --add`: it answers, it is empty, no
// other node is being admitted, and the leader reaches it.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { advice, given, seq } from '../../errors/steps.js';
import { refuseUnsupported } from '../../errors/unfit-server.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { bounded } from '../../nodes/ask-all.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import { genesisHash } from '../../format/chain/block.js';
import { continues, familyOf } from '../../format/chain/generation.js';
import type { Configuration } from '../../protocol/configuration.js';
import { describeReply } from '../../protocol/describe.js';
import { recoveryExpectation, serverOf, type NodeReply, type NodeView } from '../../protocol/types.js';
import type { NodeRow } from '../../inspect/view/cluster-view.js';
import { inspectCluster, inspectWithProbes, type InspectOptions } from '../../inspect/view/inspect.js';
import { configurationAmong } from '../../nodes/discovery/membership.js';
import { nextForServer } from '../../inspect/view/nodes/no-answer.js';
import { handToLeader } from '../recovery/recover.js';
import { LeaderAsker, type AskingOptions } from '../ask-leader.js';
import { refused, type OperatorChange } from '../operator-change.js';
import { answerText, isRefusal } from '../../format/node-records/leader-answer.js';
import { admissionText } from '../../protocol/refusals.js';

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
    message: `cannot use the new server ${url}: ${describeReply(reply)}`,
    why: 'the new server must pass its checks before anything is changed',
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
    `${url} is not empty: ${admissionText(admission, admissionWhy)}`,
    'the server may hold votes or blocks of another node, which must not be overwritten',
    [advice('use an empty server, or delete the seq:* keys on this one if no cluster needs them')],
  );
}

/**
 * The server was being filled as this node when a recovery, which knew only the members, began a new generation. Only
 * a lossless recovery proves that nobody leads the old one: beside a restored copy, the original may be running.
 */
export function isLeftOver({ id }: NodePort, view: NodeView, cluster: string, known: Configuration | null): boolean {
  const isEarlier =
    view.cluster !== cluster && continues({ cluster, lossless: known?.settings.lossless }, view.cluster);
  return isEarlier && view.newer !== true && view.node === id;
}

/** Moves such a server to the present generation, like a member that missed the recovery. Its stream is set aside. */
export async function takeUpLeftOver(server: NodePort, options: OperatorChange<never>): Promise<void> {
  const { expectedCluster } = options;
  const reply = await inspectNode(server, options);
  if (reply.outcome !== 'accepted' || reply.value.admission !== 'foreign') return;
  const known = configurationAmong((await inspectWithProbes(options)).probes, expectedCluster);
  if (!isLeftOver(server, reply.value, expectedCluster, known)) return;
  const rejoin = [
    { id: server.id, url: server.url, expect: recoveryExpectation(reply.value), epoch: reply.value.epoch },
  ];
  const genesis = genesisHash(familyOf(expectedCluster), server.lane ?? DEFAULT_LANE);
  const marking = { ...options, nodes: [server], readers: [], command: given('status'), changed: () => undefined };
  await handToLeader({ rejoin }, genesis, marking).catch((error: unknown) => {
    if (!(error instanceof SeqError)) throw error;
    throw new SeqError({
      code: 'NOT_ADMITTED_YET',
      message: `${server.url} could not be updated to the cluster id that the last recovery assigned: ${error.message}`,
      why: 'a recovery interrupted the backfill of this server; run the same command again to retry',
      changed: error.changed,
      next: [seq('status')],
      retryable: true,
    });
  });
}

export function requireNoAdmission(rows: readonly Pick<NodeRow, 'id' | 'admission'>[]): void {
  const busy = rows.find(({ admission }) => admission === 'admitting');
  if (busy === undefined) return;
  throw refused(
    'ONE_AT_A_TIME',
    `the admission of ${busy.id} is still in progress`,
    'only one node can be changed at a time',
    [seq('node admit', { on: busy.id })],
  );
}

/**
 * Has the leader connect to the new server, while the old one still counts. Throws NODE_UNREACHABLE unless the leader
 * finds the same server there as this command does. Returns warnings.
 */
export async function requireLeaderReaches(
  server: NodePort,
  options: AskingOptions & InspectOptions & { timeoutMs: number; signal: AbortSignal },
): Promise<string[]> {
  const asker = new LeaderAsker(options);
  const own = serverOf(requireAnswer(server, await inspectNode(server, options)).runId);
  // A request that names no node only asks the leader to try the address.
  const wish = { kind: 'replace', to: '', plan: JSON.stringify({ url: server.url, node: server.id }) };
  const pace = { everyMs: EVERY_MS, endAt: options.clock.now() + options.timeoutMs, ttlMs: ASK_AGAIN_MS };
  const outcome = await asker.until(wish, pace, async () => {
    const answer = await asker.readAnswer();
    if (answer !== undefined) return { done: answer };
    return { ask: asker.sinceAskedMs > ASK_AGAIN_MS ? (await inspectCluster(options)).leader : null };
  });
  if (outcome === undefined)
    throw refused(
      'REQUEST_UNANSWERED',
      `no leader confirmed within ${options.timeoutMs} ms that it can reach ${server.url}`,
      'the old server is kept until the leader can reach the new one',
    );
  if (outcome.is === 'reached' && outcome.server === own) return [];
  const leader = asker.asked.id;
  if (isRefusal(outcome))
    return [`the leader ${leader} could not check in advance that it can reach ${server.url}: ${answerText(outcome)}`];
  const what = outcome.is === 'reached' ? 'the leader reaches a different server at that address' : answerText(outcome);
  throw refused(
    'NODE_UNREACHABLE',
    `the leader ${leader} cannot reach ${server.url}, although this command can: ${what}`,
    'the leader backfills the new server, so the old server is kept until the leader can reach the new server',
    [
      advice(
        `give --to an address that every sequencer can reach, or allow connections from ${leader} to the new server`,
      ),
    ],
  );
}
