// What a relay passes on of a request and of its response.
import type { FastifyReply, FastifyRequest } from 'fastify';
import { parseObject } from '../../../base/http-answer.js';
import type { HostStatus } from '../../../host/directory.js';
import { FINAL_HEIGHT_HEADER } from '../../../nodes/peer-feed.js';
import { ID_HEADER, RELAY_HEADER } from '../../../routing/leader-port.js';
import type { RelayedAnswer } from '../../../routing/relay-routing.js';
import { callerHeaders } from '../callers/identity.js';
import { heightOf } from '../read-routes.js';
import type { Route } from '../routes.js';
import { addSinceNotice, urlWithExplicitSince } from '../since-parameter.js';

export interface Outgoing {
  path: string;
  headers: Record<string, string>;
}

const REQUEST_HEADERS = ['accept', 'content-type', 'idempotency-key', 'last-event-id'];
const RESPONSE_HEADERS = ['cache-control', 'content-type', 'retry-after', 'x-accel-buffering', FINAL_HEIGHT_HEADER];

/** The path is built from the authorized route and lane, because the request travels with the sequencers' token. */
export function toOutgoing(request: FastifyRequest, route: Route, lane: string, clusterId: string): Outgoing {
  const { params } = request;
  const url = urlWithExplicitSince(request);
  const headers = callerHeaders(request);
  headers[RELAY_HEADER] = clusterId;
  for (const name of REQUEST_HEADERS) {
    const value = request.headers[name];
    if (typeof value === 'string') headers[name] = value;
  }
  const height = (): string => String(heightOf((params as { height: string }).height, 'the last part of the path'));
  const query = url.includes('?') ? url.slice(url.indexOf('?')) : '';
  return { path: `/v1/lanes/${lane}${route.path.replace(':height', height)}${query}`, headers };
}

export function leaderOf({ answer, target }: RelayedAnswer): string {
  return String(answer.headers['seq-leader'] ?? target.id);
}

export function copyHead(reply: FastifyReply, route: Route, relayed: RelayedAnswer): void {
  const { status, headers } = relayed.answer;
  void reply.code(status);
  for (const name of RESPONSE_HEADERS) if (name in headers) void reply.header(name, headers[name]);
  if ('seq-duplicates' in headers && !relayed.isRepeated)
    void reply.header('seq-duplicates', headers['seq-duplicates']);
  if (route.kind === 'feed') addSinceNotice(reply);
  if (route.needs === 'submit') void reply.header('seq-leader', leaderOf(relayed));
  // Released clients discard a head that comes under the id of a follower.
  if (route.id === 'getHead') void reply.header(ID_HEADER, relayed.target.id);
}

/** To clients, a relay is a follower that cannot lead. They still prefer the leader's own address if they have it. */
export function toRelayStatus({ answer, target }: RelayedAnswer, { id, startedAtMs, loopAgeMs }: HostStatus): object {
  const status = parseObject(answer.body);
  const reason = status?.['why'] ? `; ${target.id}: ${String(status['why'])}` : '';
  return {
    ...status,
    id,
    role: 'follower',
    epoch: 0,
    fence: undefined,
    leaseMs: 0,
    ready: false,
    why: `${id} only relays this lane${reason}`,
    startedAtMs,
    loopAgeMs,
    relayedFrom: target.id,
  };
}
