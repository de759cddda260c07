// Text from outside (a record on a node, a child's reason, a server's error) stays text. No character of it may move a
// terminal's cursor, begin a line of its own or run as a formula. Each format calls one of these where it is written,
// so the code that builds a message need not know where its parts came from. Pure.

/* eslint-disable no-control-regex */
/** C0, DEL, C1, the line separators, and the marks that reverse the direction of writing. */
const CONTROL = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;
/** `JSON.stringify` escapes C0 and leaves these. */
const UNESCAPED_IN_JSON = /[\u007f-\u009f]/g;
/* eslint-enable no-control-regex */
const NAMED: Readonly<Record<string, string>> = { '\t': '\\t', '\r': '\\r', '\n': '\\n' };
/** A spreadsheet runs a cell that begins like this. A lone sign and a number, with or without a unit, are harmless. */
const FORMULA = /^(?![+-]?(?:[\d.]+ ?[a-z%]{0,3})?$)[=+\-@\t]/;

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** One line. A control character is shown as its escape: `\n`, `\u001b`. */
export function printable(text: string): string {
  return text.replace(CONTROL, (character) => NAMED[character] ?? escaped(character));
}

/** For a text of several lines: line ends and tabs stay, and any other control character becomes U+FFFD. */
export function printableLines(text: string): string {
  return text.replace(CONTROL, (character) => (character === '\n' || character === '\t' ? character : '\ufffd'));
}

/** For a screen that counts cells: a control character becomes a space. */
export function blanked(text: string): string {
  return text.replace(CONTROL, ' ');
}

/** A finished JSON or YAML document. It parses to the same values. */
export function printableDocument(document: string): string {
  return document.replace(UNESCAPED_IN_JSON, escaped);
}

/** One cell of a CSV file. A leading apostrophe marks it as text for a spreadsheet. */
export function csvCell(text: string): string {
  return csvQuoted(printableLines(FORMULA.test(text) ? `'${text}` : text));
}

/** One cell of a CSV file that must read back unchanged. */
export function csvQuoted(text: string): string {
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
