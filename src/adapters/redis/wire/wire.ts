// The port that carries commands and replies over one established connection. A command is sent immediately and at
// most once: nothing is queued, and nothing is resent (docs/PROTOCOL.md section 11).
import type { Redis } from 'ioredis';

/** One argument of a command. */
export type Part = string | Buffer | number;

export interface Wire {
  /** The client that opened the connection. */
  readonly redis: Redis;

  /** Called for each published message, after SUBSCRIBE. */
  onMessage: ((channel: string, message: string) => void) | null;

  /**
   * Sends one command now. Rejects at once when the connection is not open. Bulk and simple strings arrive as Buffers,
   * integers as numbers. An error that the server sent rejects, with the name `ReplyError`.
   */
  send(name: string, args: readonly Part[]): Promise<unknown>;

  /** Sends the commands of `work` in as few packets as possible. */
  together<T>(work: () => T): T;
}

/** True for an error that the server itself sent. */
export function isErrorReply(error: unknown): error is Error {
  return error instanceof Error && error.name === 'ReplyError';
}
