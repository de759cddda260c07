// What did somebody mean who typed words in the wrong order, a flag that does not exist, or a value without its flag?
// Pure. Nothing is run on a guess: the line is only shown.
import { masked } from '../../../core/text/redact.js';
import { equivalentFlags, longForeignFlag } from './other-tool-hints.js';
import { isNodeList } from './node-url.js';
import { suggest } from './suggest.js';
import { shellWord } from '../../../core/errors/step-lines.js';

interface KnownFlag {
  char?: string | undefined;
  type: string;
  hidden?: boolean | undefined;
  required?: boolean | undefined;
}
export type KnownFlags = Readonly<Record<string, KnownFlag>>;

/** True where the word before is a flag whose value this word is. */
function isValue(word: string | undefined, flags: KnownFlags): boolean {
  if (word === undefined || !word.startsWith('-') || word.includes('=')) return false;
  const flag = word.startsWith('--')
    ? flags[word.slice(2)]
    : Object.values(flags).find((each) => each.char === word[1] && word.length === 2);
  return flag?.type === 'option';
}

/**
 * `repair -c lab plan` → `repair plan -c lab`. The words of a command belong together and come first. Null when no
 * command is meant this way. `id`: the leading words that were understood.
 */
export function commandFirst(
  id: string,
  rest: readonly string[],
  ids: readonly string[],
  flags: KnownFlags,
): string | null {
  for (let at = 0; at < rest.length; at += 1) {
    if (rest[at] === '--') return null;
    if (rest[at]?.startsWith('-') || isValue(rest[at - 1], flags)) continue;
    for (let length = 2; length > 0; length -= 1) {
      const words = rest.slice(at, at + length);
      const meant = [...(id === '' ? [] : id.split(':')), ...words].join(':');
      if (words.length < length || !ids.includes(meant)) continue;
      const line = [...meant.split(':'), ...rest.toSpliced(at, length)];
      return line.map((word) => shellWord(repeatable(word))).join(' ');
    }
  }
  return null;
}

/** A typed word as an error may repeat it. `masked` alone would take the user name of a node for a password. */
export function repeatable(word: string): string {
  return isNodeList(word.replace(/^--[a-z-]+=/, '')) ? word : masked(word);
}

/** `--context=lab` → `--context`. */
export function flagName(word: string): string {
  return word.replace(/=.*$/s, '');
}

/** Words after `--` belong to a child process, and stay as they are. */
function withFlagsRenamed(argv: readonly string[], names: ReadonlyMap<string, string>): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  return argv.map((word, at) => {
    const name = flagName(word);
    return at < end && names.has(name) ? `${names.get(name)}${word.slice(name.length)}` : word;
  });
}

/** For a command line whose command is not known yet: `--endpoints` → `--node`. */
export function withGlobalFlagsCorrected(argv: readonly string[], flags: KnownFlags): string[] {
  const names = argv.map(flagName).flatMap((name): [string, string][] => {
    const long = longForeignFlag(name);
    const [equivalent = ''] = equivalentFlags(long.slice(2));
    return long.startsWith('--') && Object.hasOwn(flags, equivalent) ? [[name, `--${equivalent}`]] : [];
  });
  // The hint repeats the line, and these two flags of etcdctl hold a password.
  const isSecret = (word = ''): boolean => word === '--password' || word === '--user';
  const kept = argv.filter((word, at) => !isSecret(flagName(word)) && !isSecret(argv[at - 1]));
  return withFlagsRenamed(kept, new Map(names));
}

/** The words that are neither a flag nor the value of one of `flags`. */
export function positionals(argv: readonly string[], flags: KnownFlags): string[] {
  return argv.filter((word, at) => !word.startsWith('-') && !isValue(argv[at - 1], flags));
}

/** The flags of a command line that name its cluster and lane, with their values. */
export function scopeFlags(argv: readonly string[]): string[] {
  const isScope = (word = ''): boolean => /^(-c|--context|--node|--lane)$/.test(word);
  return argv.filter((word, at) =>
    word.startsWith('-')
      ? isScope(flagName(word)) && (word.includes('=') || at + 1 < argv.length)
      : isScope(argv[at - 1]),
  );
}

/** `--contxt` → [`--context`]. A flag of the program that this command does not have is left out. */
export function nearFlags(word: string, flags: KnownFlags): string[] {
  const name = longForeignFlag(flagName(word));
  // A corrected line would repeat the value of --password.
  if (!name.startsWith('--') || name === '--password') return [];
  // A flag of another tool is no typing error, so a flag that is merely spelt alike is not offered for it.
  const equivalents = equivalentFlags(name.slice(2));
  if (equivalents.length > 0)
    return equivalents
      .filter((each) => Object.hasOwn(flags, each))
      .slice(0, 1)
      .map((each) => `--${each}`);
  const known = Object.entries(flags).flatMap(([each, flag]) => (flag.hidden ? [] : [`--${each}`]));
  return suggest(name, known);
}

/** The flag that a stray word was meant for, when the command needs exactly one: `wait leader` → `--for`. */
export function neededFlag(flags: KnownFlags): string | null {
  const needed = Object.entries(flags).filter(([, flag]) => flag.required);
  return needed.length === 1 ? `--${needed[0]?.[0]}` : null;
}
