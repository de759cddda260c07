// Splits a command line into the command and its arguments.

/** The longest run of leading words that names a command or a topic. */
export function identify(words: string[], ids: readonly string[]): { id: string; rest: string[] } {
  let taken = 0;
  for (let length = 1; length <= words.length; length += 1) {
    if (words[length - 1]?.startsWith('-')) break;
    const id = words.slice(0, length).join(':');
    if (!ids.some((known) => known === id || known.startsWith(`${id}:`))) break;
    taken = length;
  }
  return { id: words.slice(0, taken).join(':'), rest: words.slice(taken) };
}
