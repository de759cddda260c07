// Keeps the last valid content of secrets and certificates that are read again and again, because a file is missing,
// empty or half written while it is replaced.
import { isDeepStrictEqual } from 'node:util';
import { settledWithin } from '../base/pause.js';
import { systemClock } from '../base/system-clock.js';

/** How long a caller waits for a source whose earlier content is known. */
const FRESH_CONTENT_MS = 100;

interface Entry {
  content: unknown;
  isValid: boolean;
  /** Why the last read did not replace `content`. */
  problem?: Error;
}

export class LastValid {
  /** Counts how often the content in force has been replaced. */
  revision = 0;
  readonly #entries = new Map<string, Entry>();
  /** At most one read for each source. `waited` resolves when it has ended, or is no longer worth waiting for. */
  readonly #reads = new Map<string, { ended: Promise<unknown>; waited: Promise<unknown> }>();

  /**
   * The content of `source` that is in force. It rejects only if the source has never been read. Invalid content is
   * returned until there has been valid content, because a server may not need it, and says so if it does. A slow
   * read goes on in the background, and a later call gets its content.
   */
  async read<T>(source: string, read: () => Promise<T>, faultOf: (content: T) => Error | undefined): Promise<T> {
    if (!this.#entries.has(source)) return this.#update(source, read, faultOf);
    if (!this.#reads.has(source)) {
      const ended = this.#update(source, read, faultOf).finally(() => this.#reads.delete(source));
      this.#reads.set(source, { ended, waited: settledWithin(systemClock, FRESH_CONTENT_MS, ended) });
    }
    await this.#reads.get(source)!.waited;
    return this.#entries.get(source)!.content as T;
  }

  /** Resolves when the reads in the background have ended. */
  async settled(): Promise<void> {
    await Promise.all([...this.#reads.values()].map(({ ended }) => ended));
  }

  async #update<T>(source: string, read: () => Promise<T>, faultOf: (content: T) => Error | undefined): Promise<T> {
    try {
      const content = await read();
      const last = this.#entries.get(source);
      const isKnownValid = last?.isValid === true && isDeepStrictEqual(content, last.content);
      const fault = isKnownValid ? undefined : faultOf(content);
      if (fault !== undefined && last?.isValid) throw fault;
      if (last !== undefined && !isDeepStrictEqual(content, last.content)) this.revision += 1;
      this.#entries.set(source, { content, isValid: fault === undefined });
      return content;
    } catch (error) {
      const last = this.#entries.get(source);
      if (last === undefined) throw error;
      last.problem = error as Error;
      return last.content as T;
    }
  }

  /** One for each source whose present content is not in force. */
  problems(sources: Iterable<string> = this.#entries.keys()): Error[] {
    return [...sources].flatMap((source) => this.#entries.get(source)?.problem ?? []);
  }
}
