// A child's arguments never leave its host, because any of them may be a secret. A child can repeat them, in a usage
// message or an exception, and seq quotes such output on the nodes and over HTTP.

/** Shorter values would mask parts of ordinary words. */
const MIN_LENGTH = 4;
const WORD = String.raw`("[^"]*"|'[^']*'|[^\s;&|"']+)`;
/** The values inside an argument, which a child may repeat alone. The script of `sh -c` is one argument. */
const VALUES = [
  new RegExp(String.raw`(?<=(?:^|\s)--?[\w-]+\s+)${WORD}`, 'g'),
  new RegExp(String.raw`(?<=(?:^|\s)-\w)${WORD}`, 'g'),
  new RegExp(String.raw`(?<=\w=)${WORD}`, 'g'),
  /(?<=\w=)[^\s,;&]+/g,
  /(?<=:)[^\s:/]+(?=@)/g,
];
/** No quoting or escaping changes letters and digits, except that some escape those beyond ASCII. */
const RUNS = [/[A-Za-z0-9]+/g, /[\p{L}\p{N}]+/gu];
const FLAG_NAME = /^--[a-z-]+$/;
/** The escapes of programming languages, URLs, HTML, shells and SQL. */
const ESCAPE = /\\|%[0-9a-f]{2}|&#?\w{1,8};|[\w*]['"]{2,5}[\w*]/i;

/**
 * Returns a function that replaces with `***` each argument in a text, each value inside one, and each run of its
 * letters and digits. A word with an escape is replaced whole, because it may spell an argument that has no long run.
 */
export function argumentMasker(args: readonly string[]): (text: string) => string {
  const runs = args.filter((arg) => !FLAG_NAME.test(arg)).flatMap((arg) => RUNS.flatMap((run) => arg.match(run) ?? []));
  const values = args
    .flatMap((arg) => [arg, ...arg.split('\n'), ...VALUES.flatMap((pattern) => arg.match(pattern) ?? [])])
    .map((value) => value.trim().replace(/^(["'])(.*)\1$/s, '$2'))
    .flatMap((value) => [value, JSON.stringify(value).slice(1, -1)]);
  const longestFirst = [...new Set([...values, ...runs])]
    .filter((value) => value.length >= MIN_LENGTH)
    .sort((a, b) => b.length - a.length);
  const mayBeEscaped = args.some((arg) => /[^\w.-]/.test(arg));
  return (text) => {
    const masked = longestFirst.reduce((rest, value) => rest.replaceAll(value, '***'), text);
    if (!mayBeEscaped) return masked;
    return masked.replace(/\S+/g, (word) => (ESCAPE.test(word) ? '***' : word));
  };
}

/** A command line in quotes, or a variable before the program, reaches `spawn` as the program's name. */
export function shownSpawnError({ message }: Error, command: string): string {
  return message.replace(command, () => command.replace(/([\s=]).*/s, '$1...'));
}
