// The port through which the engine runs a child process. adapters/child implements it with pipes and signals, and
// the simulator with a child in virtual time.
import type { Interruptible } from './interruptible.js';

export interface SpawnOptions {
  /** Added to the environment of `seq`. */
  env: Record<string, string>;
  /** The longest line that the child may write. */
  maxLineBytes: number;
}

export interface ChildEvents {
  line(text: string): Interruptible;
  /** A line was too long and is skipped. `start` has its first bytes. */
  tooLong(start: string, maxBytes: number): void;
  /** The process and its descendants are gone, and all of its output has been read. */
  ended(how: string, signal?: string | null): void;
}

export interface ChildProcess {
  /** The last lines of its stderr. */
  readonly stderrTail: string | undefined;
  /** Removes the child's arguments from a text that it wrote, before that text leaves the host. */
  readonly maskArguments?: (text: string) => string;
  /** Returns false when the pipe is full: wait for `onDrain`. */
  send(line: string): boolean;
  /** Raises `maxLineBytes` by this many bytes, from the next line on. */
  allowMore(bytes: number): void;
  onDrain(listener: () => void): void;
  /** Ends the process, and resolves once it is gone. */
  end(): Promise<void>;
}

/** Throws if the process cannot be created. It calls no event before it has returned. */
export type SpawnChild = (options: SpawnOptions, events: ChildEvents) => ChildProcess;
