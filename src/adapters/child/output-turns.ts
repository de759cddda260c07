// The renewal of a lease shares the event loop with the reading of a child. A flood of short lines is seconds of work,
// and so is one line of 16 MiB on a busy machine. So the output is read in steps, and the loop turns between them.
import type { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Interruptible } from '../../core/ports/interruptible.js';
import type { Clock } from '../../core/ports/ports.js';

const SLICE_MS = 10;

/** Resolves when the output has ended, and all of it has been read. */
export async function readInTurns(
  output: Readable,
  clock: Pick<Clock, 'now'>,
  read: (chunk: Buffer) => Interruptible,
): Promise<void> {
  let spentMs = 0;
  for await (const chunk of chunksOf(output)) {
    const steps = read(chunk);
    for (let isDone = false; !isDone;) {
      const beganAt = clock.now();
      isDone = steps.next().done === true;
      spentMs += clock.now() - beganAt;
      if (spentMs < SLICE_MS) continue;
      spentMs = 0;
      await nextTurn();
    }
  }
}

async function* chunksOf(output: Readable): AsyncIterable<Buffer> {
  try {
    yield* output;
  } catch {
    // The end of the process reports a broken pipe.
  }
}
