// Decides what fits at the cursor: a command, a flag, or a value as its flag or argument declares it (completes.ts).
import type { Command, Config } from '@oclif/core';
import { printable } from '../../core/text/printable.js';
import {
  completionsOf,
  takesList,
  type Completable,
  type Completion,
  type NameKind,
  type PathKind,
} from '../support/flags/completes.js';
import { GLOBAL_FLAGS } from '../support/flags/flags.js';
import type { TypedLine } from './completion-line.js';

interface Candidate {
  /** The whole word, unquoted. */
  text: string;
  description?: string | undefined;
}

/** The shell completes paths itself. */
export type Offer = PathKind | Candidate[];

/** The values of each flag on the line, by its long name. A switch has none. */
export type TypedFlags = ReadonlyMap<string, string[]>;

export type LookUpNames = (kinds: readonly NameKind[], flags: TypedFlags) => Promise<string[]>;

type Commands = Pick<Config, 'commands' | 'topics'>;

interface FlagFacts {
  type: string;
  char?: string | undefined;
}

/** The manifest has no completions, so they are read from the command's class. */
interface CommandClass {
  baseFlags?: Record<string, Completable>;
  flags?: Record<string, Completable>;
  args?: Record<string, Completable>;
  /** For a command that takes any number of arguments. */
  completesRest?: readonly Completion[];
}

interface ParsedWords {
  /** The words that name a command or a topic. */
  path: string[];
  command: Command.Loadable | undefined;
  args: string[];
  flags: Map<string, string[]>;
  /** The flag whose value comes next. */
  pendingFlag: string | undefined;
}

export async function offerFor(line: TypedLine, config: Commands, lookUp: LookUpNames): Promise<Offer> {
  const typed = line.current.text;
  if (line.current.isRedirected || line.before.includes('--')) return 'files';
  const asksHelp = line.before[0] === 'help';
  const parsed = parseWords(line.before.slice(Number(asksHelp)), config);
  const offer = asksHelp ? subcommandsOf(parsed, config) : await candidatesAt(line, parsed, config, lookUp);
  if (typeof offer === 'string') return offer;
  // A name with a control character cannot be typed, and would break the lines that the scripts read.
  const fitting = offer.filter(({ text }) => text !== '' && text.startsWith(typed) && text === printable(text));
  return [...new Map(fitting.map((one) => [one.text, one])).values()];
}

async function candidatesAt(
  line: TypedLine,
  parsed: ParsedWords,
  config: Commands,
  lookUp: LookUpNames,
): Promise<Offer> {
  const { path, command, args, pendingFlag } = parsed;
  const typed = line.current.text;
  // The cluster may also be named to the right of the cursor.
  const flags = new Map([...parseWords([...path, ...line.after], config).flags, ...parsed.flags]);
  const names = (kinds: readonly NameKind[]): Promise<string[]> => lookUp(kinds, flags);
  const load = async (): Promise<CommandClass> => ((await command?.load()) as CommandClass | undefined) ?? {};

  const [, assignedFlag] = pendingFlag === undefined ? (/^--([^=]+)=/.exec(typed) ?? []) : [];
  const flagName = pendingFlag ?? assignedFlag;
  if (flagName !== undefined) {
    const all: Record<string, Completable> = { ...(GLOBAL_FLAGS as CommandClass['flags']), ...(await load()).flags };
    const prefix = assignedFlag === undefined ? '' : `--${assignedFlag}=`;
    return Object.hasOwn(all, flagName) ? valuesOf(all[flagName]!, prefix, typed, names) : [];
  }
  if (typed.startsWith('-')) return flagsOf(parsed);
  const subcommands = subcommandsOf(parsed, config);
  if (command === undefined || subcommands.length > 0) return subcommands;

  const own = await load();
  const argument = Object.values(own.args ?? {})[args.length];
  if (own.completesRest === undefined && argument === undefined)
    return flagsOf(parsed).filter(({ text }) => command.flags[text.slice(2)]?.required);
  const values = await valuesOf(own.completesRest ? { completes: own.completesRest } : argument!, '', typed, names);
  return typeof values === 'string' ? values : values.filter(({ text }) => !args.includes(text));
}

function parseWords(words: readonly string[], { commands }: Commands): ParsedWords {
  const parsed: ParsedWords = { path: [], command: undefined, args: [], flags: new Map(), pendingFlag: undefined };
  const note = (name: string, ...values: string[]): void => void parsed.flags.getOrInsert(name, []).push(...values);
  for (const word of words) {
    const id = [...parsed.path, word].join(':');
    if (parsed.pendingFlag !== undefined) {
      note(parsed.pendingFlag, word);
      parsed.pendingFlag = undefined;
    } else if (word === '--') {
      break;
    } else if (/^-./.test(word)) {
      for (const { name, value, takesValue } of flagsIn(word, parsed.command?.flags ?? GLOBAL_FLAGS)) {
        if (value !== undefined) note(name, value);
        else if (takesValue) parsed.pendingFlag = name;
        else note(name);
      }
    } else if (parsed.args.length === 0 && commands.some((one) => `${one.id}:`.startsWith(`${id}:`))) {
      parsed.path.push(word);
      parsed.command = commands.find((one) => one.id === id);
    } else {
      parsed.args.push(word);
    }
  }
  return parsed;
}

/** Reads `--name`, `--name=value`, and letters as in `-qc prod` and `-cprod`. */
function flagsIn(
  word: string,
  known: Readonly<Record<string, FlagFacts>>,
): { name: string; value?: string | undefined; takesValue?: boolean }[] {
  const [, name, value] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
  if (name !== undefined) return [{ name, value, takesValue: known[name]?.type === 'option' }];
  const short = Object.keys(known).find((one) => word[1] !== undefined && known[one]!.char === word[1]);
  if (short === undefined) return [];
  const rest = word.slice(2);
  if (known[short]!.type !== 'option') return [{ name: short }, ...flagsIn(`-${rest}`, known)];
  return [{ name: short, value: rest.replace(/^=/, '') || undefined, takesValue: true }];
}

function subcommandsOf({ path, args }: ParsedWords, { commands, topics }: Commands): Candidate[] {
  if (args.length > 0) return [];
  const prefix = path.map((word) => `${word}:`).join('');
  const visible = commands.filter(({ id, hidden }) => !hidden && id.startsWith(prefix));
  return [...new Set(visible.map(({ id }) => id.slice(prefix.length).split(':')[0]!))].sort().map((text) => ({
    text,
    description:
      visible.find(({ id }) => id === prefix + text)?.summary ??
      topics.find(({ name }) => name === prefix + text)?.description,
  }));
}

/** A flag that is on the line already is offered only if it can be repeated. */
function flagsOf({ command, flags: given }: ParsedWords): Candidate[] {
  const own = Object.entries(command?.flags ?? {}).flatMap(([name, flag]) => {
    if (flag.hidden || (given.has(name) && !(flag.type === 'option' && flag.multiple))) return [];
    const negated = flag.type === 'boolean' && flag.allowNo ? [`--no-${name}`] : [];
    const spellings = [`--${name}`, ...negated, ...(flag.char ? [`-${flag.char}`] : [])];
    return spellings.map((text) => ({ text, description: flag.description }));
  });
  return [...own, { text: '--help', description: 'show help' }];
}

/** `flagPrefix` is the `--name=` with which `typed` starts, or ''. */
async function valuesOf(
  input: Completable,
  flagPrefix: string,
  typed: string,
  lookUp: (kinds: readonly NameKind[]) => Promise<string[]>,
): Promise<Offer> {
  let prefix = takesList(input) && typed.includes(',') ? typed.slice(0, typed.lastIndexOf(',') + 1) : flagPrefix;
  let kinds: NameKind[] = [];
  let words: string[] = [];
  for (const completion of completionsOf(input)) {
    if (completion === 'files' || completion === 'directories') return completion;
    if (typeof completion === 'string') {
      kinds.push(completion);
    } else if (completion.then && typed.startsWith(prefix + completion.word)) {
      prefix += completion.word;
      kinds = [completion.then];
      words = [];
      break;
    } else {
      words.push(completion.word);
    }
  }
  const names = kinds.length > 0 ? await lookUp(kinds) : [];
  return [...words, ...names].map((value) => ({ text: prefix + value }));
}
