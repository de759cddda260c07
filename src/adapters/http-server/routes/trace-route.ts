// GET /v1/trace tells what this sequencer knows of one item (docs/HTTP.md): its position in the chain, when its block
// came here, and what became of its submissions to this port. `?key=KEY`, or `?height=H&index=I`. An item that nobody
// knows is an answer, not an error. All times are ms since 1970 by this process' clock, which `nowMs` shows.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Body } from '../../../core/format/http/bodies.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import { decodeBlockData } from '../../../core/format/chain/items.js';
import type { SequencerApi } from '../../../core/ports/ports.js';
import { malformed } from '../../../core/routing/envelope.js';
import { RELAY_HEADER } from '../../../core/routing/leader-port.js';
import type { RecentSubmissions } from '../submit/recent-submissions.js';
import type { ReadableLanes } from '../lanes.js';
import type { WantedItem } from '../../../core/format/http/trace.js';
import { RequestParameters } from '../request-parameters.js';
import { presentDedupWindow } from './status-body.js';

interface TraceRouteOptions {
  apiOf(request: FastifyRequest): SequencerApi;
  prefix: string;
  recent: RecentSubmissions;
  readable: ReadableLanes;
}

export function traceRoute(app: FastifyInstance, { apiOf, prefix, recent, readable }: TraceRouteOptions): void {
  app.get(`${prefix}/trace`, async (request) => {
    const api = apiOf(request);
    const { id, lane, role, firstHeight } = api.status();
    const mayBeTenant = readable(request) !== undefined || RELAY_HEADER in request.headers;
    return presentBody('Trace', {
      id,
      lane,
      role,
      firstHeight,
      nowMs: Date.now(),
      rememberedSinceMs: mayBeTenant ? recent.sinceMsOf(lane) : recent.sinceMs,
      ...trace(api, wantedOf(new RequestParameters(request, 'trace')), recent),
    });
  });
}

function wantedOf(parameters: RequestParameters<'trace'>): WantedItem {
  if (parameters.has('key') === parameters.has('height'))
    throw malformed(
      'exactly one of the parameters "key" and "height" is needed',
      'an item is identified by its key or by its position',
    );
  const key = parameters.get('key');
  return key === undefined ? { height: parameters.get('height')!, index: parameters.get('index') ?? 0 } : { key };
}

function trace(
  api: SequencerApi,
  wanted: WantedItem,
  recent: RecentSubmissions,
): Omit<Body<'Trace'>, 'id' | 'lane' | 'role' | 'firstHeight' | 'nowMs' | 'rememberedSinceMs'> {
  const receipt = 'key' in wanted ? api.receipt(wanted.key) : undefined;
  const position = 'key' in wanted ? (receipt === 'unproven' ? undefined : receipt) : wanted;
  const block = position && api.block(position.height);
  const content = block && decodeBlockData(block.data);
  const items = content?.format === 'items' ? content.items : content?.format === 'exec' ? content.taken : null;
  const key = 'key' in wanted ? wanted.key : (items?.[wanted.index]?.key ?? null);
  // A position that a block does not have is no position.
  const there = position && (items === null || position.index < items.length) ? position : undefined;
  const times = there && api.blockTimes(there.height);
  const submissions = recent.find(api.status().lane, key === null ? (there ?? {}) : { key });
  return {
    key,
    item: there === undefined || block === undefined ? null : { height: there.height, index: there.index },
    queued: 'key' in wanted && there === undefined && api.isQueued(wanted.key),
    dedupWindow: presentDedupWindow(api),
    damaged: receipt === 'unproven',
    block: block
      ? {
          height: block.height,
          hash: block.hash,
          epoch: block.epoch,
          timestamp: block.timestamp,
          items: items?.length ?? null,
        }
      : null,
    times: times ? { proposedMs: times.proposedMs, committedMs: times.committedMs, syncedMs: times.syncedMs } : null,
    submissions: submissions.map(({ receivedMs, from, forwardedTo, answeredMs, answer }) => ({
      receivedMs,
      from,
      forwardedTo,
      answeredMs,
      answer,
    })),
  };
}
