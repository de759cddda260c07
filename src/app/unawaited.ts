// A forgotten `await`. Node ends the process for a rejection that nobody handles, but only after the kit has replied.
// So a caller would get the result of a half-applied item, all lanes would stop, and no block would be named.
import { setImmediate as nextTurn } from 'node:timers/promises';

/** Those of the work under way. Undefined between two messages. */
let rejections: unknown[] | undefined;

export function watchRejections(): void {
  process.on('unhandledRejection', (reason) => {
    // A program with a listener of its own decides for itself.
    if (process.listenerCount('unhandledRejection') > 1) return;
    if (rejections === undefined) throw reason;
    rejections.push(reason);
  });
}

/** Runs `work`, and also throws if a promise that nobody awaits is rejected meanwhile. Calls may only nest. */
export async function withUnawaited<Value>(work: () => Promise<Value>): Promise<Value> {
  const reasons: unknown[] = [];
  const outer = rejections;
  rejections = reasons;
  try {
    // Node reports rejections at the end of a turn. Those of work that has thrown must not reach the next lane either.
    const value = await work().finally(() => nextTurn());
    if (reasons.length === 0) return value;
    const [cause] = reasons;
    throw new Error(`a promise that was never awaited was rejected: ${String(cause)}`, { cause });
  } finally {
    rejections = outer;
  }
}
