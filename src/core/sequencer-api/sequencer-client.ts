// Asks running sequencers over HTTP for their status, from which a client picks one. It reports the answers and decides
// nothing else.
import { TOO_MANY_REQUESTS, type Gateway } from '../net/gateway.js';
import type { ClientTls, HttpCall } from '../net/http-call.js';
import type { Lender } from '../net/http-pool.js';
import { laneAddress } from '../format/heartbeat/process-lane.js';
import { callRoute } from './call-route.js';
import { REPLICATION_HEADER } from './peer-feed.js';
import type { RemoteStatus } from './sequencer-routes.js';
import { DEFAULT_LANE } from '../text/default-lane.js';

export type { RemoteStatus };

export interface SequencerAccess {
  token?: string;
  tls?: ClientTls;
  agents?: Lender;
  gateway?: Gateway;
  /** The lane that is asked for where an address is that of a process with many lanes. */
  lane?: string | undefined;
  /** A process that does not run the lane is asked to look it up in the registry. */
  checksRegistry?: boolean;
}

/**
 * `code`: a sequencer answered with this error. `stranger`: the status of a sequencer of another cluster or lane.
 * Nothing may be sent to it. `timedOut`: it was silent until a limit had passed. `untrusted`: see HttpAnswer.
 */
export type StatusAnswer =
  | { url: string; answered: true; status: RemoteStatus }
  | {
      url: string;
      answered: false;
      why: string;
      code?: string;
      stranger?: RemoteStatus;
      timedOut?: true;
      untrusted?: true;
      /** A gateway has answered 429, which says nothing about the sequencer. */
      throttled?: true;
      /** The registry has confirmed that the lane does not exist. */
      unregistered?: true;
    };

const ASK_KEY_MS = 10_000;
/** Behind a balancer, dead sequencers may have their turns first. */
const ASK_KEY_TRIES = 3;
export const LANE_ADDRESS = /\/lanes\/[^/]+\/?$/;

/** The `url` of the answer is the address to go on with: that of the lane, where `url` is that of its process. */
export async function askStatus(
  url: string,
  access: SequencerAccess & Pick<HttpCall, 'onHang' | 'onStep' | 'headers'> & { onLaneAddress?: (url: string) => void },
  limitMs: number,
  signal?: AbortSignal,
): Promise<StatusAnswer> {
  const query = access.checksRegistry ? { registry: true } : undefined;
  const reply = await callRoute('getStatus', { url, query, ...access, timeoutMs: limitMs, signal });
  if (reply.outcome === 'accepted') {
    const own = { url, answered: true, status: reply.value } as const;
    if (!access.lane || reply.value.lane !== DEFAULT_LANE || LANE_ADDRESS.test(url)) return own;
    // A process that serves the default lane may serve named lanes too. If it does not, the caller sees the mismatch.
    const named = await askStatus(laneAddress(url, access.lane), access, limitMs, signal);
    if (!named.answered && named.code === 'LANE_NOT_FOUND' && !named.unregistered) return own;
    access.onLaneAddress?.(named.url);
    return named;
  }
  if (reply.outcome === 'foreign' && reply.response.status === TOO_MANY_REQUESTS)
    return { url, answered: false, why: reply.why, throttled: true };
  if (reply.outcome === 'foreign') return { url, answered: false, why: reply.why };
  if ('untrusted' in reply) return { url, answered: false, why: reply.why, untrusted: true };
  if (reply.outcome !== 'refused') return { url, answered: false, why: reply.why, timedOut: reply.timedOut };
  const { code } = reply.error;
  if (code === 'LANE_NOT_FOUND' && access.lane && !LANE_ADDRESS.test(url)) {
    const address = laneAddress(url, access.lane);
    access.onLaneAddress?.(address);
    return askStatus(address, access, limitMs, signal);
  }
  // Only the sequencer can say what is wrong with a certificate.
  const reason = code === 'CERTIFICATE_NEEDED' ? ` (${reply.error.why})` : '';
  const why = `it answered ${reply.response.status} ${code}${reason}`;
  return { url, answered: false, why, code, ...(reply.error.facts['exists'] === false && { unregistered: true }) };
}

/** As `askStatus`, for a caller that needs this process's own copy. A lane that it only relays is LANE_NOT_FOUND. */
export const askStoreStatus: typeof askStatus = (url, access, timeoutMs, signal) =>
  askStatus(url, { ...access, headers: { [REPLICATION_HEADER]: '1' } }, timeoutMs, signal);

/** Whether this sequencer remembers an item with the key. Undefined when it does not say. */
export async function askKey(
  url: string,
  access: SequencerAccess,
  key: string,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const call = { url, ...access, query: { key }, timeoutMs: ASK_KEY_MS, sliding: true, signal };
  for (let tries = 0; tries < ASK_KEY_TRIES; tries++) {
    const reply = await callRoute('trace', call);
    if (!('response' in reply) || reply.response.status >= 500) continue;
    const trace = reply.outcome === 'accepted' ? reply.value : undefined;
    return trace?.key === key && trace.damaged === false ? trace.item !== null : undefined;
  }
  return undefined;
}

/** The addresses of `access.lane`, each once. An address that does not answer stays as it is. */
export async function laneAddresses(
  urls: readonly string[],
  access: SequencerAccess,
  limitMs: number,
): Promise<string[]> {
  const ofLane = async (url: string): Promise<string> =>
    !access.lane || LANE_ADDRESS.test(url) ? url : (await askStatus(url, access, limitMs)).url;
  return [...new Set(await Promise.all(urls.map(ofLane)))];
}

export interface Choice {
  /** The best sequencer to send to. undefined when none can take items now. */
  target?: { url: string; status: RemoteStatus };
  answers: StatusAnswer[];
}

/**
 * Asks all sequencers at once. A leader with lease left is chosen as soon as it answers, so a hung sequencer delays
 * nobody. Otherwise it waits until all have answered or run out of time. Then it chooses one that is about to lead, a
 * follower that sees a leader with an address, or one that could lead. The last kind keeps the items until somebody
 * leads.
 */
export async function chooseSequencer(
  urls: readonly string[],
  access: SequencerAccess,
  limitMs: number,
  signal: AbortSignal,
  ask: typeof askStatus = askStatus,
): Promise<Choice> {
  const answers: StatusAnswer[] = [];
  const leading = (answer: StatusAnswer) =>
    answer.answered && answer.status.role === 'leader' && answer.status.leaseMs > 0;
  await new Promise<void>((resolve, reject) => {
    if (urls.length === 0) resolve();
    for (const url of urls) {
      ask(url, access, limitMs, signal)
        .then((answer) => {
          answers.push(answer);
          if (leading(answer) || answers.length === urls.length) resolve();
        })
        .catch(reject);
    }
  });
  const up = answers.filter((answer) => answer.answered);
  const best =
    up.filter(leading).sort((a, b) => b.status.epoch - a.status.epoch)[0] ??
    up.find(({ status }) => status.role === 'promoting') ??
    up
      .filter(
        ({ status }) =>
          status.role === 'follower' &&
          status.leader !== null &&
          status.leader.id !== status.id &&
          status.leader.url !== '',
      )
      .sort((a, b) => (b.status.leader?.epoch ?? 0) - (a.status.leader?.epoch ?? 0))[0] ??
    up.find(({ status }) => status.role === 'follower' && status.leader === null && status.ready);
  return { answers: [...answers], ...(best ? { target: { url: best.url, status: best.status } } : {}) };
}
