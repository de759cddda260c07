// Errors for a command line that names no command. Each suggests the command that was probably meant, on the cluster
// that was typed. An address may have been typed where a command belongs, so passwords are masked.
import type { Config } from '@oclif/core';
import { asksCluster } from '../../core/errors/step-lines.js';
import { given, seq, shellLine, type NextStep } from '../../core/errors/steps.js';
import type { SeqError } from '../../core/errors/errors.js';
import { usageError } from '../support/terminal/failure.js';
import { GLOBAL_FLAGS } from '../support/flags/flags.js';
import { equivalentCommand } from '../support/flags/other-tool-hints.js';
import {
  commandFirst,
  flagName,
  positionals,
  repeatable,
  scopeFlags,
  withGlobalFlagsCorrected,
} from '../support/flags/meant.js';
import { suggest } from '../support/flags/suggest.js';

type Commands = Pick<Config, 'commands'>;

/** Commands that do nothing useful without flags that only the operator knows. */
const NEED_FLAGS = ['run', 'submit', 'cluster resize', 'cluster set'];
const MASKED_VALUE = '=***';

/** Throws for a command whose words are not together, or come after a flag. */
export function refuseMisplaced(id: string, rest: string[], config: Commands & Pick<Config, 'commandIDs'>): void {
  const ids = config.commandIDs;
  if (id !== '' && !ids.some((known) => known.startsWith(`${id}:`))) return;
  const words = repeatableWords(rest, config);
  // In `seq endpoint status`, the second word is no misplaced command.
  if (id === '' && equivalentCommand(positionals(words, GLOBAL_FLAGS)) !== undefined) return;
  const line = commandFirst(id, words, ids, GLOBAL_FLAGS);
  if (line !== null)
    throw unknown(`the command must come before its flags; did you mean 'seq ${line}'?`, [
      ...(words.some((word) => word.endsWith(MASKED_VALUE)) ? [] : [shellLine(`seq ${line}`)]),
      helpOn(''),
    ]);
}

export function unknownCommand(id: string, rest: string[], config: Commands, topic: boolean): SeqError {
  const parents = id === '' ? [] : id.split(':');
  const argv = repeatableWords(rest, config);
  const words = positionals(argv, GLOBAL_FLAGS);
  const [word] = words;
  if (word === undefined)
    return topic
      ? unknown(`seq ${parents.join(' ')} needs a subcommand`, [helpOn(parents.join(' '))])
      : unknown(`flags come after the command: seq COMMAND ${argv.map(repeatable).join(' ')}`, [helpOn('')]);
  const equivalent = equivalentCommand([...parents, ...words]);
  const meant = equivalent?.commands ?? similarCommands(parents, words, config);
  const problem = `there is no command '${[...parents, repeatable(word)].join(' ')}'`;
  if (meant.length === 0) return unknown(problem, [helpOn(parents.join(' '))]);
  const steps = meant.map((command) => runnable(command, scopeFlags(argv), config));
  return unknown(`${problem}; did you mean '${meant[0]}'?`, [...steps, helpOn('')], equivalent?.note);
}

/** The value of a flag that no command has may be a secret, so `***` replaces it. */
function repeatableWords(rest: readonly string[], { commands }: Commands): string[] {
  const argv = withGlobalFlagsCorrected(rest, GLOBAL_FLAGS);
  const isUnknownFlag = (word = ''): boolean =>
    /^--./.test(word) &&
    ![GLOBAL_FLAGS, ...commands.map(({ flags }) => flags)].some((flags) => flagName(word).slice(2) in flags);
  const isCommandWord = (word: string): boolean => commands.some(({ id }) => id.split(':').includes(word));
  const hasValueNext = (at: number): boolean => {
    const next = argv[at + 1] ?? '--';
    return isUnknownFlag(argv[at]) && !argv[at]!.includes('=') && !next.startsWith('--') && !isCommandWord(next);
  };
  return argv.flatMap((word, at) => {
    if (hasValueNext(at - 1)) return [];
    return hasValueNext(at) || (isUnknownFlag(word) && word.includes('=')) ? flagName(word) + MASKED_VALUE : word;
  });
}

function similarCommands(parents: readonly string[], words: readonly string[], config: Commands): string[] {
  const known = config.commands.filter((command) => !command.hidden).map((command) => command.id.replaceAll(':', ' '));
  const topics = known.flatMap((command) => (command.includes(' ') ? [command.slice(0, command.indexOf(' '))] : []));
  // A command without its topic: `seq tail`, `seq init`.
  const inTopic = parents.length === 0 ? known.filter((each) => each.endsWith(` ${words[0]}`)).sort(byUse) : [];
  return [
    ...new Set([
      ...inTopic,
      ...suggest([...parents, ...words].join(' '), known),
      ...suggest([...parents, words[0]].join(' '), [...known, ...topics]),
    ]),
  ];
}

/** Of `stream verify` and `repair verify`, the first is the one in daily use. */
function byUse(one: string, other: string): number {
  return Number(other.startsWith('stream ')) - Number(one.startsWith('stream '));
}

/** A topic, or a command that needs more words, cannot run as it stands. Its help says what is missing. */
function runnable(words: string, scope: readonly string[], config: Commands): NextStep {
  if (words === '--version') return shellLine('seq --version');
  const command = config.commands.find(({ id }) => id.replaceAll(':', ' ') === words);
  const inputs = [...Object.values(command?.args ?? {}), ...Object.values(command?.flags ?? {})];
  if (command === undefined || NEED_FLAGS.includes(words) || inputs.some(({ required }) => required))
    return helpOn(words);
  return given(words, ...(asksCluster(seq(words)) ? scope.map(repeatable) : []));
}

function unknown(message: string, next: readonly NextStep[], why?: string): SeqError {
  return usageError(message, next, 'UNKNOWN_COMMAND', why);
}

function helpOn(topic: string): NextStep {
  return seq(topic, { help: true });
}
