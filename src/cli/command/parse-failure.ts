// Turns the parser's errors into usage errors that say what was probably meant, and show the corrected command.
import { advice, blank, given, seq, type NextStep, type Word } from '../../core/errors/steps.js';
import type { SeqError } from '../../core/errors/errors.js';
import { usageError } from '../support/terminal/failure.js';
import { credentialVariable, equivalentFlags, longForeignFlag } from '../support/flags/other-tool-hints.js';
import { flagName, nearFlags, neededFlag, positionals, repeatable, type KnownFlags } from '../support/flags/meant.js';
import { RUN_GROUPS } from '../support/flags/settings-table.js';
import { suggest } from '../support/flags/suggest.js';

export interface Refused {
  /** The command, with spaces. */
  command: string;
  flags: KnownFlags;
  /** The command line, without the command. */
  argv: readonly string[];
  /** Values that its argument may have here, when that is known. */
  known(): Promise<string[]>;
}

/** The fields of oclif's parse errors. It does not export their classes. */
interface ParseError extends Error {
  flags: string[];
  args: unknown[];
}

const MAX_SUGGESTIONS = 8;

/** Null: the parser's own message is the best there is. */
export async function explainRefusal(thrown: unknown, refused: Refused): Promise<SeqError | null> {
  if (!(thrown instanceof Error)) return null;
  const { flags, args } = thrown as ParseError;
  switch (thrown.constructor.name) {
    case 'NonExistentFlagsError':
      return unknownFlags(flags, refused);
    case 'UnexpectedArgsError':
      return strayArgument(String(args[0]), refused);
    case 'RequiredArgsError':
      return missingArguments(args as { name: string; description?: string }[], refused);
    case 'ArgInvalidOptionError':
      return unknownChoice(refused);
    default:
      return null;
  }
}

function unknownFlags(typed: readonly string[], { command, flags, argv }: Refused): SeqError {
  // The parser takes a value that begins with a dash for one more unknown flag.
  const isValue = (word: string): boolean => {
    const before = argv[argv.indexOf(word) - 1] ?? '';
    return typed.includes(before) && !before.includes('=') && nearFlags(word, flags).length === 0;
  };
  // In `-pVALUE`, only the first letter is the flag.
  const names = typed.flatMap((word) =>
    isValue(word) ? [] : word.startsWith('--') ? flagName(word) : word.slice(0, 2),
  );
  const wrong = [...new Set(names)].slice(0, MAX_SUGGESTIONS);
  const meant = wrong.map((flag) => nearFlags(flag, flags));
  const problem = `seq ${command} has no flag ${wrong.map(repeatable).join(', ')}`;
  if (meant.some((near) => near.length === 0))
    return usageError(problem, [...wrong.flatMap((flag) => elsewhere(flag, flags)), helpOn(command)]);
  const best = meant.map(([first]) => first!);
  const choices = wrong.length === 1 ? meant[0]!.map((flag) => [flag]) : [best];
  return usageError(`${problem}; did you mean ${best.join(', ')}?`, [
    ...choices.map((right) => {
      const renamed = new Map(wrong.map((flag, at) => [flag, right[at]!]));
      return given(command, ...correctFlags(argv, renamed, flags, isValue));
    }),
    helpOn(command),
  ]);
}

/**
 * Renames the unknown flags, and puts a blank in place of their values. What such a value is can only be guessed, and
 * it may be a secret, as in `--http-token` for `--http-token-file`. The flag of another tool has a known meaning.
 */
function correctFlags(
  argv: readonly string[],
  renamed: ReadonlyMap<string, string>,
  flags: KnownFlags,
  isDashedValue: (word: string) => boolean,
): Word[] {
  const words: Word[] = [];
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  for (let at = 0; at < argv.length; at += 1) {
    const word = argv[at]!;
    const name = word.startsWith('--') ? flagName(word) : word.slice(0, 2);
    const right = at < end ? renamed.get(name) : undefined;
    if (right === undefined) words.push(repeatable(word));
    else if (equivalentFlags(longForeignFlag(name).slice(2)).length > 0)
      words.push(repeatable(right + word.slice(name.length).replace(/^(?=[^=])/, '=')));
    else {
      const next = argv[at + 1];
      const hasValueNext = word === name && next !== undefined && (!next.startsWith('-') || isDashedValue(next));
      if (hasValueNext) at += 1;
      // After a switch, that word is probably an argument of the command.
      const needsBlank = hasValueNext || flags[right.slice(2)]?.type === 'option';
      words.push(right, ...(needsBlank ? [blank('VALUE')] : []));
    }
  }
  return words;
}

/** Advice for a flag that has no equivalent on this command. */
function elsewhere(flag: string, flags: KnownFlags): NextStep[] {
  const name = flag.replace(/^--/, '');
  const variable = credentialVariable(name);
  if (variable !== undefined) return [advice(`set ${variable} instead of ${flag}`)];
  const [near] = nearFlags(flag, flags);
  if (near !== undefined) return [advice(`use ${near} instead of ${repeatable(flag)}`)];
  const runFlags = Object.values(RUN_GROUPS).flatMap((group) => Object.keys(group));
  const ofRun = [name, ...equivalentFlags(name)].find((one) => runFlags.includes(one));
  return ofRun === undefined ? [] : [advice(`this is a setting of the sequencers; pass it as seq run --${ofRun}`)];
}

function strayArgument(stray: string, { command, flags, argv }: Refused): SeqError {
  const problem = `unexpected argument '${repeatable(stray)}'`;
  const flag = neededFlag(flags);
  if (flag === null || argv.includes(flag)) return usageError(problem, [helpOn(command)]);
  return usageError(`${problem}; did you mean ${flag} ${repeatable(stray)}?`, [
    corrected(command, argv.toSpliced(argv.indexOf(stray), 0, flag)),
    helpOn(command),
  ]);
}

async function missingArguments(
  missing: readonly { name: string; description?: string }[],
  refused: Refused,
): Promise<SeqError> {
  const { command, argv } = refused;
  const description = missing[0]?.description;
  const values = (await refused.known()).slice(0, MAX_SUGGESTIONS);
  return usageError(
    `seq ${command} needs ${missing.map(({ name }) => name.toUpperCase()).join(' and ')}` +
      (description ? ` (${description})` : ''),
    [...values.map((value) => corrected(command, [...argv, value])), helpOn(command)],
  );
}

async function unknownChoice(refused: Refused): Promise<SeqError | null> {
  const { command, flags, argv } = refused;
  const [typed] = positionals(argv, flags);
  if (typed === undefined) return null;
  const choices = await refused.known();
  const near = suggest(typed, choices);
  return usageError(
    `seq ${command} does not know '${repeatable(typed)}'${near.length > 0 ? `; did you mean ${near[0]}?` : ''}`,
    [...near.map((choice) => corrected(command, argv.with(argv.indexOf(typed), choice))), helpOn(command)],
    'USAGE',
    `the choices are ${choices.join(', ')}`,
  );
}

function corrected(command: string, argv: readonly string[]): NextStep {
  return given(command, ...argv.map(repeatable));
}

function helpOn(command: string): NextStep {
  return seq(command, { help: true });
}
