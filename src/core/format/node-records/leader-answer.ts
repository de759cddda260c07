// What a leader answers to a request, and its text in the field `outcome` of the audit record. Commands and leaders of
// every release read and write these words, so they never change. What stands in `why` and `waits` is for people alone.

export type LeaderAnswer =
  /** The term is at work on it. */
  | { is: 'taken'; waits?: string }
  /** `inOrder`: the nodes of a repair. */
  | { is: 'done'; inOrder?: readonly string[] }
  | { is: 'partly'; inOrder: readonly string[]; why: string }
  | { is: 'refused'; why: string }
  /** Refused, because the repair of this operator is under way. */
  | { is: 'busy'; by: string }
  /** The server that the leader found at an address. */
  | { is: 'reached'; server: string }
  /** The leader did not reach an address. An answer of a later release, in other words, is read as this too. */
  | { is: 'failed'; why: string };

const NO_NODE = 'no node';

export function isRefusal({ is }: LeaderAnswer): boolean {
  return is === 'refused' || is === 'busy';
}

export function answerText(answer: LeaderAnswer): string {
  switch (answer.is) {
    case 'taken':
      return answer.waits === undefined ? 'taken' : `taken, and waits: ${answer.waits}`;
    case 'done':
      return answer.inOrder === undefined ? 'done' : `done: ${answer.inOrder.join(', ')} in order`;
    case 'partly':
      return `partly: ${answer.inOrder.join(', ') || NO_NODE} in order; ${answer.why}`;
    case 'refused':
      return `refused: ${answer.why}`;
    case 'busy':
      return `refused: a repair asked for by ${answer.by} is under way`;
    case 'reached':
      return `reached: ${answer.server}`;
    case 'failed':
      // It has no word of its own, so its reason must not begin like another answer.
      return /^(taken|done|partly|refused|reached|$)/.test(answer.why) ? `failed: ${answer.why}` : answer.why;
  }
}

const nodesIn = (list: string): string[] => (list === '' || list === NO_NODE ? [] : list.split(', '));

/** The first form that fits counts. */
const FORMS: [form: RegExp, answer: (first: string, second: string) => LeaderAnswer][] = [
  [/^taken$/, () => ({ is: 'taken' })],
  [/^taken, and waits: (.*)$/s, (waits) => ({ is: 'taken', waits })],
  [/^done$/, () => ({ is: 'done' })],
  [/^done: (.*) in order$/s, (list) => ({ is: 'done', inOrder: nodesIn(list) })],
  [/^partly: (.*?) in order; (.*)$/s, (list, why) => ({ is: 'partly', inOrder: nodesIn(list), why })],
  [/^refused: a repair asked for by (.*) is under way$/s, (by) => ({ is: 'busy', by })],
  [/^refused: (.*)$/s, (why) => ({ is: 'refused', why })],
  [/^reached: (.*)$/s, (server) => ({ is: 'reached', server })],
];

export function readAnswer(text: string): LeaderAnswer {
  for (const [form, answer] of FORMS) {
    const found = form.exec(text);
    if (found !== null) return answer(found[1] ?? '', found[2] ?? '');
  }
  return { is: 'failed', why: text };
}
