// What of the terminal's input reaches `seq watch` as a key.
import { expect, test } from 'vitest';
import { InputDecoder } from '../../../src/tui/terminal/input.js';

const ESC = '\u001b';
const pasted = (text: string): string => `${ESC}[200~${text}${ESC}[201~`;

/** A paste is shown in angle brackets. A silence follows the last chunk. */
function decode(chunks: readonly string[]): string[] {
  const decoder = new InputDecoder();
  const inputs = [...chunks.flatMap((chunk) => decoder.feed(chunk)), ...decoder.flush()];
  expect(decoder.timeoutMs).toBeNull();
  return inputs.map((input) => (input.type === 'key' ? input.key : `<${input.text}>`));
}

test.each([
  ['letters', 'jé😀\r', ['j', 'é', '😀', '\r']],
  ['known keys', `${ESC}[A${ESC}OB${ESC}[6~${ESC}[Z`, [`${ESC}[A`, `${ESC}OB`, `${ESC}[6~`, `${ESC}[Z`]],
  ['Esc', `j${ESC}`, ['j', ESC]],
  ['Esc twice, and Tab', `${ESC}${ESC}\t`, [ESC, ESC, '\t']],
  ['a paste', `j${pasted(`oq \u0003${ESC}[A\n`)}k`, ['j', `<oq \u0003${ESC}[A\n>`, 'k']],
  ['Esc before a paste', `${ESC}${pasted('oq')}`, [ESC, '<oq>']],
  ['a long paste', pasted('q'.repeat(5000)), [`<${'q'.repeat(1000)}>`]],
  ['a paste that never ends', `${ESC}[200~quit`, []],
  ['Alt with a letter', `${ESC}o${ESC}qj`, ['j']],
  ['function keys', `${ESC}OS${ESC}O2R${ESC}[1;2S${ESC}[15~${ESC}[[Cj`, ['j']],
  ['a key of the kitty protocol', `${ESC}[113uj`, ['j']],
  ['focus and position reports', `${ESC}[I${ESC}[O${ESC}[12;40R${ESC}[?62;4cj`, ['j']],
  ['mouse reports', `${ESC}[<0;3;4M${ESC}[M oqj`, ['j']],
  ['replies with text', `${ESC}]11;rgb:0/0/0\u0007${ESC}P>|foot(1.16)${ESC}\\${ESC}_Gi=1;ok${ESC}\\j`, ['j']],
  ['Ctrl-C after Alt-]', `${ESC}]\u0003`, ['\u0003']],
  ['a sequence that is cut off', `${ESC}[1;`, []],
])('%s, in one read or in many', (_, input, expected) => {
  expect(decode([input])).toEqual(expected);
  expect(decode([...input])).toEqual(expected);
});
