// Keeps the last valid content of secrets and certificates that are read again and again, because a file is missing,
// empty or half written while it is replaced.
import { isDeepStrictEqual } from 'node:util';

interface Entry {
  content: unknown;
  isValid: boolean;
  /** Why the last read did not replace `content`. */
  problem?: Error;
}

export class LastValid {
  readonly #entries = new Map<string, Entry>();

  /**
   * The content of `source` that is in force. It rejects only if the source has never been read. Invalid content is
   * returned until there has been valid content, because a server may not need it, and says so if it does.
   */
  async read<T>(source: string, read: () => Promise<T>, faultOf: (content: T) => Error | undefined): Promise<T> {
    try {
      const content = await read();
      const last = this.#entries.get(source);
      const isKnownValid = last?.isValid === true && isDeepStrictEqual(content, last.content);
      const fault = isKnownValid ? undefined : faultOf(content);
      if (fault !== undefined && last?.isValid) throw fault;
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
  problems(): Error[] {
    return [...this.#entries.values()].flatMap(({ problem }) => problem ?? []);
  }
}
