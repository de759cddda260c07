// The terminal while a live screen has it: drawing, size, suspension, and its restoration at every kind of end. Ink
// draws into a stream of this program and never into the terminal, which gets only the rows that changed (screen.ts).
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
  /** The process goes on after Ctrl-Z. */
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
  private readonly sink = new FrameSink((frame) => this.screen.draw(frame));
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
    Object.assign(this.sink, sizeOf(options.stdout));
  }

  /** Draws `root` and starts `work`, until `finish`, `fail`, a signal or the end of the input. */
  async show(render: typeof Render, root: ReactNode, work: () => Promise<void>): Promise<SessionEnd> {
    const { stdin, signal } = this.options;
    if (signal.aborted) return 'signal';
    this.listen('on');
    signal.addEventListener('abort', this.onAbort);
    this.screen.enter();
    const app = render(root, {
      stdout: this.sink as unknown as NodeJS.WriteStream,
      stderr: this.sink as unknown as NodeJS.WriteStream,
      stdin,
      debug: true,
      exitOnCtrlC: false,
      patchConsole: false,
      isScreenReaderEnabled: false,
    });
    app.waitUntilExit().then(() => this.finish('quit'), this.fail);
    try {
      work().catch(this.fail);
      const end = await this.ended;
      if (end === 'switch') this.screen.pause();
      return end;
    } finally {
      this.sink.close();
      app.unmount();
      if (stdin.isTTY) stdin.setRawMode(false);
      this.screen.leave();
      this.listen('off');
      signal.removeEventListener('abort', this.onAbort);
    }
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
    Object.assign(this.sink, size);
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
