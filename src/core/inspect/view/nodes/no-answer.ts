// When no node answered, there is no view of the cluster to judge. That is an expected failure, with every node's
// reason.
import { advice, distinct, redisAdmin, seq, type NextStep } from '../../../errors/steps.js';
import { SeqError } from '../../../errors/errors.js';
import type { NodeReply } from '../../../protocol/types.js';
import type { ClusterView, NodeRow } from '../cluster-view.js';
import { reachCommand } from './reach-command.js';
import { isTlsFailure } from '../../../net/tls-causes.js';
import { correctAddressStep } from '../../../errors/wrong-server.js';

/** A node that answers with one of these refuses us, and perhaps nobody else. */
const DENIED: ReadonlySet<string> = new Set(['NOAUTH', 'NOPERM']);

/** Its server is there and does not let us in, by a refusal or in the TLS handshake. It may let the sequencers in. */
export function locksUsOut({ error }: NodeRow): boolean {
  return error !== null && (DENIED.has(error.code) || isTlsFailure(error.message));
}

/** Which side is wrong cannot be seen from here. */
export const PASSWORD_ADVICE: NextStep = advice(
  'give the user and password of the server (SEQ_USERNAME and SEQ_PASSWORD_FILE, or username and passwordFile in ' +
    'the context); if its password was changed by mistake, change it back',
);

/**
 * The steps that give this command access to these nodes: a password, the rights that each of them names, or
 * certificates.
 */
export function deniedNext(denied: readonly NodeRow[]): NextStep[] {
  const steps = denied.map(({ url, error, note }) => {
    if (error?.code === 'NOAUTH') return PASSWORD_ADVICE;
    return error?.code === 'NOPERM' ? grantOn(url, error.grant) : reachCommand(url, note);
  });
  return distinct(steps);
}

/** `denied`: commands, each followed by what the server says of it. */
export function deniedText(user: string, denied: readonly string[]): string {
  const commands = denied.map((one) => one.split(':', 1)[0]);
  const more = commands.length > 6 ? ` and ${commands.length - 6} more commands` : '';
  const pattern = denied.length === 1 || /(key|channel)s?\b/.test(denied[0] ?? '') ? (denied[0] ?? '') : '';
  const why = pattern === '' ? '' : ` (${pattern.slice(pattern.indexOf(':') + 2)})`;
  return `user ${user} may not run ${commands.slice(0, 6).join(', ')}${more}${why}`;
}

/**
 * The command that gives the rights, or else the one that shows what the server has denied. A bundle of an earlier
 * release may hold a grant that also removes rights.
 */
export function grantOn(url: string, grant: string | undefined): NextStep {
  const words = grant ? wordsOf(grant) : [];
  return redisAdmin(url, ...(words.length === 0 || words.includes('resetkeys') ? ['ACL', 'LOG'] : words));
}

/** The words after `ACL SETUSER name`. */
export function grantedRights(grant: string): string[] {
  return wordsOf(grant).slice(3);
}

/** The adapter gives the command as a shell reads it, and bundles keep it so. No word of it has a space. */
function wordsOf(grant: string): string[] {
  return grant.split(' ').map((word) => word.replace(/^'(.*)'$/, '$1'));
}

/** The steps for one server that cannot be queried. */
export function nextForServer(url: string, reply: NodeReply<unknown>): NextStep {
  if (reply.outcome !== 'refused') return reachCommand(url, reply.outcome === 'unknown' ? reply.cause : '');
  if (reply.reason === 'NOPERM') return grantOn(url, reply.detail.grant);
  if (reply.reason !== 'NOAUTH') return seq('explain', reply.reason);
  return PASSWORD_ADVICE;
}

export function refuseNoAnswer(view: ClusterView): void {
  if (view.answered > 0) return;
  if (view.nodes.length > 0 && view.nodes.every((n) => n.error?.code === 'UNSUPPORTED'))
    throw new SeqError({
      code: 'SERVER_UNSUPPORTED',
      message: `none of the servers is supported; ${view.nodes.map((n) => `${n.id} (${n.url}): ${n.note}`).join('; ')}`,
      why: 'the servers respond, but they lack features that seq needs, so retrying does not help',
      changed: 'nothing',
      next: [
        ...view.nodes.flatMap(({ url, note }) => correctAddressStep(url, note) ?? []),
        seq('explain', 'SERVER_UNSUPPORTED'),
      ],
    });
  const denied = view.nodes.length > 0 && view.nodes.every((n) => DENIED.has(n.error?.code ?? ''));
  throw new SeqError({
    code: denied ? 'NODE_DENIED' : 'NO_ANSWER',
    message:
      `none of ${view.configured} nodes ${denied ? 'accepted the login' : 'responded'}; ` +
      `${view.nodes.map((n) => `${n.id} (${n.url}): ${n.note}`).join('; ')}`,
    why: denied
      ? 'the user or password is missing or wrong, or the user lacks a required permission'
      : 'the state of the cluster is unknown until a node responds',
    changed: 'nothing',
    next: denied ? deniedNext(view.nodes) : view.next,
    retryable: !denied,
  });
}
