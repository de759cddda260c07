// What a relay passes on of a request and of its response.
import type { FastifyReply } from 'fastify';
import { parseObject } from '../../../core/net/http-answer.js';
import type { Body } from '../../../core/format/http/bodies.js';
import type { Route } from '../../../core/format/http/routes.js';
import type { HostStatus } from '../../../core/host/directory.js';
import { FINAL_HEIGHT_HEADER } from '../../../core/sequencer-api/peer-feed.js';
import { ID_HEADER, RELAY_HEADER } from '../../../core/routing/leader-port.js';
import type { RelayedAnswer } from '../../../core/routing/relay-routing.js';
import { callerHeaders } from '../callers/identity.js';
import { addSinceNotice } from '../feed/feed-since.js';
import type { RequestParameters } from '../request-parameters.js';

export interface Outgoing {
  path: string;
  headers: Record<string, string>;
}

const REQUEST_HEADERS = ['accept', 'content-type'];
const RESPONSE_HEADERS = ['cache-control', 'content-type', 'retry-after', 'x-accel-buffering', FINAL_HEIGHT_HEADER];

/** The path is built from the authorized route and lane, because the request travels with the sequencers' token. */
export function toOutgoing(parameters: RequestParameters, lane: string, clusterId: string): Outgoing {
  const { request } = parameters;
  const headers = callerHeaders(request);
  headers[RELAY_HEADER] = clusterId;
  for (const name of REQUEST_HEADERS) {
    const value = request.headers[name];
    if (typeof value === 'string') headers[name] = value;
  }
  parameters.copyHeadersTo(headers);
  return { path: `/v1/lanes/${lane}${parameters.toTarget()}`, headers };
}

export function leaderOf({ answer, target }: RelayedAnswer): string {
  return String(answer.headers['seq-leader'] ?? target.id);
}

/** The headers for the relay's own response. */
export function relayedHeaders(route: Route, relayed: RelayedAnswer): Record<string, string> {
  const { headers } = relayed.answer;
  const passed: Record<string, string> = {};
  for (const name of RESPONSE_HEADERS) if (name in headers) passed[name] = String(headers[name]);
  if ('seq-duplicates' in headers && !relayed.isRepeated) passed['seq-duplicates'] = String(headers['seq-duplicates']);
  if (route.needs === 'submit') passed['seq-leader'] = leaderOf(relayed);
  // Released clients discard a head that comes under the id of a follower.
  if (route.id === 'getHead') passed[ID_HEADER] = relayed.target.id;
  return passed;
}

export function copyHead(
  reply: FastifyReply,
  route: Route,
  parameters: RequestParameters,
  relayed: RelayedAnswer,
): void {
  void reply.code(relayed.answer.status).headers(relayedHeaders(route, relayed));
  addSinceNotice(reply, parameters);
}

/** To clients, a relay is a follower that cannot lead. They still prefer the leader's own address if they have it. */
export function toRelayStatus({ answer, target }: RelayedAnswer, { id, startedAtMs, loopAgeMs }: HostStatus): object {
  const status = parseObject(answer.body);
  const reason = status?.['why'] ? `; ${target.id}: ${String(status['why'])}` : '';
  const own: Partial<Body<'Status'>> = {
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
  // The target's fields are JSON of its release already, and a later release may have more of them.
  return { ...status, ...own };
}
