// The typed HTTP client. It sends one request to a route of the table, once, and classifies the reply.
import {
  describeForeignAnswer,
  parseObject,
  sequencerErrorOf,
  type Answered,
  type HttpAnswer,
  type SequencerError,
} from '../net/http-answer.js';
import { httpCall, type HttpCall } from '../net/http-call.js';
import { formatTarget, ROUTES, type RouteQuery } from '../format/http/routes.js';
import { CLIENT_ROUTES, type ClientRoute, type RouteName, type RouteValue } from './sequencer-routes.js';

export interface RouteCall<Name extends RouteName> extends Omit<
  HttpCall,
  'path' | 'method' | 'maxReplyBytes' | 'limitMs' | 'connectMs'
> {
  /** The value of the parameter in the route's path. */
  id?: string | number;
  /** Undefined values are left out. */
  query?: RouteQuery<Name>;
  timeoutMs: number;
  /** The default is `timeoutMs`. */
  connectMs?: number;
  signal?: AbortSignal | undefined;
}

/** `refused`: a sequencer has sent its error envelope. `foreign`: a proxy or another server has responded. */
export type Reply<Value> =
  | { outcome: 'accepted'; value: Value; response: Answered }
  | { outcome: 'refused'; error: SequencerError; why: string; response: Answered }
  | { outcome: 'foreign'; why: string; response: Answered }
  | Exclude<HttpAnswer, Answered>;

/** Never rejects. */
export async function callRoute<Name extends RouteName>(
  name: Name,
  call: RouteCall<NoInfer<Name>>,
): Promise<Reply<RouteValue<Name>>> {
  const response = await sendToRoute(name, call);
  if (response.outcome !== 'answered') return response;
  const route = CLIENT_ROUTES[name] as ClientRoute<RouteValue<Name>>;
  const json = parseObject(response.body) ?? {};
  const error = sequencerErrorOf(json);
  if (error) return { outcome: 'refused', error, why: `${error.message} (${error.why})`, response };
  const value = (route.statuses ?? [200]).includes(response.status) ? route.decode(json, response.body) : undefined;
  if (value === undefined) return { outcome: 'foreign', why: describeForeignAnswer(response), response };
  return { outcome: 'accepted', value, response };
}

/** As `callRoute`, for callers that relay or record the response without decoding it. */
export function sendToRoute<Name extends RouteName>(name: Name, call: RouteCall<NoInfer<Name>>): Promise<HttpAnswer> {
  const { id, query, timeoutMs, connectMs = timeoutMs, ...rest } = call;
  const { method } = ROUTES[name];
  const { maxReplyBytes } = CLIENT_ROUTES[name];
  const path = formatTarget(name, { id, query });
  return httpCall({ ...rest, method, path, maxReplyBytes, limitMs: timeoutMs, connectMs });
}
