// The project's own rules for eslint: what they refuse, and that a fix is offered only where it changes nothing.
import { Linter } from 'eslint';
import tseslint from 'typescript-eslint';
import { expect, test } from 'vitest';
import { noLiteralSpread } from '../../../scripts/lint/no-literal-spread.mjs';
import { noPackedAssignment } from '../../../scripts/lint/no-packed-assignment.mjs';

const CONFIG = {
  languageOptions: { parser: tseslint.parser },
  plugins: { seq: { rules: { packed: noPackedAssignment, spread: noLiteralSpread } } },
  rules: { 'seq/packed': 'error', 'seq/spread': 'error' },
} as Linter.Config;
const ALLOWED = 'allowed';
const BY_HAND = 'by hand';

function outcome(code: string): string {
  const { fixed, output, messages } = new Linter().verifyAndFix(code, CONFIG);
  expect(messages.filter(({ fatal }) => fatal)).toEqual([]);
  if (messages.length > 0) return BY_HAND;
  return fixed ? output.replace(/\s+/g, ' ') : ALLOWED;
}

test.each([
  ['[a, b] = [1, 2];', 'a = 1; b = 2;'],
  ['[a, b] = [a + 1, b + 1];', 'a = a + 1; b = b + 1;'],
  ['[this.a, this.b] = [f(), this.clock.now()];', 'this.a = f(); this.b = this.clock.now();'],
  ['[a, b] = [1, () => a];', 'a = 1; b = () => a;'],
  ['[a, b] = [(f(), 1), 2];', 'a = (f(), 1); b = 2;'],
  ['[now, before] = [next, now];', 'before = now; now = next;'],
  ['function f(a, b) { [a, b] = [1, g()]; }', 'function f(a, b) { a = 1; b = g(); }'],
  ['if (x) [a, b] = [1, 2]; else c();', 'if (x) { a = 1; b = 2; } else c();'],
  ['for (const x of y) [a, b] = [x, 2];', 'for (const x of y) { a = x; b = 2; }'],
  ['f(() => void ([a, b] = [1, 2]));', 'f(() => { a = 1; b = 2; });'],
  ['const [a, b] = [f(), await g()];', 'const a = f(); const b = await g();'],
  ['export let [a, b]: [A, B | null] = [1, null];', 'export let a: A = 1; export let b: B | null = null;'],
  ['for (let [a, b] = [0, 1]; ; ) f();', 'for (let a = 0, b = 1; ; ) f();'],
  ['const [{ a }, b] = [x, y];', 'const { a } = x; const b = y;'],

  ['[a, b] = [b, a];', ALLOWED],
  ['[x[i], x[j]] = [x[j]!, x[i]!];', ALLOWED],
  ['const [a, b] = pair;', ALLOWED],
  ['const [a, b] = [x, y].map(f);', ALLOWED],
  ['const [a, b = 1] = [x, y];', ALLOWED],
  ['const [a, b] = [x, ...y];', ALLOWED],

  ['[a, b] = [b, a + b];', BY_HAND],
  ['[now, before] = [f(), now];', BY_HAND],
  ['[this.a, b] = [1, this.read()];', BY_HAND],
  ['[x.a, b] = [f(), y.a];', BY_HAND],
  ['[x[i], b] = [1, x[j]];', BY_HAND],
  ['[x.a, b] = [f(), { ...x }];', BY_HAND],
  ['class C { get c() { return this.a; } m() { [this.a, b] = [f(), this.c]; } }', BY_HAND],
  ['async function f(a, b) { [a, b] = [1, await g()]; }', BY_HAND],
  ['function f(a, b) { const g = () => a; [a, b] = [1, g()]; }', BY_HAND],
  ['function f(a, b) { try { [a, b] = [1, g()]; } catch { return a; } }', BY_HAND],
  ['f(() => ([a, b] = [1, 2]));', BY_HAND],
  ['x && ([a, b] = [1, 2]);', BY_HAND],
  ['[a, b] = [1, /* why */ 2];', BY_HAND],
  ['const [{ a }, b] = [x, change(x)];', BY_HAND],
  ['const [a, b]: Pair = [1, 2];', BY_HAND],
])('lint: packed %s → %s', (code, expected) => expect(outcome(code)).toBe(expected));

test.each([
  ['x = { ...{ a, b: 1 }, c };', 'x = { a, b: 1, c };'],
  ['x = { ...{\n a,\n b,\n }, ...y };', 'x = { a, b, ...y };'],
  ['x = [...[1, 2], ...[3, ...[4]]];', 'x = [1, 2, 3, 4];'],
  ['f(...[1, 2], 3);', 'f(1, 2, 3);'],
  ['x = [...[1, // one\n 2, // two\n], 3];', 'x = [1, // one 2 // two , 3];'],

  ['x = { ...(y && { a }), ...(y ? { b } : {}) };', ALLOWED],
  ['x = [...[1, 2].map(f)];', ALLOWED],
  ['x = { ...[1, 2] };', ALLOWED],

  ['x = { a: 1, ...{ a: 2 } };', BY_HAND],
  ["x = { ...{ 'a': 1 }, ...{ a: 2 } };", BY_HAND],
  ['x = { ...{ get a() { return 1; } } };', BY_HAND],
  ['x = { ...{ __proto__: y } };', BY_HAND],
  ['x = [...[1, , 2]];', BY_HAND],
  ['x = [...[], 1];', BY_HAND],
])('lint: spread %j → %s', (code, expected) => expect(outcome(code)).toBe(expected));
