// What a submitter gets for its item: the child's result, or the true reason why there is none (docs/APPLICATIONS.md,
// "Results"). The results themselves are held by results.ts.
import type { ItemResult, UnknownResult } from '../ports/state-machine.js';
import type { Height } from '../protocol/types.js';
import { TOO_MANY_BYTES, type Ack } from './child-messages.js';
import { Results, type ResultMemory } from './results.js';

export class ChildResults {
  private readonly kept: Results;
  /** The block that the present child began with. */
  private openedAt: Height = 0;
  /** The results up to this block were given up while the state was in doubt. */
  private droppedUpTo: Height = 0;

  constructor(
    memory: ResultMemory,
    private readonly warn: ((text: string) => void) | undefined,
  ) {
    this.kept = new Results(memory);
  }

  has(height: Height): boolean {
    return this.kept.has(height);
  }

  /** `pending`: why the state does not include this block yet. It is asked only where no result is kept. */
  at(height: Height, index: number, pending: (height: Height) => string | undefined): ItemResult {
    return this.kept.at(height, index) ?? this.whyNone(height, pending(height));
  }

  opened(height: Height): void {
    this.openedAt = height;
    this.droppedUpTo = 0;
  }

  /** Wrong results do not end the child: every replica would end at the same block, again and again. */
  given(height: Height, items: number, results: Ack['results']): void {
    if (results === undefined) return;
    if (typeof results !== 'string' && results.count === items) {
      if (items > 0) this.kept.keep(height, { line: results.line }, results.texts);
      return;
    }
    const gave = typeof results === 'string' ? results : `${results.count} results`;
    const unknown =
      `the child process returned ${gave} for the ${items === 1 ? 'one item' : `${items} items`} of ` +
      `block ${height}`;
    this.kept.keep(height, { unknown, code: results === TOO_MANY_BYTES ? 'RESULT_TOO_LARGE' : 'RESULT_MALFORMED' });
    this.warn?.(`${unknown}; their submitters get no result`);
  }

  /** Forgets every result. `upTo`: the last block that the present child has applied. */
  drop(upTo: Height): void {
    this.kept.clear();
    this.droppedUpTo = upTo;
  }

  private whyNone(height: Height, pending: string | undefined): UnknownResult {
    if (pending !== undefined) return { unknown: pending, code: 'RESULT_PENDING' };
    if (height <= this.openedAt) {
      const unknown = `the child process of this sequencer started from a state that already included block ${height}`;
      return { unknown, code: 'RESULT_NOT_KEPT' };
    }
    if (height <= this.droppedUpTo) {
      const unknown =
        `the results of block ${height} were dropped while the state of the child process was suspected ` +
        'of having diverged';
      return { unknown, code: 'RESULT_NOT_KEPT' };
    }
    return { unknown: `the child process gave no results for block ${height}`, code: 'RESULT_NOT_GIVEN' };
  }
}
