// A named pipe between a sequencer and its log file, with a reader that can get stuck, as a log collector does.
import { execFileSync } from 'node:child_process';
import { appendFileSync, closeSync, constants, mkdirSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';

const READ_EVERY_MS = 50;
/** Blank lines, which readers of the log pass over. */
const FILLER = `${' '.repeat(511)}\n`;

export class LogPipe {
  /** What the sequencer writes to. */
  readonly path: string;
  private readonly fd: number;
  private readonly timer: NodeJS.Timeout;
  private readonly buffer = Buffer.alloc(64 * 1024);
  private stuck = false;

  constructor(private readonly logFile: string) {
    this.path = `${logFile}.pipe`;
    mkdirSync(dirname(logFile), { recursive: true, mode: 0o700 });
    execFileSync('mkfifo', [this.path]);
    // Open for writing, too: the pipe outlives each process that writes to it.
    this.fd = openSync(this.path, constants.O_RDWR | constants.O_NONBLOCK);
    this.timer = setInterval(() => this.copy(), READ_EVERY_MS);
  }

  /** Stops reading and fills the pipe, so that the very next line finds no room. */
  block(): void {
    this.stuck = true;
    untilItWouldWait(() => writeSync(this.fd, FILLER));
  }

  unblock(): void {
    this.stuck = false;
  }

  /** Moves what is in the pipe to the file, unless the reader is stuck. */
  copy(): void {
    if (this.stuck) return;
    const { fd, buffer, logFile } = this;
    untilItWouldWait(() => appendFileSync(logFile, buffer.subarray(0, readSync(fd, buffer)), { mode: 0o600 }));
  }

  close(): void {
    clearInterval(this.timer);
    closeSync(this.fd);
    rmSync(this.path, { force: true });
  }
}

function untilItWouldWait(step: () => void): void {
  try {
    for (;;) step();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
  }
}
