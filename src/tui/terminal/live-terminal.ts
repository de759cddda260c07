// The real terminal while the live screen has it: raw mode, size, suspension, and its restoration at every kind of end.
import { setImmediate } from 'node:timers/promises';
import type { ReactNode } from 'react';
import type { Size } from '../model/state.js';
import { InputDecoder, type Input } from './input.js';
import { canSuspendJob, suspend } from './job-control.js';
import { mount, type MountedApp } from './mount.js';
import { Screen, terminalOf } from './screen.js';
import { applyTheme, type Theme } from './theme.js';

export interface TerminalOptions {
  stdin: NodeJS.ReadStream;
  stdout: NodeJS.WriteStream & { fd: number };
  signal: AbortSignal;
  theme: Theme;
}

export type SessionEnd = 'quit' | 'interrupt' | 'signal';

interface Listener {
  /** The lines that stay on the normal screen. */
  summary(): string[];
  onResize(size: Size): void;
  /** The process has the terminal again, after Ctrl-Z or an action. */
  onResume(): void;
  onPaste(text: string): void;
  /** Ctrl-Z was pressed where no shell could take over. */
  onSuspendRefused(): void;
}

const CTRL = { c: '\u0003', l: '\u000c', z: '\u001a' };

export function sizeOf(stdout: NodeJS.WriteStream): Size {
  return { columns: stdout.columns || 80, rows: stdout.rows || 24 };
}

export class LiveTerminal {
  finish: (end: SessionEnd) => void = () => undefined;
  /** The terminal is restored before the error is shown. */
  fail: (error: unknown) => void = () => undefined;
  private readonly ended = new Promise<SessionEnd>((resolve, reject) => {
    this.finish = resolve;
    this.fail = reject;
  });
  private readonly screen: Screen;
  private readonly decoder = new InputDecoder();
  private inputTimer: NodeJS.Timeout | undefined;
  private app: MountedApp | undefined;
  private lent: Promise<void> | undefined;

  constructor(
    private readonly options: TerminalOptions,
    private readonly listener: Listener,
  ) {
    this.screen = new Screen(terminalOf(options.stdout.fd), () => listener.summary());
  }

  /** Draws `root` until `finish`, `fail`, a signal or the end of the input. */
  async show(root: ReactNode): Promise<SessionEnd> {
    const { signal, stdout, theme } = this.options;
    if (signal.aborted) return 'signal';
    signal.addEventListener('abort', this.onAbort);
    try {
      this.acquire();
      this.app = mount(root, {
        columns: () => sizeOf(stdout).columns,
        onFrame: (frame) => this.screen.draw(applyTheme(frame, theme)),
        onError: this.fail,
      });
      return await this.ended;
    } finally {
      this.app?.unmount();
      this.app = undefined;
      await this.lent;
      this.screen.leave();
      this.release();
      signal.removeEventListener('abort', this.onAbort);
    }
  }

  /** Gives the normal screen and the keyboard to `task`, and takes them back afterwards. Polling goes on meanwhile. */
  lend(task: () => Promise<void>): void {
    this.app?.discardKeys();
    this.screen.pause();
    this.release();
    this.screen.scrollAway(sizeOf(this.options.stdout).rows);
    this.lent = this.runLent(task).catch(this.fail);
  }

  bell(): void {
    this.screen.raw('\u0007');
  }

  copy(text: string): void {
    this.screen.raw(`\u001b]52;c;${Buffer.from(text).toString('base64')}\u0007`);
  }

  private async runLent(task: () => Promise<void>): Promise<void> {
    // Node.js stops reading the terminal one tick after a pause.
    await setImmediate();
    await task();
    await setImmediate();
    if (this.app === undefined) return;
    this.acquire();
    this.resume();
  }

  private acquire(): void {
    this.listen('on');
    this.options.stdin.setRawMode(true).setEncoding('utf8').resume();
    this.screen.enter();
  }

  private release(): void {
    this.options.stdin.setRawMode(false).pause();
    this.listen('off');
    clearTimeout(this.inputTimer);
    this.decoder.flush();
  }

  private listen(how: 'on' | 'off'): void {
    const { stdin, stdout } = this.options;
    // Also runs after a crash, because every end of the process emits `exit`.
    process[how]('exit', this.leave);
    process[how]('SIGTSTP', this.onSigtstp);
    process[how]('SIGCONT', this.resume);
    stdout[how]('resize', this.redraw);
    stdin[how]('data', this.onInput);
    stdin[how]('end', this.onAbort);
    stdin[how]('error', this.onAbort);
  }

  private readonly onInput = (chunk: string): void => {
    clearTimeout(this.inputTimer);
    const inputs = this.decoder.feed(chunk);
    const { timeoutMs } = this.decoder;
    this.inputTimer = timeoutMs === null ? undefined : setTimeout(this.onSilence, timeoutMs);
    this.handle(inputs);
  };

  /** After a slow frame, a timer fires before the input that is already waiting has been read. */
  private readonly onSilence = (): void => {
    const timer = this.inputTimer;
    void setImmediate().then(() => timer === this.inputTimer && this.handle(this.decoder.flush()));
  };

  private handle(inputs: readonly Input[]): void {
    const has = (key: string): boolean => inputs.some((input) => input.type === 'key' && input.key === key);
    if (has(CTRL.c)) return this.finish('interrupt');
    if (has(CTRL.z)) return canSuspendJob() ? this.suspend('job') : this.listener.onSuspendRefused();
    if (has(CTRL.l)) this.redraw();
    for (const input of inputs) {
      const handled =
        input.type === 'key' ? this.app?.type(input.key) : this.app?.afterKeys(() => this.listener.onPaste(input.text));
      handled?.catch(this.fail);
    }
  }

  private readonly redraw = (): void => {
    this.screen.forget();
    this.listener.onResize(sizeOf(this.options.stdout));
  };

  /** The sender of the signal has chosen which processes stop. */
  private readonly onSigtstp = (): void => this.suspend('process');

  private suspend(target: 'job' | 'process'): void {
    this.screen.pause();
    this.options.stdin.setRawMode(false);
    process.off('SIGTSTP', this.onSigtstp);
    suspend(target);
    process.on('SIGTSTP', this.onSigtstp);
    // If the kernel has discarded the signal, no SIGCONT follows.
    this.resume();
  }

  private readonly resume = (): void => {
    this.options.stdin.setRawMode(true);
    // A job in the background is not told of a resize. This signal makes Node.js read the size again.
    process.kill(process.pid, 'SIGWINCH');
    this.screen.enter();
    this.redraw();
    this.listener.onResume();
  };

  private readonly leave = (): void => this.screen.leave();
  private readonly onAbort = (): void => this.finish('signal');
}
