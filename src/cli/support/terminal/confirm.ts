// Which confirmation does a change need? Nothing (it can be undone), --yes (disruptive), the plan's digest (it decides
// data), or a flag named after a safety rule (it breaks that rule). A question is asked only on a terminal, on stderr,
// and its default is No.
// Invariant: these functions return only after the operator confirmed. Otherwise nothing has been done (exit 81, or 76
// for another plan's digest).
import { createInterface } from 'node:readline';
import { asDryRun, unconfirmed, withFlags } from '../../../core/errors/given-step.js';
import { printable } from '../../../core/text/printable.js';
import { given, type GivenStep } from '../../../core/errors/steps.js';
import { SeqError } from '../../../core/errors/errors.js';
import { withoutSecrets } from '../flags/node-url.js';
import { noteCtrlCKey } from '../process/interrupt.js';
import { terminalWrap } from './terminal-wrap.js';

/** How many digits of a digest a person types. */
const TYPED = 8;

export interface Change {
  level: 'undoable' | 'disruptive' | 'decides-data';
  /** What will be done, e.g. `hand leadership over from seq-a to seq-b`. */
  what: string;
  /** What it means, line by line; shown before the question. */
  effect: readonly string[];
  /** Of the plan; for 'decides-data'. */
  digest?: string;
  /** For 'decides-data': why --yes does not confirm it. */
  whyDigest?: string;
  /** For 'decides-data': what the plan covers, for the error about another plan's digest. */
  scope?: string;
  /** The safety rule that the change breaks, and the flag that says "I know". */
  against?: { rule: string; flag: string; given: boolean };
}

export interface Asking {
  yes: boolean;
  /** Value of --confirm. */
  confirm: string | undefined;
  /** A terminal on stdin and stderr, and no --no-input. */
  mayAsk: boolean;
  /** The command as it was given, to be repeated with one more flag. */
  command: GivenStep;
  signal: AbortSignal;
  /** Writes to stderr. */
  say: (text: string) => void;
  /** Reads one line from the terminal; null at its end. For tests. */
  ask?: (question: string, signal: AbortSignal) => Promise<string | null>;
}

/** Returns when the change may be made; throws SeqError otherwise. */
export async function confirmChange(change: Change, asking: Asking): Promise<void> {
  const { against, level, digest = '', what } = change;
  if (against && !against.given) {
    const confirm = level === 'decides-data' && asking.confirm === undefined && digest.slice(0, TYPED);
    throw needed(
      `${what} violates a safety rule: ${against.rule}`,
      withFlags(asking.command, { [against.flag]: true, confirm }),
      `--${against.flag}`,
    );
  }
  if (level === 'undoable') return;
  if (level === 'disruptive' && asking.yes) return;
  if (level === 'decides-data' && asking.confirm !== undefined) {
    if (fits(asking.confirm, digest)) return;
    throw new SeqError({
      code: 'PLAN_STALE',
      message:
        `--confirm ${asking.confirm} does not match the digest of the current plan (${digest.slice(0, TYPED)})` +
        (change.scope === undefined ? '' : `, which covers ${change.scope}`),
      why: 'the cluster has changed since that plan was made, or the digest is mistyped',
      changed: 'nothing',
      next: [asDryRun(unconfirmed(asking.command))],
    });
  }
  if (asking.yes) asking.say(`--yes is not enough, because ${change.whyDigest ?? 'this change cannot be undone'}`);
  const flag = level === 'disruptive' ? '--yes' : `--confirm ${digest.slice(0, TYPED)}`;
  const confirmed = withFlags(
    asking.command,
    level === 'disruptive' ? { yes: true } : { confirm: digest.slice(0, TYPED) },
  );
  if (!asking.mayAsk)
    throw needed(`confirmation is needed to ${what}`, confirmed, `${flag} when it cannot prompt on a terminal`);
  for (const line of change.effect) asking.say(printable(line));
  const question = level === 'disruptive' ? `${what}? [y/N] ` : `${what}: type ${digest.slice(0, TYPED)} to confirm: `;
  const answer = (await (asking.ask ?? askTerminal)(question, asking.signal))?.trim() ?? '';
  asking.signal.throwIfAborted();
  const yes = level === 'disruptive' ? /^(y|yes)$/i.test(answer) : fits(answer, digest);
  if (yes) return;
  throw new SeqError({
    code: 'DECLINED',
    message: `cancelled: ${what}`,
    why: answer === '' ? 'an empty answer means no' : `the answer was '${answer.slice(0, 40)}'`,
    changed: 'nothing',
    next: [confirmed],
  });
}

/** The command line as it can be repeated: without --dry-run and secrets. */
export function givenCommand(id: string, argv: readonly string[]): GivenStep {
  const kept = argv.filter((arg) => arg !== '--dry-run' && arg !== '-n');
  return given(id.replaceAll(':', ' '), ...kept.map((arg) => withoutSecrets(arg)));
}

/** The text has at least as many digits as a person must type, and they match. */
function fits(given: string, digest: string): boolean {
  return given.length >= TYPED && digest.length >= TYPED && digest.startsWith(given.toLowerCase());
}

function needed(message: string, command: GivenStep, flag: string): SeqError {
  return new SeqError({
    code: 'CONFIRMATION_NEEDED',
    message,
    why: `the command needs ${flag}`,
    changed: 'nothing',
    next: [command],
  });
}

async function askTerminal(text: string, signal: AbortSignal): Promise<string | null> {
  const question = `${(await terminalWrap(process.stderr))('', printable(text.trimEnd())).join('\n')} `;
  return new Promise((resolve, reject) => {
    const reader = createInterface({ input: process.stdin, output: process.stderr });
    const onAbort = (): void => {
      reader.close();
      reject(signal.reason as Error);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    reader.once('close', () => resolve(null));
    // readline catches Ctrl-C itself: pass it on to the process.
    reader.once('SIGINT', () => {
      process.stderr.write('\n');
      noteCtrlCKey();
      process.kill(process.pid, 'SIGINT');
    });
    reader.question(question, (answer) => {
      signal.removeEventListener('abort', onAbort);
      resolve(answer);
      reader.close();
    });
  });
}
