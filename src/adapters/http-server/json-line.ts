// JSON for clients that read line by line. Python's splitlines(), and so requests and httpx, also end a line at these
// characters, which JSON.stringify does not escape.
const LINE_BREAKS = /[\u0085\u2028\u2029]/g;

/** Takes finished JSON or NDJSON. The result parses to the same values. */
export function escapeLineBreaks(json: string): string {
  return json.replace(LINE_BREAKS, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

export function jsonLine(value: object | string): string {
  return escapeLineBreaks(JSON.stringify(value));
}
