// Runs Ink on streams of its own. The caller supplies the keys and gets whole frames, so it can hand the real terminal
// to another process while the React tree stays mounted.
import { EventEmitter } from 'node:events';
import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { render } from 'ink';
import type { ReactNode } from 'react';

export interface MountedApp {
  /** Resolves when the keys have been handled. */
  type(input: string): Promise<void>;
  /** Runs `task` after the keys that were typed before it, and before any later key. */
  afterKeys(task: () => void): Promise<void>;
  discardKeys(): void;
  unmount(): void;
}

const KEY = /\u001b\[[0-?]*[ -/]*[@-~]|\u001bO[A-Z]|./gsu;
const MAX_QUEUED_KEYS = 100;
/** Ink would hold a bare Esc back, and join it with the next key. The kitty protocol has a complete sequence for it. */
const KITTY_ESCAPE = '\u001b[27u';
/** Turns of the event loop: Ink reads the key, then React changes the focus and runs the effects. */
const TURNS_PER_KEY = 4;
const noop = (): void => undefined;

export function mount(
  root: ReactNode,
  output: { columns(): number; onFrame(frame: string): void; onError(error: unknown): void },
): MountedApp {
  let isMounted = true;
  let frame: string | null = null;
  const flush = (): void => {
    if (isMounted && frame !== null) output.onFrame(frame);
    frame = null;
  };
  const stdout = Object.assign(new EventEmitter(), {
    rows: Infinity,
    // A panel is measured before it is filled, so only the last frame of an update is complete.
    write(text: string, done?: () => void): void {
      frame = text;
      queueMicrotask(flush);
      done?.();
    },
  });
  Object.defineProperty(stdout, 'columns', { get: output.columns });
  const stdin = Object.assign(new Readable({ read: noop }), { isTTY: true, setRawMode: noop, ref: noop, unref: noop });
  const app = render(root, {
    stdin: stdin as unknown as NodeJS.ReadStream,
    stdout: stdout as unknown as NodeJS.WriteStream,
    stderr: stdout as unknown as NodeJS.WriteStream,
    // In this mode Ink writes each frame whole and at once, also when it believes that it runs in CI.
    debug: true,
    exitOnCtrlC: false,
    patchConsole: false,
    isScreenReaderEnabled: false,
  });
  app.waitUntilExit().catch(output.onError);

  // Fast typing arrives in one chunk, but each key must reach the components that the key before it has opened.
  let queue: (string | (() => void))[] = [];
  let drained = settle();
  const drain = async (): Promise<void> => {
    while (isMounted && queue.length > 0) {
      const next = queue.shift()!;
      if (typeof next === 'string') stdin.push(next === '\u001b' ? KITTY_ESCAPE : next);
      else next();
      await settle();
    }
  };
  const enqueue = (more: typeof queue): Promise<void> => {
    queue = [...queue, ...more].slice(0, MAX_QUEUED_KEYS);
    return (drained = drained.then(drain));
  };
  return {
    type: (input) => enqueue(input.match(KEY) ?? []),
    afterKeys: (task) => enqueue([task]),
    discardKeys: () => (queue = []),
    unmount() {
      isMounted = false;
      app.unmount();
    },
  };
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < TURNS_PER_KEY; turn += 1) await setImmediate();
}
