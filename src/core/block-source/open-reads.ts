// The reads of a BlockSource that wait for the same block. There are several only after a copy has been silent.
import { settledWithin } from '../base/pause.js';
import type { Clock, CommittedBlock } from '../ports/ports.js';

/** After this long without a block, another copy is asked too. */
export const SILENCE_MS = 1000;

type Blocks = AsyncIterable<CommittedBlock> | Iterable<CommittedBlock>;

/** It has neither `block` nor `error` if the read has ended. */
interface Answer<Copy> {
  copy: Copy;
  block?: CommittedBlock | undefined;
  error?: unknown;
}

interface OpenRead<Copy> {
  blocks: AsyncGenerator<CommittedBlock>;
  /** The answer that has been requested and not taken. It never rejects. */
  next?: Promise<Answer<Copy>> | undefined;
}

export class OpenReads<Copy> {
  private readonly reads = new Map<Copy, OpenRead<Copy>>();

  get copies(): Copy[] {
    return [...this.reads.keys()];
  }

  open(copy: Copy, read: () => Blocks): void {
    this.reads.set(copy, { blocks: generate(read) });
  }

  /** The first answer of any copy. With a clock, undefined means that all have been silent for SILENCE_MS. */
  async next(clock: Clock | undefined): Promise<Answer<Copy> | undefined> {
    const answers = [...this.reads].map(
      ([copy, read]) =>
        (read.next ??= read.blocks.next().then(
          ({ value }) => ({ copy, block: value as CommittedBlock | undefined }),
          (error: unknown) => ({ copy, error }),
        )),
    );
    const first = answers.length === 1 ? answers[0]! : Promise.race(answers);
    const answer = await (clock ? settledWithin(clock, SILENCE_MS, first) : first);
    if (answer) this.reads.get(answer.copy)!.next = undefined;
    return answer;
  }

  /** A read that is still waiting is not awaited. It ends at its own timeout. */
  async close(copy: Copy): Promise<void> {
    const { blocks, next } = this.reads.get(copy)!;
    this.reads.delete(copy);
    const closed = blocks.return(undefined).catch(() => undefined);
    if (next === undefined) await closed;
  }
}

async function* generate(read: () => Blocks): AsyncGenerator<CommittedBlock> {
  yield* read();
}
