// The outcome of a call whose time ran out. Who decides by it reads `late`; its `cause` is for people.
import type { NodeReply, Step, Unknown } from './types.js';

export function noAnswer(step: Step, limitMs: number): Unknown {
  // What is left of a larger limit is a fraction. People are shown whole milliseconds.
  return { outcome: 'unknown', step, cause: 'no answer', limitMs: Math.round(limitMs), late: 'once' };
}

/** The same node has let a second limit run out. */
export function lateAgain(reply: Unknown): Unknown {
  return { ...reply, cause: 'no answer, twice', late: 'twice' };
}

/** Names the server that has failed, where the node's own address does not show it. */
export function withPeer(reply: Unknown, peer: string): Unknown {
  return reply.peer === undefined ? { ...reply, peer, cause: `${peer}: ${reply.cause}` } : reply;
}

/** Its time ran out once. A connection that was refused says more than that, and is not tried again. */
export function isLate(reply: NodeReply<unknown>): boolean {
  return reply.outcome === 'unknown' && reply.late === 'once';
}

/** The server took the connection, and then let the time run out. A longer limit shows whether it is only slow. */
export function isHanging(reply: NodeReply<unknown>): boolean {
  return (
    reply.outcome === 'unknown' && reply.late !== undefined && (reply.step === 'handshake' || reply.step === 'call')
  );
}

const FAILED_STEP: Record<Step, string> = {
  resolve: 'DNS lookup failed',
  connect: 'connection failed',
  handshake: 'handshake failed',
  load: 'script load failed',
  call: 'request failed',
  reply: 'invalid reply',
};

const LATE_STEP: Partial<Record<Step, string>> = {
  resolve: 'no DNS response',
  connect: 'no connection',
  handshake: 'connected, but no response',
};

/** For example "no response within 100 ms" or "connection failed: ECONNREFUSED". */
export function describeUnknown({ step, cause, limitMs, late, peer }: Unknown): string {
  if (late === undefined) return `${FAILED_STEP[step]}: ${cause}`;
  const missing = LATE_STEP[step] ?? 'no response';
  const attempts = late === 'twice' ? ' in 2 attempts' : '';
  const timeout = limitMs === undefined ? 'in time' : `within ${limitMs} ms`;
  return `${missing} ${timeout}${attempts}${peer ? ` (${peer})` : ''}`;
}
