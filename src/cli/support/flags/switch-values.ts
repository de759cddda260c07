// Other tools accept `--yes=true` or `--yes false`. The parser would turn the switch on, and take its value for an
// argument, such as the name of another lane.
import { advice } from '../../../core/errors/steps.js';
import { usageError } from '../terminal/failure.js';

interface DeclaredFlag {
  type: string;
  char?: string | undefined;
  allowNo?: boolean | undefined;
}

const BOOLEAN_WORD = /^(true|false|yes|no|on|off|y|n)$/i;
/** It may be a height. Only a command with a list of arguments would take it as one more without an error. */
const BOOLEAN_DIGIT = /^[01]$/;

/** Throws USAGE (64). The value is not repeated, because it may be a secret. */
export function refuseSwitchValues(
  argv: readonly string[],
  flags: Readonly<Record<string, DeclaredFlag>>,
  { takesList = false } = {},
): void {
  const declared = new Map<string, DeclaredFlag>();
  for (const [name, flag] of Object.entries(flags)) {
    declared.set(`--${name}`, flag);
    if (flag.allowNo) declared.set(`--no-${name}`, flag);
    if (flag.char) declared.set(`-${flag.char}`, flag);
  }
  for (let at = 0; at < argv.length && argv[at] !== '--'; at++) {
    const word = argv[at]!;
    const [name = ''] = word.split('=', 1);
    const type = declared.get(name)?.type;
    if (type === 'option' && name === word) at++;
    if (type !== 'boolean') continue;
    const alone = advice(`write ${name} alone to turn it on, or leave it out`);
    if (name !== word) throw usageError(`${name} is a switch, and takes no value`, [alone]);
    const next = argv[at + 1] ?? '';
    if (BOOLEAN_WORD.test(next) || (takesList && BOOLEAN_DIGIT.test(next)))
      throw usageError(`${name} is a switch, and takes no value such as ${next}`, [
        alone,
        advice(`if ${next} is an argument, write it before ${name}`),
      ]);
  }
}
