// Splits a half-typed command line into words, and quotes replies for bash. Nothing on the line is ever run. Pure.

export interface TypedLine {
  /** The variables that are assigned before the program's name. */
  assigned: Record<string, string>;
  /** The complete words between the program's name and the cursor, without redirections. */
  before: string[];
  /** The word at the cursor, as far as it is typed. */
  current: Word;
  /** The words that follow it. */
  after: string[];
}

export interface Word {
  /** Without quotes and escapes. */
  text: string;
  /** The quote that has not been closed, or ''. */
  openQuote: string;
  /** Bash replaces only the part of `text` from here on, because it also ends a word at `=`, `:` and a quote. */
  replacedFrom: number;
  /** It is the target of a redirection. */
  isRedirected: boolean;
}

export interface ShellState {
  env: NodeJS.ProcessEnv;
  /** COMP_WORDBREAKS of bash. */
  wordBreaks: string;
}

const ASSIGNMENT = /^([A-Za-z_]\w*)=(.*)$/s;
const TOKEN = /\\[^]?|\$\{\w+\}|\$\w+|[<>]&|[^]/gu;

/** `head` ends at the cursor, and `tail` starts there. */
export function readLine(head: string, tail: string, shell: ShellState): TypedLine {
  const textsOf = (words: Word[]): string[] => words.flatMap(({ text, isRedirected }) => (isRedirected ? [] : text));
  const words = splitCommands(head, shell).at(-1)!;
  const current = words.pop()!;
  const before = textsOf(words);
  const assigned: Record<string, string> = {};
  while (ASSIGNMENT.test(before[0] ?? '')) {
    const [, name, value] = ASSIGNMENT.exec(before.shift()!)!;
    assigned[name!] = value!.replace(/^~(?=\/)/, () => shell.env['HOME'] ?? '~');
  }
  // The letter stands for the first half of the word at the cursor.
  const after = textsOf(splitCommands(`x${current.openQuote}${tail}`, shell)[0]!.slice(1));
  return { assigned, before: before.slice(1), current, after };
}

/** The words of each command. After a trailing space, the last word is empty. Only exported variables are expanded. */
function splitCommands(line: string, { env, wordBreaks }: ShellState): Word[][] {
  const newWord = (isRedirected: boolean): Word => ({ text: '', openQuote: '', replacedFrom: 0, isRedirected });
  const commands: Word[][] = [[]];
  let word = newWord(false);
  let isStarted = false;
  let beforeQuote = 0;
  const endWord = (isNextRedirected: boolean): void => {
    if (isStarted) commands.at(-1)!.push(word);
    word = newWord(isNextRedirected);
    isStarted = false;
  };
  const tokens = new RegExp(TOKEN);
  for (let match = tokens.exec(line); match !== null; match = tokens.exec(line)) {
    let [token] = match;
    if (word.openQuote === "'" && token.length > 1 && token.startsWith('\\')) {
      token = '\\';
      tokens.lastIndex = match.index + 1;
    }
    if (token === word.openQuote) Object.assign(word, { openQuote: '', replacedFrom: beforeQuote });
    else if (word.openQuote === "'") word.text += token;
    else if (word.openQuote === '"') word.text += /^\\[^$`"\\\n]/.test(token) ? token : unescaped(token, env);
    else if (token === '\\\n') continue;
    else if (token === ' ' || token === '\t') endWord(word.isRedirected && !isStarted);
    else if (/^[<>]/.test(token)) {
      // The 2 of `2>` is no argument.
      isStarted &&= !/^\d$/.test(word.text);
      endWord(true);
    } else if (/^[;&|(\n]$/.test(token)) {
      endWord(false);
      commands.push([]);
    } else if (token === '"' || token === "'") {
      beforeQuote = word.replacedFrom;
      Object.assign(word, { openQuote: token, replacedFrom: word.text.length });
      isStarted = true;
    } else {
      word.text += unescaped(token, env);
      if (/^[=:@]$/.test(token) && wordBreaks.includes(token))
        word.replacedFrom = word.text.length - Number(token === '@');
      isStarted = true;
    }
  }
  commands.at(-1)!.push(word);
  return commands;
}

function unescaped(token: string, env: NodeJS.ProcessEnv): string {
  if (token.startsWith('\\')) return token.slice(1);
  return /^\$./.test(token) ? (env[token.replace(/\W/g, '')] ?? token) : token;
}

/** What bash must insert to turn `current` into `candidate`. Unlike zsh and fish, it does not quote a reply itself. */
export function bashReply(candidate: string, { openQuote, replacedFrom }: Word): string {
  const text = candidate.slice(replacedFrom);
  if (openQuote === "'") return text.replaceAll("'", `'\\''`);
  if (openQuote === '"') return text.replace(/[$`"\\]/g, '\\$&').replaceAll('!', '"\\!"');
  return text.replace(/[^\w%+=:,./\u0080-\uffff-]/g, '\\$&');
}
