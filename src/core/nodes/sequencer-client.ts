// Asks running sequencers over HTTP for their status, from which a client picks one. It reports the answers and decides
// nothing else.
import { sequencerErrorOf, describeForeignAnswer, parseObject } from '../base/http-answer.js';
import { httpCall, type Agents, type ClientTls, type HttpCall } from '../base/http-call.js';
import type { SequencerStatus } from '../base/ports.js';

export interface SequencerAccess {
  token?: string;
  tls?: ClientTls;
  agents?: Agents;
  /** The lane that is asked for where an address is that of a process with many lanes. */
  lane?: string | undefined;
}

/** The answer of `/v1/status`: what the sequencer says about itself, and the limits of its HTTP server. */
export type RemoteStatus = SequencerStatus & {
  limits: {
    maxBlockBytes: number;
    maxItemBytes: number;
    maxKeyBytes: number;
    maxBatchItems: number;
    maxBodyBytes: number;
  };
  /** What its submit route knows beyond the first two releases (docs/HTTP.md). */
  features?: string[];
};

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
    };

const MAX_STATUS_BYTES = 256 * 1024;
const ASK_KEY_MS = 10_000;
/** Behind a balancer, dead sequencers may have their turns first. */
const ASK_KEY_TRIES = 3;
export const LANE_ADDRESS = /\/lanes\/[^/]+\/?$/;

/** The `url` of the answer is the address to go on with: that of the lane, where `url` is that of its process. */
export async function askStatus(
  url: string,
  access: SequencerAccess & Pick<HttpCall, 'onHang' | 'onStep'> & { onLaneAddress?: (url: string) => void },
  limitMs: number,
  signal?: AbortSignal,
): Promise<StatusAnswer> {
  const answer = await httpCall({
    url,
    path: '/v1/status',
    ...access,
    limitMs,
    connectMs: limitMs,
    maxReplyBytes: MAX_STATUS_BYTES,
    signal,
  });
  if ('untrusted' in answer) return { url, answered: false, why: answer.why, untrusted: true };
  if (answer.outcome !== 'answered') return { url, answered: false, why: answer.why, timedOut: answer.timedOut };
  const said = parseObject(answer.body);
  const error = sequencerErrorOf(said);
  if (error?.code === 'LANE_NOT_FOUND' && access.lane && !LANE_ADDRESS.test(url)) {
    const laneUrl = `${url.replace(/\/+$/, '')}/lanes/${access.lane}`;
    access.onLaneAddress?.(laneUrl);
    return askStatus(laneUrl, access, limitMs, signal);
  }
  if (error) return { url, answered: false, why: `it answered ${answer.status} ${error.code}`, code: error.code };
  const status = said as RemoteStatus | undefined;
  if (
    answer.status !== 200 ||
    typeof status?.id !== 'string' ||
    typeof status.cluster !== 'string' ||
    typeof status.height !== 'number' ||
    typeof status.limits?.maxItemBytes !== 'number'
  ) {
    return { url, answered: false, why: describeForeignAnswer(answer) };
  }
  return { url, answered: true, status };
}

/** Whether this sequencer remembers an item with the key. Undefined when it does not say. */
export async function askKey(
  url: string,
  access: SequencerAccess,
  key: string,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const path = `/v1/trace?key=${encodeURIComponent(key)}`;
  const limits = { limitMs: ASK_KEY_MS, connectMs: ASK_KEY_MS, sliding: true, maxReplyBytes: MAX_STATUS_BYTES };
  for (let tries = 0; tries < ASK_KEY_TRIES; tries++) {
    const answer = await httpCall({ url, path, ...access, ...limits, signal });
    if (answer.outcome !== 'answered' || answer.status >= 500) continue;
    const said = answer.status === 200 ? parseObject(answer.body) : undefined;
    return said?.['key'] === key && said['damaged'] === false ? said['item'] !== null : undefined;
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
  await new Promise<void>((resolve) => {
    if (urls.length === 0) resolve();
    for (const url of urls) {
      void ask(url, access, limitMs, signal).then((answer) => {
        answers.push(answer);
        if (leading(answer) || answers.length === urls.length) resolve();
      });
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
