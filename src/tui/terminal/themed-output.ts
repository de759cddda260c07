// The stream that Ink draws on: the terminal, behind the filter of the theme.
import { EventEmitter } from 'node:events';
import type { Size } from '../model/state.js';
import { applyTheme, type Theme } from './theme.js';

export function sizeOf(stdout: NodeJS.WriteStream): Size {
  return { columns: stdout.columns || 80, rows: stdout.rows || 24 };
}

export class ThemedOutput extends EventEmitter {
  readonly isTTY = true;
  private pending = '';

  constructor(
    private readonly stdout: NodeJS.WriteStream,
    private readonly theme: Theme,
  ) {
    super();
  }

  get columns(): number {
    return sizeOf(this.stdout).columns;
  }

  get rows(): number {
    return sizeOf(this.stdout).rows;
  }

  /**
   * A panel is drawn empty to be measured, and then filled. Both frames are written at once, so it does not flicker.
   */
  write(text: string, done?: () => void): boolean {
    this.pending += text;
    queueMicrotask(() => {
      this.flush();
      done?.();
    });
    return true;
  }

  /** Call it before the process stops or ends, and before another program writes. */
  flush(): void {
    if (this.pending !== '') this.stdout.write(applyTheme(this.pending, this.theme));
    this.pending = '';
  }
}
