// Signals and deadlines as one AbortSignal. The first Ctrl-C (or SIGTERM, SIGHUP) cancels. The second one ends the
// process at once.
import { refuseDebuggerSignal } from '../../../core/base/no-debugger.js';
import { EXIT, type ExitCode } from '../../../core/errors/errors.js';
import { isCalledByShell, sharesGroupWithParent } from './calling-shell.js';

export class Interrupted extends Error {
  constructor(
    readonly signal: 'SIGINT' | 'SIGTERM' | 'SIGHUP',
    readonly exit: ExitCode,
  ) {
    super(`${signal} received`);
    this.name = 'Interrupted';
  }
}

export class DeadlinePassed extends Error {
  constructor(readonly limitMs: number) {
    super(`timed out after ${limitMs} ms`);
    this.name = 'DeadlinePassed';
  }
}

const EXITS = { SIGINT: EXIT.sigint, SIGTERM: EXIT.sigterm, SIGHUP: EXIT.sighup } as const;
const OWN_GROUP = 0;
const controller = new AbortController();

/** Aborted by the first signal, with an Interrupted as reason. */
export const interrupted: AbortSignal = controller.signal;

let hangup: (() => void) | null = null;

/** From here on SIGHUP calls `listener` and ends nothing. */
export function onHangup(listener: () => void): void {
  hangup = listener;
}

let isDiverted = false;

/** These signals go to `listener` and end nothing, until the returned function is called. */
export function divertSignals(names: readonly NodeJS.Signals[], listener: (name: NodeJS.Signals) => void): () => void {
  isDiverted = true;
  for (const name of names) process.on(name, listener);
  return () => void (isDiverted = false);
}

let ignoresSigint = false;

/** Ctrl-C reaches every process on the terminal. While `runChild` runs, it is meant for the child alone. */
export async function whileIgnoringSigint<T>(runChild: () => Promise<T>): Promise<T> {
  ignoresSigint = true;
  try {
    return await runChild();
  } finally {
    ignoresSigint = false;
  }
}

let sawSigint = false;
let readCtrlC = false;

/** A child's death shows that SIGINT was sent, whether or not this process has seen its own yet. */
export function noteSigint(): void {
  sawSigint = true;
}

/** Ctrl-C was read as a key. A terminal in raw mode sends no signal, so the calling script has got none. */
export function noteCtrlCKey(): void {
  readCtrlC = true;
}

/** When this process ends, it dies of SIGINT. Only then does a shell give up its loop or script after Ctrl-C. */
export function endAsInterrupted(): void {
  process.once('exit', () => dieOfSigint(process.pid));
}

/** As `endAsInterrupted`, if SIGINT has ended the command and a shell waits. Call it last: no later listener runs. */
export function passCtrlCToShell(): void {
  process.once('exit', (code) => {
    if (code !== EXIT.sigint || !isCalledByShell()) return;
    if (readCtrlC && sharesGroupWithParent()) dieOfSigint(OWN_GROUP);
    else if (sawSigint) dieOfSigint(process.pid);
  });
}

function dieOfSigint(target: number): void {
  process.removeAllListeners('SIGINT');
  process.kill(target, 'SIGINT');
}

/** `end` ends the process at once with that code. bin/run.js provides it: nothing in src ends the process. */
export function listenForSignals(end: (code: number) => void): void {
  refuseDebuggerSignal();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(name, () => {
      if (name === 'SIGINT' && ignoresSigint) return;
      sawSigint ||= name === 'SIGINT';
      if (isDiverted) return;
      if (name === 'SIGHUP' && hangup !== null) return hangup();
      if (!controller.signal.aborted) return controller.abort(new Interrupted(name, EXITS[name]));
      passCtrlCToShell();
      end(EXITS[name]);
    });
  }
}
