// Is a process of a lab up? Something must answer on its port, and it must be the process that was started. A port is
// picked before it is bound, so another lab's server may answer there. The server that answers states its pid, and only
// the pid of our process counts.
import { advice, seq, shellLine, type NextStep } from '../core/errors/steps.js';
import type { ErrorCode } from '../core/errors/error-codes.js';
import { SeqError } from '../core/errors/errors.js';
import { getJson } from './http-get.js';
import { pathsOf, type Place } from './plan.js';
import { lastLines, waitUntil } from './processes.js';
import { stateOf, type ProcessIdentity } from './process-identity.js';
import { redisAnswer } from './redis-server.js';

export const START_LIMIT_MS = 60_000;
const ASK_LIMIT_MS = 500;

/** PROCESS_ENDED, because another process has its port. */
class PortTaken extends SeqError {}

/**
 * Waits until it answers. Throws SeqError 69: PROCESS_ENDED when the process ended instead, WAIT_TIMED_OUT at the
 * limit.
 */
export async function waitUntilAnswering(
  directory: string,
  place: Place,
  identity: ProcessIdentity,
  signal?: AbortSignal,
): Promise<void> {
  const what = `${place.name} to answer ${place.kind === 'redis' ? 'PING' : '/livez'} on port ${place.port}`;
  await waitUntil({ what, timeoutMs: START_LIMIT_MS, everyMs: 20, signal }, async () => {
    if (await answersAs(place, identity.pid)) return true;
    if (stateOf(identity) !== 'dead') return undefined;
    const lines = lastLines(pathsOf(directory, place.name).log, 10);
    const { why, steps } = endOfLog(lines);
    throw new (showsPortTaken(place.kind, lines) ? PortTaken : SeqError)({
      code: 'PROCESS_ENDED',
      message: `${place.name} exited during start-up`,
      why,
      changed: 'nothing',
      next:
        steps.length > 0 ? [...steps, seq('lab start', place.name)] : [seq('lab logs', place.name), seq('lab status')],
    });
  });
}

/** A sequencer's last output is its error in five parts. The lines before that may be those of an earlier process. */
export function endOfLog(lines: readonly string[]): { why: string; steps: NextStep[] } {
  const [, what, why, steps] =
    /(?:^|\n)([A-Z_]+: .*)\n {2}why: +(.*)\n {2}changed: .*\n((?: {2}.*\n?)+)$/.exec(lines.join('\n')) ?? [];
  if (steps === undefined) return { why: `its log ends with: ${lines.join(' | ') || '(empty)'}`, steps: [] };
  // Steps with the same label stand below each other, and only the first one has it.
  let label = '';
  const typed = steps.split('\n').map((line) => {
    const [, own, text = ''] = /^ +(?:(next|advice): +)?(.*)/.exec(line) ?? [];
    label = own ?? label;
    return label === 'next' ? shellLine(text) : advice(text);
  });
  return { why: `${what} (${why})`, steps: typed };
}

/** True when the process ended because another process has its port. */
export function isPortTaken(error: unknown): error is SeqError {
  return error instanceof PortTaken;
}

/**
 * A sequencer ends with the code of its error. Redis gives no code, and exits with 1 for every cause, so its text is
 * read, here and nowhere else.
 */
export function showsPortTaken(kind: Place['kind'], lines: readonly string[]): boolean {
  if (kind === 'redis') return lines.some((line) => /Address (already )?in use/i.test(line));
  const codes = lines.flatMap((line) => /^([A-Z_]+): /.exec(line)?.[1] ?? []);
  return codes.at(-1) === ('PORT_IN_USE' satisfies ErrorCode);
}

async function answersAs(place: Place, pid: number): Promise<boolean> {
  if (place.kind === 'redis') {
    const answer = await redisAnswer(place.port, ASK_LIMIT_MS);
    return answer !== null && answer.up && answer.pid === pid;
  }
  return (await getJson(place.port, 'isLive', ASK_LIMIT_MS))?.['pid'] === pid;
}
