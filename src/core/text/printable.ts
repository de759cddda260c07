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
/**
 * A spreadsheet runs a cell that begins like this, also after spaces that it trims, and with full-width signs. A lone
 * sign and a number, with or without a unit, are harmless.
 */
const FORMULA = /^(?![+-]?(?:[\d.]+(?:[eE][+-]?\d+)? ?[a-z%]{0,3})?$)(?:\t|\s*[=+\-@\uff1d\uff0b\uff0d\uff20])/;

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

/** Valid JSON as one line that parses to the same value. A raw tab or line end can only be white space in it. */
export function printableJson(json: string): string {
  return printable(json.replace(/[\t\r\n]/g, ' '));
}

/** One cell of a CSV file, for a text that may have control characters. */
export function csvCell(text: string): string {
  return csvText(printableLines(text));
}

/**
 * One cell of a CSV file. A leading apostrophe marks it as text for a spreadsheet. Some spreadsheets also split at a
 * semicolon or a tab that is not in quotes.
 */
export function csvText(text: string): string {
  const cell = FORMULA.test(text) ? `'${text}` : text;
  return /[",;\t\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
}
