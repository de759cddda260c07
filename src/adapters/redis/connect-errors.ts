// Turns the error of a failed or lost connection into a reply that names the step and the cause.
import { resolver } from '../../core/net/resolver.js';
import { tlsCause } from '../../core/net/tls-causes.js';
import { wrongServerCause } from '../../core/errors/wrong-server.js';
import type { Refused, Step, Unknown } from '../../core/protocol/types.js';
import type { Endpoint } from './client-options.js';
import { isClientLimit, parseErrorReply } from './error-replies.js';
import { sentinelAddresses } from './sentinel.js';
import { isErrorReply } from './wire/wire.js';

const RESOLVE_ERRORS = new Set(['ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL', 'EAI_NODATA', 'EAI_NONAME']);

export function connectFailure(step: Step, error: unknown): Refused | Unknown {
  if (isClientLimit(error)) {
    const cause = 'the server is at its connection limit, maxclients';
    return { outcome: 'unknown', step: 'connect', cause, kind: 'client-limit' };
  }
  if (step === 'handshake' && isErrorReply(error)) return parseErrorReply(error.message);
  const code = (error as NodeJS.ErrnoException | null)?.code ?? '';
  return { outcome: 'unknown', step: RESOLVE_ERRORS.has(code) ? 'resolve' : step, cause: lossCause(error) };
}

/** A connection that fails while its name does not resolve is a DNS failure, whatever the old address has answered. */
export function blameDns(reply: Refused | Unknown, { address, sentinel }: Endpoint): Refused | Unknown {
  const hosts = sentinel ? sentinelAddresses(sentinel).map(({ host }) => host) : [address.host];
  const problems = hosts.map((host) => resolver.problem(host));
  if (problems.includes(undefined)) return reply;
  if (reply.outcome === 'refused')
    return { ...reply, detail: { ...reply.detail, message: `${reply.detail.message} (${problems[0]})` } };
  return reply.step === 'connect' ? { ...reply, step: 'resolve', cause: `${problems[0]} (${reply.cause})` } : reply;
}

/** The cause as text, without the arguments of commands, because these may hold secrets. */
export function lossCause(error: unknown): string {
  if (!(error instanceof Error)) return 'the connection was lost';
  const code = (error as NodeJS.ErrnoException).code;
  if (typeof code === 'string' && code !== '') return tlsCause(code) ?? code;
  if (/Protocol error|Unknown RESP type/.test(error.message)) return wrongServerCause('SERVER_IS_NOT_REDIS');
  if (/closed|writeable|aborted/i.test(error.message)) return 'the connection was lost';
  return error.message.split('\n', 1)[0]?.slice(0, 120) ?? 'the connection was lost';
}
