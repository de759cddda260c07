// The confirmed head: asks the leader, and waits for one.
import { EXIT, SeqError } from '../core/errors.js';
import { errorWord, inBetween, parseObject } from '../core/http-answer.js';
import { httpCall } from '../core/http-call.js';
import { LANE_ADDRESS, type StatusAnswer } from '../core/nodes/sequencer-client.js';
import { isLessPrivate } from '../core/nodes/forwarding-addresses.js';
import { Patience, noSequencer } from './retry.js';
import { refuseHopeless, whyNobody, type Sequencers } from './sequencers.js';
import type { ConfirmedHead } from './types.js';

const HEAD_MS = 10_000;
const MAX_REPLY_BYTES = 64 * 1024;

type Up = Extract<StatusAnswer, { answered: true }>;

export async function confirmedHead(
  sequencers: Sequencers,
  giveUpMs: number,
  signal: AbortSignal,
): Promise<ConfirmedHead> {
  const patience = new Patience(giveUpMs, signal);
  for (;;) {
    if (signal.aborted) throw interrupted();
    const answers = await sequencers.ask(signal);
    if (signal.aborted) throw interrupted();
    refuseHopeless(answers);
    const up = answers.flatMap((answer) => (answer.answered ? [answer] : []));
    if (up[0]) sequencers.meet(up[0].status);
    const answer = (await askLeader(up, sequencers, signal)) ?? whyNobody(answers);
    if (typeof answer !== 'string') return answer;
    if (signal.aborted) throw interrupted();
    if (patience.isOver) {
      if (up.length === 0) throw noSequencer(giveUpMs, answer);
      throw new SeqError({
        code: 'NOT_CONFIRMED',
        exit: EXIT.tryAgain,
        message: `the committed head could not be confirmed for ${giveUpMs} ms`,
        why: answer,
        changed: 'nothing',
        next: [],
        retryable: true,
      });
    }
    await patience.wait();
  }
}

/** Asks the leader: one that was given, or the one that a follower names. Null when nobody names one. */
async function askLeader(
  up: readonly Up[],
  sequencers: Sequencers,
  signal: AbortSignal,
): Promise<ConfirmedHead | string | null> {
  const leading = up.filter(({ status }) => status.role === 'leader' && status.leaseMs > 0);
  const [first] = leading.sort((a, b) => b.status.epoch - a.status.epoch);
  if (first) return askHead(first.url, sequencers, signal);
  const seen = up.flatMap(({ url: from, status: { leader, id } }) =>
    leader !== null && leader.id !== id && leader.url !== '' ? [{ ...leader, from }] : [],
  );
  const [named] = seen.sort((a, b) => b.epoch - a.epoch);
  if (named === undefined) return null;
  // A process that is being drained answers with LANE_MOVED, and later calls need that when it has ended.
  if (LANE_ADDRESS.test(named.from)) await askHead(named.from, sequencers, signal);
  if (sequencers.access.token !== undefined && isLessPrivate(named.from, named.url))
    return `${named.id} leads at ${named.url}, and the token is not sent without TLS`;
  // A head does not say of which chain it is.
  const there = await sequencers.askOne(named.url, signal);
  return there.answered ? askHead(there.url, sequencers, signal) : whyNobody([there]);
}

/** The head, or why it is not known. */
async function askHead(
  url: string,
  { access, forwarding }: Sequencers,
  signal: AbortSignal,
): Promise<ConfirmedHead | string> {
  const answer = await httpCall({
    url,
    path: '/v1/head',
    ...access,
    limitMs: HEAD_MS,
    connectMs: HEAD_MS,
    maxReplyBytes: MAX_REPLY_BYTES,
    signal,
  });
  if (answer.outcome !== 'answered') return answer.why;
  const said = parseObject(answer.body);
  const error = errorWord(said);
  if (error) forwarding.heed(url, error);
  if (error) return `${error.message} (${error.why})`;
  const { height, hash, epoch } = said ?? {};
  return answer.status === 200 &&
    Number.isSafeInteger(height) &&
    Number.isSafeInteger(epoch) &&
    typeof hash === 'string' &&
    /^[0-9a-f]{64}$/.test(hash)
    ? { height: height as number, hash, epoch: epoch as number }
    : inBetween(answer);
}

function interrupted(): SeqError {
  return new SeqError({
    code: 'INTERRUPTED',
    exit: EXIT.sigint,
    message: 'the call was ended by its signal',
    why: 'the caller asked for it',
    changed: 'nothing',
    next: [],
    retryable: true,
  });
}
