// The bytes of a job's input, which are examined before they are submitted. A file is simply read again. Of a pipe,
// the part that was examined is kept in memory.
import { fstatSync } from 'node:fs';
import { settledWithin } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import { SeqError } from '../../core/errors/errors.js';
import { readSource, type SourceIdentity } from '../../core/submit/source.js';
import { asLines } from '../../core/submit/text-form.js';

/** A pipe may be a live stream, whose first items must not wait for later ones. */
const PIPE_PREVIEW_MS = 1000;
const PIPE_PREVIEW_BYTES = 64 * 1024 * 1024;

export interface JobInput {
  /** All of a file, or what a pipe delivers within the limits above. It consumes nothing. */
  preview: () => AsyncIterable<Buffer>;
  /** The whole input. A pipe can be read only once. */
  read: () => AsyncIterable<Buffer>;
}

export function openInput(source: SourceIdentity, signal: AbortSignal): JobInput {
  const open = (): AsyncIterable<Buffer> =>
    source.path === '' ? (process.stdin as AsyncIterable<Buffer>) : readSource(source);
  if (source.size === null) return previewable(open, signal);
  return {
    read: open,
    async *preview(): AsyncGenerator<Buffer> {
      for await (const chunk of open()) {
        signal.throwIfAborted();
        yield chunk;
      }
    },
  };
}

/** The same input as --text reads it. */
export function convertToLines(raw: JobInput): JobInput {
  return {
    read: () => asLines(raw.read()),
    async *preview(): AsyncGenerator<Buffer> {
      try {
        yield* asLines(raw.preview());
      } catch (error) {
        // The preview of a pipe may end inside a character. `read` reports text that is really invalid.
        if (!(error instanceof SeqError && error.code === 'NOT_TEXT')) throw error;
      }
    },
  };
}

/** True for `< FILE`. A here-document may be a file too, but it has no name. */
export function isStdinNamedFile(): boolean {
  const stats = fstatSync(0);
  return stats.isFile() && stats.nlink > 0;
}

function previewable(open: () => AsyncIterable<Buffer>, signal: AbortSignal): JobInput {
  const held: Buffer[] = [];
  let heldBytes = 0;
  let iterator: AsyncIterator<Buffer> | undefined;
  let pending: Promise<IteratorResult<Buffer>> | undefined;
  let waitedMs = 0;
  const next = (): Promise<IteratorResult<Buffer>> =>
    (pending ??= (iterator ??= open()[Symbol.asyncIterator]()).next());
  return {
    async *preview(): AsyncGenerator<Buffer> {
      yield* held;
      while (heldBytes < PIPE_PREVIEW_BYTES && waitedMs < PIPE_PREVIEW_MS) {
        signal.throwIfAborted();
        // The wait for the first byte does not count, because the writer may take long to start.
        const hasBegun = heldBytes > 0;
        const startedAt = performance.now();
        // `read` reports a failure, after the items before it.
        const arrival = next().catch(() => undefined);
        const result = await (hasBegun ? settledWithin(systemClock, PIPE_PREVIEW_MS - waitedMs, arrival) : arrival);
        if (hasBegun) waitedMs += performance.now() - startedAt;
        if (result === undefined || result.done) return;
        pending = undefined;
        held.push(result.value);
        heldBytes += result.value.length;
        yield result.value;
      }
    },
    async *read(): AsyncGenerator<Buffer> {
      try {
        while (held.length > 0) yield held.shift()!;
        for (let result = await next(); !result.done; result = await next()) {
          pending = undefined;
          yield result.value;
        }
      } finally {
        await iterator?.return?.();
      }
    },
  };
}
