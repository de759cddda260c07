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

/** Returns a function that replaces each argument in a text, and each value inside one, with `***`. */
export function argumentMasker(args: readonly string[]): (text: string) => string {
  const values = args
    .flatMap((arg) => [arg, ...arg.split('\n'), ...VALUES.flatMap((pattern) => arg.match(pattern) ?? [])])
    .map((value) => value.trim().replace(/^(["'])(.*)\1$/s, '$2'))
    .flatMap((value) => [value, JSON.stringify(value).slice(1, -1)])
    .filter((value) => value.length >= MIN_LENGTH);
  const longestFirst = [...new Set(values)].sort((a, b) => b.length - a.length);
  return (text) => longestFirst.reduce((masked, value) => masked.replaceAll(value, '***'), text);
}

/** A command line in quotes, or a variable before the program, reaches `spawn` as the program's name. */
export function shownSpawnError({ message }: Error, command: string): string {
  return message.replace(command, () => command.replace(/([\s=]).*/s, '$1...'));
}
