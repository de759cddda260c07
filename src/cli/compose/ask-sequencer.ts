// How a diagnosis calls a silent sequencer.
import { laneAddress } from '../../core/format/heartbeat/process-lane.js';
import type { AskSequencer } from '../../core/inspect/view/sequencers/silent-sequencers.js';
import type { CallerAccess } from './caller.js';

/** A paused process or a lost host delays the report by this much. */
const TIMEOUT_MS = 500;
/** A command that keeps running must notice when a paused process is killed. */
const ANSWER_TTL_MS = 2000;

/** Keeps each address's answer for a moment, so one lane of a fleet's process stands for all of them. */
export function sequencerAsker(readAccess: () => Promise<CallerAccess>, signalOf: () => AbortSignal): AskSequencer {
  const answers = new Map<string, ReturnType<AskSequencer>>();
  const ask = async (url: string, lane: string): ReturnType<AskSequencer> => {
    const { callRoute } = await import('../../core/sequencer-api/call-route.js');
    // The report on the nodes does not depend on these files.
    const { token, ...access } = await readAccess().catch((): Partial<CallerAccess> => ({}));
    let hangs = false;
    const call = {
      ...access,
      url: lane === '' ? url : laneAddress(url, lane),
      timeoutMs: TIMEOUT_MS,
      signal: signalOf(),
      onHang: () => (hangs = true),
    };
    // Any program may listen at the address now, so only one that responds like a sequencer gets the token.
    let reply = await callRoute('getStatus', call);
    if (reply.outcome === 'refused' && token !== undefined) reply = await callRoute('getStatus', { ...call, token });
    if (reply.outcome === 'accepted') return reply.value;
    return hangs ? 'hangs' : undefined;
  };
  return (url, lane) => {
    const forgetLater = (): unknown => setTimeout(() => answers.delete(url), ANSWER_TTL_MS).unref();
    return answers.getOrInsertComputed(url, () => ask(url, lane).finally(forgetLater));
  };
}
