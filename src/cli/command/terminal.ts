// What may this process do with the terminal: ask a question, use colour?
import { setting, type Sources } from '../config/settings.js';

/** Questions need a terminal on stdin and stderr. */
export function mayAsk(sources: Sources): boolean {
  return Boolean(process.stdin.isTTY && process.stderr.isTTY) && !setting(sources, 'no-input').value;
}

/** Throws when SEQ_NO_COLOR cannot be read. */
export function mayColour(sources: Sources): boolean {
  return takesColour(sources.env, process.stdout) && !setting(sources, 'no-color').value;
}

export function outputWidth(): number {
  return process.stdout.columns ?? (Number(process.env['COLUMNS']) || 80);
}

/** For errors: never throws. */
export function takesColour(env: NodeJS.ProcessEnv, stream: { isTTY?: boolean }): boolean {
  return Boolean(stream.isTTY) && !env['NO_COLOR'] && env['TERM'] !== 'dumb';
}
