// Do results and answers agree with the chain? The child (examples/tally.mjs) gives its whole state for each, so the
// chain says what every one must be, on whichever sequencer and after whichever restart. Whether an answer was fresh
// enough is judged in linearizable.ts.
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { only, type Anomaly, type History } from '../history.js';

interface Tally {
  count: number;
  digest: string;
}

export function resultsAndAnswers(history: History): Anomaly[] {
  const results = only(history, 'result');
  const answers = only(history, 'answer');
  if (results.length + answers.length === 0) return [];
  let state: Tally = { count: 0, digest: '' };
  const afterItem = new Map<string, Tally>();
  const afterBlock = new Map([[0, state]]);
  for (const { height, items } of history.chain) {
    for (const { token } of items) {
      const digest = createHash('sha256').update(`${state.digest} ${token}`).digest('hex').slice(0, 16);
      state = { count: state.count + 1, digest };
      if (!afterItem.has(token)) afterItem.set(token, state);
    }
    afterBlock.set(height, state);
  }
  const anomalies: Anomaly[] = [];
  const found = (what: string, ...witness: unknown[]) => anomalies.push({ checker: 'application', what, witness });
  for (const entry of results) {
    const expected = afterItem.get(entry.token);
    if ('result' in entry && !isDeepStrictEqual(entry.result, expected))
      found(`${entry.token} got a result that does not match its position in the chain`, entry, { expected });
  }
  for (const entry of answers) {
    const { who, height, after, answer } = entry;
    const expected = afterBlock.get(height);
    if (!isDeepStrictEqual(answer, expected))
      found(`${who} answered from a state that does not match the chain at height ${height}`, entry, { expected });
    if (after !== null && height < after)
      found(`${who} answered at height ${height}, although the query required height ${after}`, entry);
  }
  return anomalies;
}
