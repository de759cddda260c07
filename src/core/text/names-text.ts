// A list of names for a sentence. A fleet has thousands of lanes.

/** The first few names, and how many there are. */
export function namesText(names: readonly string[], separator = ', '): string {
  const shown = names.slice(0, 5).join(separator);
  return names.length <= 5 ? shown : `${shown} and ${names.length - 5} more`;
}

/** `1 lane`, `2 lanes`. */
export function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
