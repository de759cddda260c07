// The terminal while a live screen has it: drawing, size, suspension, and its restoration at every kind of end. Ink
// draws into a stream of this program and never into the terminal, which gets only the rows that changed (screen.ts).
import { setImmediate } from 'node:timers/promises';
import type { render as Render } from 'ink';
import type { ReactNode } from 'react';
import { FrameSink } from '../frame-sink.js';
import { Screen, terminalOf } from '../screen.js';
import type { Size } from '../size.js';

export interface TerminalOptions {
  stdin: NodeJS.ReadStream;
  stdout: NodeJS.WriteStream;
  signal: AbortSignal;
}

/** `switch`: another screen follows, so no last words are left. */
export type SessionEnd = 'quit' | 'interrupt' | 'signal' | 'switch';

interface Content {
  lastWords(): string[];
  resized(size: Size): void;
  /** The process has the terminal again, after Ctrl-Z or an action. */
  resumed(): void;
}

export function sizeOf(stdout: NodeJS.WriteStream): Size {
  return { columns: stdout.columns || 80, rows: stdout.rows || 24 };
}

export class LiveTerminal {
  finish: (end: SessionEnd) => void = () => undefined;
  /** The terminal is restored before the error is shown. */
  fail: (error: unknown) => void = () => undefined;
  private readonly screen: Screen;
  private sink: FrameSink | null = null;
  /** Null once the session has ended. */
  private attach: (() => void) | null = null;
  /** Null while Ink does not have the keyboard. */
  private detach: (() => void) | null = null;
  private lent: Promise<void> | undefined;
  private readonly ended = new Promise<SessionEnd>((resolve, reject) => {
    this.finish = resolve;
    this.fail = reject;
  });

  constructor(
    private readonly options: TerminalOptions,
    private readonly content: Content,
  ) {
    const { fd } = options.stdout as NodeJS.WriteStream & { fd: number };
    this.screen = new Screen(terminalOf(fd), () => content.lastWords());
  }

  /** Draws `root` and starts `work`, until `finish`, `fail`, a signal or the end of the input. */
  async show(render: typeof Render, root: ReactNode, work: () => Promise<void>): Promise<SessionEnd> {
    const { signal } = this.options;
    if (signal.aborted) return 'signal';
    signal.addEventListener('abort', this.onAbort);
    this.attach = () => this.mount(render, root);
    this.attach();
    try {
      work().catch(this.fail);
      const end = await this.ended;
      if (end === 'switch') this.screen.pause();
      return end;
    } finally {
      this.attach = null;
      await this.lent;
      this.detach?.();
      this.screen.leave();
      signal.removeEventListener('abort', this.onAbort);
    }
  }

  /** Gives the normal screen and the keyboard to `task`, and takes them back afterwards. Polling goes on meanwhile. */
  lend(task: () => Promise<void>): void {
    if (this.detach === null) return;
    this.screen.pause();
    this.detach();
    this.lent = this.runLent(task).catch(this.fail);
  }

  private async runLent(task: () => Promise<void>): Promise<void> {
    // Node stops reading the terminal only at a pause that follows the removal of Ink's listener.
    await setImmediate();
    this.options.stdin.pause();
    await task();
    await setImmediate();
    if (this.attach === null) return;
    this.attach();
    this.redraw();
    this.content.resumed();
  }

  private mount(render: typeof Render, root: ReactNode): void {
    const { stdin, stdout } = this.options;
    const sink = Object.assign(new FrameSink((frame) => this.screen.draw(frame)), sizeOf(stdout));
    this.sink = sink;
    this.listen('on');
    this.screen.enter();
    const app = render(root, {
      stdout: sink as unknown as NodeJS.WriteStream,
      stderr: sink as unknown as NodeJS.WriteStream,
      stdin,
      debug: true,
      exitOnCtrlC: false,
      patchConsole: false,
      isScreenReaderEnabled: false,
    });
    app.waitUntilExit().catch(this.fail);
    this.detach = () => {
      this.detach = null;
      sink.close();
      app.unmount();
      if (stdin.isTTY) stdin.setRawMode(false);
      this.listen('off');
    };
  }

  bell(): void {
    this.screen.raw('\u0007');
  }

  /** Returns what to tell the operator. */
  copy(text: string): string {
    this.screen.raw(`\u001b]52;c;${Buffer.from(text).toString('base64')}\u0007`);
    return `sent to the clipboard: ${text}`;
  }

  readonly redraw = (): void => {
    const size = sizeOf(this.options.stdout);
    if (this.sink !== null) Object.assign(this.sink, size);
    this.screen.forget();
    this.content.resized(size);
  };

  readonly suspend = (): void => {
    this.screen.pause();
    this.options.stdin.setRawMode(false);
    process.kill(process.pid, 'SIGSTOP');
  };

  private listen(how: 'on' | 'off'): void {
    // Also runs after a crash: every end of the process emits `exit`.
    process[how]('exit', this.leave);
    process[how]('SIGTSTP', this.suspend);
    process[how]('SIGCONT', this.resume);
    this.options.stdout[how]('resize', this.redraw);
    this.options.stdin[how]('end', this.onAbort);
  }

  private readonly leave = (): void => this.screen.leave();

  private readonly onAbort = (): void => this.finish('signal');

  private readonly resume = (): void => {
    this.options.stdin.setRawMode(true);
    this.screen.enter();
    this.redraw();
    this.content.resumed();
  };
}
