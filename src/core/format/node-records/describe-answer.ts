// A leader's answer to a request, for people. The stored text (leader-answer.ts) cannot change, because every release
// parses it. Pure.
import type { LeaderAnswer } from './leader-answer.js';

export function describeAnswer(answer: LeaderAnswer): string {
  switch (answer.is) {
    case 'taken':
      return answer.waits === undefined ? 'accepted' : `accepted, but waiting (${answer.waits})`;
    case 'done':
      return answer.inOrder?.length ? `repaired ${answer.inOrder.join(', ')}` : 'done';
    case 'partly': {
      const repaired =
        answer.inOrder.length === 0 ? 'no node was repaired' : `repaired only ${answer.inOrder.join(', ')}`;
      return `${repaired} (${answer.why})`;
    }
    case 'refused':
      return `refused (${answer.why})`;
    case 'busy':
      return `refused (a repair by ${answer.by} is in progress)`;
    case 'reached':
      return `the leader reached the Redis server with run id ${answer.server}`;
    case 'failed':
      return answer.why;
  }
}
