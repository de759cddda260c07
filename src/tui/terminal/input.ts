// Turns what the terminal sends into keys and pastes. Most letters are commands, so everything else must be removed
// whole: a reply of the terminal, a mouse report or Alt with a letter. A sequence may be split between two reads. Pure.

export type Input = { type: 'key'; key: string } | { type: 'paste'; text: string };

const ESC = '\u001b';
const PASTE_START = `${ESC}[200~`;
const PASTE_END = `${ESC}[201~`;
/** A paste only ever goes into a filter or the prompt. */
const MAX_PASTE_LENGTH = 1000;
const MAX_SEQUENCE_LENGTH = 64;

/** How long a silence ends an unfinished sequence. For a lone Esc, the operator feels this delay. */
const TIMEOUTS_MS = { escape: 50, sequence: 500, paste: 3000 };

/* eslint-disable no-control-regex */
/** Arrows, Home, End, Delete, the page keys and Shift-Tab. */
const KNOWN_KEY = /^\u001b(?:\[(?:1;\d+)?[A-DHF]|O[A-DHF]|\[[13-8]~|\[Z)$/;
/** Mouse reports and the function keys of the Linux console end later than other control sequences. */
const SEQUENCE = /^\u001b\u001b?(?:\[M[^]{3}|\[\[[ -~]|\[(?![M[])[ -?]*[@-~]|O[\d;]*[@-~])/u;
const UNFINISHED = /^\u001b\u001b?(?:\[M[^]{0,2}|\[\[|\[[ -?]*|O[\d;]*)?$/u;
const ALT_KEY = /^\u001b[^\u0000-\u001f]/u;
/** OSC, DCS, SOS, PM and APC, which carry any text. */
const STRING_START = /^\u001b[\]PX^_]/;
/** Ctrl-C and Ctrl-Z stay available, because Alt-] looks like the start of a string. */
const STRING_END = /\u0007|\u001b\\|(?=[\u0003\u001a])/;
/* eslint-enable no-control-regex */

export class InputDecoder {
  private mode: 'keys' | 'string' | 'paste' = 'keys';
  /** Received, and not yet decoded. */
  private rest = '';
  private pasted = '';

  /** Null unless a sequence is unfinished. After this long without input, call `flush`. */
  get timeoutMs(): number | null {
    if (this.mode === 'paste') return TIMEOUTS_MS.paste;
    if (this.mode === 'string') return TIMEOUTS_MS.sequence;
    if (this.rest === '') return null;
    return this.rest.endsWith(ESC) ? TIMEOUTS_MS.escape : TIMEOUTS_MS.sequence;
  }

  feed(chunk: string): Input[] {
    const inputs: Input[] = [];
    this.rest += chunk;
    for (let next = this.decodeNext(); next !== null; next = this.decodeNext()) inputs.push(...next);
    return inputs;
  }

  /** Gives up an unfinished sequence. If it was only Esc, that key was pressed. */
  flush(): Input[] {
    const escapes = this.mode === 'keys' && this.rest.endsWith(ESC) ? [...this.rest].filter((one) => one === ESC) : [];
    this.mode = 'keys';
    this.rest = '';
    this.pasted = '';
    return escapes.map((key) => ({ type: 'key', key }));
  }

  /** Null when more input is needed. */
  private decodeNext(): Input[] | null {
    if (this.mode === 'paste') return this.continuePaste();
    if (this.mode === 'string') return this.skipString();
    const { rest } = this;
    if (rest === '' || (rest.length < MAX_SEQUENCE_LENGTH && UNFINISHED.test(rest))) return null;
    // Esc directly before a paste is a key of its own, and not Alt.
    const sequence = rest.startsWith(ESC + PASTE_START) ? null : (SEQUENCE.exec(rest) ?? ALT_KEY.exec(rest));
    const token = sequence?.[0] ?? String.fromCodePoint(rest.codePointAt(0)!);
    this.rest = rest.slice(token.length);
    if (token === PASTE_START) this.mode = 'paste';
    else if (STRING_START.test(token)) this.mode = 'string';
    return sequence === null || KNOWN_KEY.test(token) ? [{ type: 'key', key: token }] : [];
  }

  private continuePaste(): Input[] | null {
    const end = this.rest.indexOf(PASTE_END);
    // The last characters may be the start of the end marker.
    const taken = end >= 0 ? end : Math.max(0, this.rest.length - PASTE_END.length);
    const text = (this.pasted + this.rest.slice(0, taken)).slice(0, MAX_PASTE_LENGTH);
    this.rest = this.rest.slice(end >= 0 ? end + PASTE_END.length : taken);
    this.pasted = end >= 0 ? '' : text;
    if (end < 0) return null;
    this.mode = 'keys';
    return [{ type: 'paste', text }];
  }

  private skipString(): Input[] | null {
    const end = STRING_END.exec(this.rest);
    this.rest = end === null ? this.rest.slice(-1) : this.rest.slice(end.index + end[0].length);
    if (end === null) return null;
    this.mode = 'keys';
    return [];
  }
}
