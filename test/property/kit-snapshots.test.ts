// Generated edits build a state, a snapshot is taken, and more edits follow. The restored state must then give the same
// results as the one that kept running. Only a `save` that copies objects may fail, and it must name the place.
import '../support/fuzz-seed.js';
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { kitProgram, PYTHON } from '../support/children/kit.js';
import { newHome } from '../support/spawn-seq.js';

const STATES = 150;

// An edit puts a value into the container at `target`, counted in the order of a walk. `share` puts an existing
// container there, unless that makes a cycle. Each result is the state, with a number in place of a repeated container.
const KITS = {
  js: {
    source: `import { inspect } from 'node:util';
      const walk = (value, all = []) => {
        if (typeof value !== 'object' || value === null || all.includes(value)) return all;
        all.push(value);
        for (const part of Object.values(value)) walk(part, all);
        return all;
      };
      const ODD = [() => -0, () => undefined, () => Object.create(null), () => Object.freeze({}), () => Object.seal([1])];
      serve({ initial: () => ({ table: Object.create(null) }), apply(state, { text }) {
        const { kind, target, other, key, json } = JSON.parse(text);
        const all = walk(state);
        const [into, shared] = [all[target % all.length], all[other % all.length]];
        const value = kind === 'json' ? JSON.parse(json) : kind === 'odd' ? ODD[other % ODD.length]() : shared;
        const isList = Array.isArray(into);
        if (!walk(value).includes(into) && !(isList && value === undefined))
          Reflect.defineProperty(into, isList ? into.length : key, { value, writable: true, enumerable: true, configurable: true });
        const now = walk(state);
        const partsOf = (one) => Object.entries(one).map(([name, part]) => [name, now.indexOf(part), Object(part) === part || inspect(part)]);
        return now.map((one) => [Object.getPrototypeOf(one)?.constructor.name, Object.isFrozen(one), Object.isSealed(one), partsOf(one)]);
      }, OPTIONS });`,
    wraps: 'save: (state) => ({ state }), load: (saved) => saved.state',
    copies: `save: function copy(value) {
        if (Object(value) !== value) return value;
        const made = Array.isArray(value) ? value.map(copy) : Object.fromEntries(Object.entries(value).map(([key, part]) => [key, copy(part)]));
        Object.setPrototypeOf(made, Object.getPrototypeOf(value));
        return Object.isFrozen(value) ? Object.freeze(made) : Object.isSealed(value) ? Object.seal(made) : made;
      }, load: (saved) => saved`,
  },
  py: {
    source: `import json
def entries(one): return one.items() if type(one) is dict else enumerate(one)
def walk(value, found):
    if type(value) in (dict, list) and not any(one is value for one in found):
        found.append(value)
        for _, part in entries(value): walk(part, found)
    return found
def apply(state, item, block):
    edit, found = json.loads(item.text), walk(state, [])
    into, shared = found[edit["target"] % len(found)], found[edit["other"] % len(found)]
    value = {"json": json.loads(edit["json"]), "odd": [-0.0, 1.0, 2**70 + 1][edit["other"] % 3], "share": shared}[edit["kind"]]
    if not any(one is into for one in walk(value, [])):
        into.append(value) if type(into) is list else into.update({edit["key"]: value})
    now = walk(state, [])
    ids = [id(one) for one in now]
    return [[[key, ids.index(id(part)) if id(part) in ids else repr(part)] for key, part in entries(one)] for one in now]
serve(initial=lambda _: {"table": {}}, apply=apply, OPTIONS)`,
    wraps: 'save=lambda state: {"state": state}, load=lambda saved, _: saved["state"]',
    copies: 'save=lambda state: json.dumps(state).encode(), load=lambda saved, _: json.loads(saved)',
  },
};

const edit = fc.record({
  kind: fc.constantFrom('json', 'share', 'odd'),
  target: fc.nat(50),
  other: fc.nat(50),
  key: fc.oneof(fc.constantFrom('table', '__proto__', 'constructor', '1', '0'), fc.string({ unit: 'binary' })),
  json: fc.oneof(fc.constantFrom('{}', '[]'), fc.json({ maxDepth: 2, stringUnit: 'binary' })),
});
const edits = fc.array(edit, { minLength: 1, maxLength: 10 });

function converse([command, ...args]: string[], messages: object[]): Record<string, any>[] {
  const input = messages.map((message) => `${JSON.stringify({ lane: '', ...message })}\n`).join('');
  const { stdout } = spawnSync(command!, args, { input, encoding: 'utf8', maxBuffer: Infinity });
  const [, ...replies] = stdout.trim().split('\n');
  return replies.map((line) => JSON.parse(line));
}

function block(height: number, items: object[]): object {
  const encoded = items.map((item) => ({ data: Buffer.from(JSON.stringify(item)).toString('base64') }));
  return { type: 'committed', height, timestamp: height, digest: true, items: encoded };
}

for (const language of ['js', 'py'] as const)
  describe.skipIf(language === 'py' && !PYTHON)(`kit ${language}`, () => {
    const kit = KITS[language];

    test.each([
      ['no save', ''],
      ['a save that wraps the state', kit.wraps],
      ['a save that copies the state', kit.copies],
    ])('generated states, %s → the restored state behaves as the saved one', async (_, options) => {
      const home = newHome();
      const stories = await fc.sample(fc.tuple(edits, edits), { numRuns: STATES });
      const messages = stories.flatMap(([before, after], at) => {
        const snapshot = { height: 1, path: join(home, String(at)) };
        mkdirSync(snapshot.path);
        const save = { type: 'snapshot', mayFail: true, ...snapshot };
        return [{ type: 'open' }, block(1, before), save, block(2, after), { type: 'open', snapshot }, block(2, after)];
      });
      const replies = converse(kitProgram(language, kit.source.replace('OPTIONS', options)), messages);
      expect(replies).toHaveLength(messages.length);
      const reasons: string[] = [];
      for (const [at, story] of stories.entries()) {
        const [, , saved, kept, opened, restored] = replies.slice(6 * at);
        expect(kept!['type']).toBe('ack');
        if (saved!['type'] === 'snapshot-failed') reasons.push(saved!['reason']);
        else expect([opened!['state'], restored], JSON.stringify(story)).toEqual([saved!['state'], kept]);
      }
      expect(reasons.length > 0).toBe(options === kit.copies);
      expect(reasons.length).toBeLessThan(STATES);
      for (const reason of reasons) expect(reason).toMatch(/state\[.* comes back as a copy/s);
    });
  });

test.for([
  ['js', '{ get total() { return 1; } }', 'state["part"] has the getter or setter "total"'],
  ['js', '{ [Symbol("id")]: 1 }', 'state["part"] has the key Symbol(id)'],
  ['js', 'Object.defineProperty({}, "id", { value: 1 })', 'state["part"] has the non-enumerable property "id"'],
  ['js', 'Object.assign([], { sum: 1 })', 'state["part"] has the named property "sum"'],
  ['js', 'new (class Queue extends Array {})()', 'state["part"] is of class Queue'],
  ['js', '[state]', 'state["part"][0] is a cycle back to state,'],
  ['py', '[state]', 'state["part"][0] is a cycle back to state,'],
  ['py', 'chr(0xD83D) + chr(0xDE00)', 'state["part"] has a pair of surrogates'],
] as const)('kit %s: a state with %s → the snapshot fails by name', ([language, part, why], { skip }) => {
  if (language === 'py' && !PYTHON) skip();
  const sources = {
    js: `serve({ initial: () => ({}), apply(state) { state.part = ${part}; } })`,
    py: `serve(initial=lambda _: {}, apply=lambda state, *_: state.update(part=${part}))`,
  };
  const snapshot = { type: 'snapshot', height: 1, path: newHome(), mayFail: true };
  const replies = converse(kitProgram(language, sources[language]), [{ type: 'open' }, block(1, [{}]), snapshot]);
  expect(replies[2]).toMatchObject({ type: 'snapshot-failed', reason: expect.stringContaining(why) });
});
