// Traces one item. It asks every sequencer (`GET /v1/trace`) and merges the answers into one timeline. Each sequencer
// reports times by its own clock. The offset from this machine's clock is estimated from the request's round trip,
// corrected for, and reported.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { callRoute } from '../../sequencer-api/call-route.js';
import type { SequencerAccess } from '../../sequencer-api/sequencer-client.js';
import type { TraceAnswer, WantedItem } from '../../format/http/trace.js';
import { searchKey, type KeySearchOptions } from '../../sequencer-api/key-search.js';

export interface TraceOptions {
  /** Addresses of sequencers. One sequencer may have several. */
  urls: readonly string[];
  access: SequencerAccess;
  wanted: WantedItem;
  /** The lane that is meant. A sequencer of another one is no source. null: whichever the addresses are of. */
  lane: string | null;
  limitMs: number;
  /** Also reads the blocks whose keys are forgotten. */
  search?: boolean;
  searchProgress?: KeySearchOptions['progress'];
  /** ms since 1970. */
  wall(): number;
  signal: AbortSignal;
}

/** One thing that happened. `atMs`: ms since 1970, by the clock of this machine as far as it can be said. */
export interface TraceStep {
  atMs: number;
  sequencer: string;
  what: 'received' | 'forwarded' | 'proposed' | 'committed' | 'synced' | 'answered';
  detail: string;
}

export interface TraceSource {
  id: string;
  url: string;
  /** Its clock minus this machine's, in ms, and half of the exchange: how far that may be wrong. */
  clockAheadMs: number;
  clockErrorMs: number;
  rememberedSinceMs: number | null;
}

export interface ItemTrace {
  key: string | null;
  item: { height: number; index: number; items: number | null; hash: string; epoch: number; timestamp: number } | null;
  /** A submission was received and has no answer yet. */
  waits: boolean;
  /** A leader answered: it has every block that is committed, and a follower may be behind. */
  leads: boolean;
  /** Sequencers whose record of the key is damaged. */
  damaged: string[];
  /** The leader's window, if it has responded. Null: no key is forgotten. Undefined: the release does not say. */
  dedupWindow?: TraceAnswer['dedupWindow'];
  /** A key that was not found may be in a block up to this height. Undefined: that height is unknown. */
  uncheckedTo?: number | undefined;
  wasSearched?: boolean;
  /** The lowest block that any of the sources has. */
  firstHeight?: number;
  steps: TraceStep[];
  sources: TraceSource[];
  silent: { url: string; why: string }[];
}

/** Steps with the same timestamp are sorted in this causal order. */
const ORDER: TraceStep['what'][] = ['received', 'forwarded', 'proposed', 'committed', 'synced', 'answered'];

export async function traceItem(options: TraceOptions): Promise<ItemTrace> {
  const { wanted, access, limitMs, signal } = options;
  const trace = await askSequencers(options);
  if (!options.search || !('key' in wanted) || trace.item !== null || trace.uncheckedTo === 0) return trace;
  const urls = trace.sources.map(({ url }) => url);
  const search = await searchKey({
    urls,
    access,
    matches: (key) => key === wanted.key,
    to: trace.uncheckedTo,
    statusTimeoutMs: limitMs,
    progress: options.searchProgress,
    signal,
  });
  if (search.position) return { ...(await askSequencers({ ...options, wanted: search.position })), key: wanted.key };
  const silent = search.unreadTo === 0 ? trace.silent : [...trace.silent, ...search.failures];
  const sources = trace.sources.filter(({ url }) => !silent.some((one) => one.url === url));
  return { ...trace, sources, silent, uncheckedTo: search.unreadTo, wasSearched: true };
}

async function askSequencers(options: TraceOptions): Promise<ItemTrace> {
  const asked = await Promise.all(options.urls.map((url) => ask(url, options)));
  const silent = asked.flatMap((one) => ('why' in one ? [one] : []));
  const heard = new Map<string, Heard>();
  for (const one of asked) if ('told' in one && !heard.has(one.told.id)) heard.set(one.told.id, one);
  const all = [...heard.values()];
  const found = all.map(({ told }) => told).find(({ item, block }) => item !== null && block !== null);
  const dedupWindow = (all.find(({ told }) => told.role === 'leader') ?? all[0])?.told.dedupWindow;
  const steps = all.flatMap(stepsOf);
  return {
    dedupWindow,
    ...(all.length > 0 && { firstHeight: Math.min(...all.map(({ told }) => told.firstHeight ?? 1)) }),
    uncheckedTo: dedupWindow === null ? 0 : dedupWindow?.evictedHeight,
    key: 'key' in options.wanted ? options.wanted.key : (all.find(({ told }) => told.key !== null)?.told.key ?? null),
    item: found ? { ...found.block!, ...found.item! } : null,
    waits: all.some(
      ({ told }) => told.queued === true || told.submissions.some(({ answeredMs }) => answeredMs === null),
    ),
    leads: all.some(({ told }) => told.role === 'leader'),
    damaged: all.flatMap(({ told }) => (told.damaged ? [told.id] : [])),
    steps: steps.sort((a, b) => a.atMs - b.atMs || ORDER.indexOf(a.what) - ORDER.indexOf(b.what)),
    sources: all.map(({ url, told, aheadMs, errorMs }) => ({
      id: told.id,
      url,
      clockAheadMs: aheadMs,
      clockErrorMs: errorMs,
      rememberedSinceMs: told.rememberedSinceMs,
    })),
    silent,
  };
}

interface Heard {
  url: string;
  told: TraceAnswer;
  aheadMs: number;
  errorMs: number;
}

async function ask(url: string, options: TraceOptions): Promise<Heard | { url: string; why: string }> {
  const { access, wanted, lane, limitMs, wall, signal } = options;
  const query = 'key' in wanted ? { key: wanted.key } : { height: wanted.height, index: wanted.index };
  const before = wall();
  const reply = await callRoute('trace', { ...access, url, query, timeoutMs: limitMs, signal });
  const after = wall();
  if (reply.outcome === 'refused') {
    const { code, message } = reply.error;
    return { url, why: `it answered ${reply.response.status} ${code}: ${message}` };
  }
  if (reply.outcome !== 'accepted') return { url, why: reply.why };
  const said = reply.value;
  if (lane !== null && said.lane !== lane)
    return {
      url,
      why: `it is a sequencer of ${said.lane === DEFAULT_LANE ? 'the default lane' : `lane ${said.lane}`}`,
    };
  const errorMs = Math.ceil((after - before) / 2);
  const aheadMs = Math.round(said.nowMs - (before + after) / 2);
  return { url, told: said, aheadMs, errorMs };
}

/** A difference within the exchange's own length is no difference. */
function stepsOf({ told, aheadMs, errorMs }: Heard): TraceStep[] {
  const { id, block, item, times, submissions } = told;
  const steps: TraceStep[] = [];
  const correction = Math.abs(aheadMs) > errorMs ? aheadMs : 0;
  const add = (ms: number | null | undefined, what: TraceStep['what'], detail: string): void => {
    if (typeof ms === 'number') steps.push({ atMs: ms - correction, sequencer: id, what, detail });
  };
  for (const { receivedMs, from, forwardedTo, answeredMs, answer } of submissions) {
    add(receivedMs, 'received', from === 'client' ? 'from a client' : 'from another sequencer');
    if (forwardedTo !== null) add(receivedMs, 'forwarded', `to ${forwardedTo}`);
    add(answeredMs, 'answered', answer ?? '');
  }
  if (item !== null && block !== null) {
    add(times?.proposedMs, 'proposed', `in block ${block.height}`);
    add(times?.committedMs, 'committed', `block ${block.height}`);
    add(times?.syncedMs, 'synced', `block ${block.height}, to its disk`);
  }
  return steps;
}
