// Checks the syntax of JSON (RFC 8259) without building its values. Queries and answers are passed on as text, and
// JSON.parse needs a large part of a second for a few MB of small objects, during which no lease is renewed.

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const SPACE = 0x20;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

const NUMBER_OR_WORD = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;

/** The index at which the text stops being JSON. Undefined for a text that JSON.parse takes. */
export function syntaxFaultOf(text: string): number | undefined {
  const closers: number[] = [];
  let wanted: 'value' | 'name' | 'colon' | 'comma' = 'value';
  let mayClose = false;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (isJsonSpace(code)) continue;
    const closer = closers.at(-1);
    if (mayClose && code === closer) {
      closers.pop();
      wanted = 'comma';
    } else if (wanted === 'comma' && code === COMMA && closer !== undefined) {
      wanted = closer === CLOSE_LIST ? 'value' : 'name';
      mayClose = false;
    } else if (wanted === 'colon' && code === COLON) {
      wanted = 'value';
    } else if (wanted === 'value' && (code === OPEN_LIST || code === OPEN_OBJECT)) {
      closers.push(code === OPEN_LIST ? CLOSE_LIST : CLOSE_OBJECT);
      wanted = code === OPEN_LIST ? 'value' : 'name';
      mayClose = true;
    } else if (wanted === 'value' || (wanted === 'name' && code === QUOTE)) {
      const last = code === QUOTE ? lastOfString(text, at) : lastOfMatch(NUMBER_OR_WORD, text, at);
      if (last === undefined) return at;
      at = last;
      mayClose = wanted === 'value';
      wanted = mayClose ? 'comma' : 'colon';
    } else {
      return at;
    }
  }
  return wanted === 'comma' && closers.length === 0 ? undefined : text.length;
}

export function isJsonSpace(code: number): boolean {
  return code === SPACE || code === 0x0a || code === 0x0d || code === 0x09;
}

function lastOfString(text: string, from: number): number | undefined {
  for (let at = from + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at;
    if (code < SPACE) return undefined;
    if (code === BACKSLASH) at = lastOfMatch(ESCAPE, text, at) ?? text.length;
  }
  return undefined;
}

function lastOfMatch(pattern: RegExp, text: string, from: number): number | undefined {
  pattern.lastIndex = from;
  return pattern.test(text) ? pattern.lastIndex - 1 : undefined;
}
