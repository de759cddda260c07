// @module-tag slow
// The two kits, `seqctl/app` and examples/seqapp.py, as processes that are spoken to as `seq` does. One table holds
// both to the same behaviour.
import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { kitProgram, PYTHON, talk } from '../../support/children/kit.js';
import { newHome, root } from '../../support/spawn-seq.js';

const open = (snapshot?: object, lane = '') => ({ type: 'open', lane, snapshot });
const ask = (query: unknown, lane = '') => ({ type: 'query', lane, id: 1, query });
const block = (height: number, texts: string[], lane = '') => ({
  type: 'committed',
  lane,
  height,
  timestamp: height * 1000,
  items: texts.map((text) => ({ key: text, data: Buffer.from(text).toString('base64') })),
});

/** A list of words. `OPTIONS` stands for further arguments of `serve`. */
const KITS = [
  {
    name: 'seqctl/app',
    language: 'js' as const,
    source: `console.log('before');
      const odd = { boom: () => { throw new Error('boom'); }, big: () => { const ring = [1n]; ring.push(ring); return ring; }, map: (state) => void (state.odd = new Map()) };
      serve({ version: '1', initial: () => ({ words: [] }), query: (state, at) => state.words[at].toString(),
        apply(state, item) {
          process.stdout.write('during\\n');
          if (odd[item.text]) return odd[item.text](state);
          state.words.push(item.text);
          return item.text.length > 99 ? null : state.words;
        }, OPTIONS });`,
    saves: `save: ({ words }) => words.join(), load: (saved, version) => (version === '1' ? { words: saved.split(',') } : undefined)`,
    bytes: `save: ({ words }) => Buffer.from(words.join()), load: (saved) => ({ words: String(saved).split(',') })`,
    timers: `tick: (state, block) => state.words.push(block.timestamp), wakeAt: ({ words }) => (words.length > 1 ? Infinity : 7.5)`,
    notJson: 'serve({ initial: () => ({ all: new Set() }), apply() {} })',
    destructive: `save({ words }) { words.pop(); throw new Error('late'); }, load() {}`,
    misspelt: 'querry() {}',
    outage: "import * as kit from 'seqctl/app'; kit.setUnavailable('down', 'a'); kit.setAvailable();",
    loads: { intact: 'load: (saved) => saved', lossy: 'load: () => ({ words: [] })', declines: 'load() {}' },
  },
  {
    name: 'seqapp.py',
    language: 'py' as const,
    outage: 'import seqapp; seqapp.set_unavailable("down", "a"); seqapp.set_available()',
    source: `print("before")
def apply(state, item, block):
    print("during")
    if item.text == "boom": raise ValueError("boom")
    if item.text == "big": return float("nan")
    if item.text == "map": return state.update(odd={1: 2})
    state["words"].append(item.text)
    return None if len(item.text) > 99 else state["words"]
serve(version="1", initial=lambda lane: {"words": []}, apply=apply, query=lambda state, at: state["words"][at], OPTIONS)`,
    saves: `save=lambda s: ",".join(s["words"]), load=lambda saved, version: {"words": saved.split(",")} if version == "1" else None`,
    bytes: `save=lambda s: ",".join(s["words"]).encode(), load=lambda saved, _: {"words": saved.decode().split(",")}`,
    timers: `tick=lambda s, block: s["words"].append(block.timestamp), wake_at=lambda s: None if len(s["words"]) > 1 else 7.5`,
    notJson: 'serve(initial=lambda lane: {"all": set()}, apply=print)',
    destructive: 'save=lambda s: s["words"].pop() / 0, load=print',
    misspelt: 'querry=print',
    loads: {
      intact: 'load=lambda s, _: s',
      lossy: 'load=lambda s, _: {"words": []}',
      declines: 'load=lambda s, _: None',
    },
  },
];

for (const kit of KITS)
  describe.skipIf(kit.language === 'py' && !PYTHON)(`kit ${kit.name}`, () => {
    const run = (messages: object[], options = '') =>
      talk(kitProgram(kit.language, kit.source.replace('OPTIONS', options)), messages);

    async function snapshotOf(options: string) {
      const path = newHome();
      const { replies } = await run([open(), block(1, ['a']), { type: 'snapshot', path }, block(2, ['b'])], options);
      return { snapshot: { height: 1, path, version: '1' }, next: replies.at(-1) };
    }

    test.each([
      ['availability', [{ type: 'unavailable', lane: 'a', reason: 'down' }, { type: 'available' }]],
      ['', []],
    ])('an outage under a sequencer with the features "%s" → %j', async (features, replies) => {
      expect(await talk(kitProgram(kit.language, kit.outage), [], features)).toMatchObject({ code: 0, replies });
    });

    test('items and a query → each result as it was then, and what the program prints is on stderr', async () => {
      const { code, replies, stderr } = await run([open(), block(1, ['a', 'é\u2028']), ask(1)]);
      expect(replies).toEqual([
        { type: 'hello', protocol: 2, features: ['snapshot', 'query', 'digest'], version: '1' },
        { type: 'opened', lane: '', height: 0 },
        { type: 'ack', lane: '', state: expect.any(String), results: [['a'], ['a', 'é\u2028']] },
        { type: 'answer', lane: '', id: 1, answer: 'é\u2028' },
      ]);
      expect([code, stderr]).toEqual([0, 'before\nduring\nduring\n']);
    });

    test('an item throws → its lane fails and opens anew, and the other lane goes on', async () => {
      const { replies } = await run([
        open(undefined, 'x'),
        open(undefined, 'y'),
        block(1, ['a', 'boom'], 'x'),
        block(2, ['late'], 'x'),
        block(1, ['b'], 'y'),
        open(undefined, 'x'),
        block(1, ['c'], 'x'),
      ]);
      expect(replies.slice(3)).toMatchObject([
        { type: 'failed', lane: 'x', reason: expect.stringContaining('boom') },
        { lane: 'y', results: [['b']] },
        { type: 'opened', lane: 'x' },
        { lane: 'x', results: [['c']] },
      ]);
    });

    test('a query throws, a result is not JSON → an error in its place, and the lane goes on', async () => {
      const { replies } = await run([open(), ask(5), block(1, ['big', 'a'])]);
      expect(replies.slice(2)).toMatchObject([
        { answer: { error: expect.any(String) } },
        { results: [{ error: 'the value is not JSON' }, ['a']] },
      ]);
    });

    test('a snapshot of the state, of save, of bytes → the same next block, with one digest in all', async () => {
      const { next: expected } = await snapshotOf('');
      for (const options of ['', kit.saves, kit.bytes]) {
        const { snapshot } = await snapshotOf(options);
        const { replies } = await run([open(snapshot), block(2, ['b'])], options);
        const [, , first] = (await run([open(), block(1, ['a'])], options)).replies;
        expect(replies.slice(1)).toEqual([{ type: 'opened', lane: '', height: 1, state: first!.state }, expected]);
      }
    });

    test('a snapshot that this build cannot use → declined, and the next open works', async () => {
      const { snapshot } = await snapshotOf(kit.saves);
      const garbage = newHome();
      writeFileSync(join(garbage, 'state.json'), '{');
      const cases: [object, string][] = [
        [snapshot, ''],
        [{ ...snapshot, version: '2' }, kit.saves],
        [{ ...snapshot, path: garbage }, ''],
      ];
      for (const [offered, options] of cases) {
        const { replies, stderr } = await run([open(offered), open(), block(1, ['a'])], options);
        expect(replies.slice(1)).toMatchObject([{ height: 0, declined: true }, { height: 0 }, { results: [['a']] }]);
        expect(stderr).toContain('the snapshot at block 1 was not loaded');
      }
    });

    test('a state that JSON would change → no start, or no snapshot, and the part is named', async () => {
      const atStart = await talk(kitProgram(kit.language, kit.notJson), []);
      expect(atStart).toMatchObject({ code: 1, replies: [], stderr: expect.stringContaining('state["all"] is of') });
      const path = newHome();
      const { replies } = await run([open(), block(1, ['map']), { type: 'snapshot', path }]);
      expect(replies.slice(2)).toMatchObject([
        { type: 'ack' },
        { type: 'failed', reason: expect.stringContaining('state["odd"]') },
      ]);
      expect(readdirSync(path)).toEqual([]);
    });

    test.each([
      ['a state that is not JSON', 'map', '', '', ['snapshot-failed', 'ack']],
      ['a lossy save', 'a,b', kit.saves, '', ['snapshot-failed', 'ack']],
      ['a directory that cannot be written', 'a', '', 'missing', ['snapshot-failed', 'ack']],
      ['a save that changes the state and throws', 'a', kit.destructive, '', ['failed']],
    ])('a snapshot that may fail: %s', async (_, item, options, folder, types) => {
      const snapshot = { type: 'snapshot', height: 1, path: join(newHome(), folder), mayFail: true };
      const { replies } = await run([open(), block(1, [item]), snapshot, block(2, ['b'])], options);
      expect(replies.slice(3).map(({ type }) => type)).toEqual(types);
    });

    test('a save that loses something → the snapshot fails', async () => {
      const { replies } = await run(
        [open(), block(1, ['a,b']), { type: 'snapshot', height: 1, path: newHome() }],
        kit.saves,
      );
      expect(replies.at(-1)).toMatchObject({
        type: 'failed',
        reason: expect.stringContaining('does not return the same state'),
      });
    });

    test.each([
      ['intact', ['snapshotted', undefined]],
      ['lossy', ['failed', undefined]],
      ['declines', ['snapshotted', true]],
    ] as const)('a load without save, %s → only a trial snapshot checks it', async (load, ofTrial) => {
      const snapshots = [undefined, true].map((trial) => ({ type: 'snapshot', height: 1, path: newHome(), trial }));
      const { replies } = await run([open(), block(1, ['a']), ...snapshots], kit.loads[load]);
      expect(replies.slice(3).map(({ type, declined }) => [type, declined])).toEqual([
        ['snapshotted', undefined],
        ofTrial,
      ]);
    });

    test.each([
      [12_000, [1, 4, 8, 12, 16]],
      [100_000, [1, 8, 16]],
      [400_000, [1, 16]],
    ])('a state of %i bytes → a digest at the heights %j', async (bytes, heights) => {
      const later = Array.from({ length: 15 }, (_, at) => block(at + 2, ['y'.repeat(100)]));
      const { replies } = await run([open(), block(1, ['x'.repeat(bytes)]), ...later]);
      expect(replies.slice(2).flatMap(({ state }, at) => (state ? at + 1 : []))).toEqual(heights);
    });

    test('a state of 100 kB, and seq asks with a block or after it → the digest of that state', async () => {
      const start = [open(), block(1, ['x'.repeat(100_000)])];
      const next = block(2, ['y'.repeat(100)]);
      const { replies } = await run([...start, { ...next, digest: true }, ...start, next, { type: 'digest' }]);
      expect(replies[3]).toMatchObject({ type: 'ack', state: expect.any(String) });
      expect(replies.at(-1)).toEqual({ type: 'digested', lane: '', state: replies[3]!['state'] });
    });

    test('timers → empty blocks are asked for, tick comes before the items, and wakeAt is passed on', async () => {
      const { replies } = await run([open(), block(1, []), block(2, ['a'])], kit.timers);
      expect(replies[0]!['features']).toContain('empty-blocks');
      expect(replies.map(({ wakeAt }) => wakeAt)).toEqual([undefined, 8, 8, null]);
      expect(replies[3]!['results']).toEqual([[1000, 2000, 'a']]);
    });

    test('a misspelt option, a lane of --producer exec → each is named', async () => {
      expect((await run([], kit.misspelt)).stderr).toContain('querry');
      const { replies } = await run([open(), { type: 'produce', height: 1, items: [] }]);
      expect(replies[2]).toMatchObject({ type: 'failed', reason: expect.stringContaining('--apply') });
    });

    test('the digest of a known state → never changes, because history keeps it', async () => {
      const { next } = await snapshotOf('');
      expect(next!['state']).toBe(
        { js: 'f750efee86f2f96f54343b8db2de65a6', py: '0474b984b3a8389348bfbdc21ea50ef2' }[kit.language],
      );
    });
  });

/** The state has one part, which `save` and `load` turn into `loaded`. An item's result shows the order of its keys. */
function roundTrip(language: 'js' | 'py', given: string, loaded: string): string[] {
  const sources = {
    js: `import { inspect } from 'node:util';
      serve({ initial: () => ({ part: ${given} }), save: () => 0, load: () => ({ part: ${loaded} }),
        apply: (state) => inspect(state, { depth: null }) })`,
    py: `from collections import Counter, OrderedDict
from types import SimpleNamespace
serve(initial=lambda _: {"part": ${given}}, save=lambda _: 0, load=lambda *_: {"part": ${loaded}},
      apply=lambda state, *_: repr(state))`,
  };
  return kitProgram(language, sources[language]);
}

test.for([
  ['js', '{ z: { y: 1, b: 2 }, a: 3 }', '{ a: 3, z: { b: 2, y: 1 } }'],
  ['js', 'new Map([[1, [{ z: 1, a: 2 }]]])', 'new Map([[1, [{ a: 2, z: 1 }]]])'],
  ['js', '{ z: undefined, a: 1 }', '{ a: 1, b: undefined }'],
  ['js', '{ z: 1, ["__proto__"]: 2 }', '{ ["__proto__"]: 2, z: 1 }'],
  ['py', '{"z": {"y": 1, "b": 2}, "a": 3}', '{"a": 3, "z": {"b": 2, "y": 1}}'],
  ['py', '[OrderedDict({9: 1, 2: 1})]', '[OrderedDict({2: 1, 9: 1})]'],
  ['py', 'SimpleNamespace(jobs={"z": 1, "a": 2})', 'SimpleNamespace(jobs={"a": 2, "z": 1})'],
] as const)(
  'kit %s: %s is loaded as %s → the keys get their order back',
  async ([language, given, loaded], { skip }) => {
    if (language === 'py' && !PYTHON) skip();
    const program = roundTrip(language, given, loaded);
    const snapshot = { height: 1, path: newHome() };
    const next = block(2, ['a']);
    const { replies } = await talk(program, [open(), { type: 'snapshot', ...snapshot }, next, open(snapshot), next]);
    expect(replies.slice(2, 5)).toMatchObject([{ type: 'snapshotted' }, { type: 'ack' }, { height: 1 }]);
    expect(replies[5]).toEqual(replies[3]);
    const reshaped = await talk(roundTrip(language, given, '7'), [open(snapshot)]);
    expect(reshaped.replies[1]).toMatchObject({ type: 'opened', height: 1 });
  },
);

test.for([
  ['js', '5n', '"5"', 'state["part"] was bigint, and comes back as string'],
  ['js', 'new Set([1])', '[1]', 'was Set, and comes back as Array'],
  ['js', 'new Map([[1n, 2]])', 'new Map([["1", 2]])', 'was bigint, and comes back as string'],
  ['js', 'new Date(0)', 'new Date(0).toJSON()', 'was Date, and comes back as string'],
  ['js', '-0', '0', 'was -0, and comes back as number'],
  ['js', 'Array(2).fill([])', '[[], []]', 'state["part"]["1"] was the same object'],
  ['js', '[[], []]', 'Array(2).fill([])', 'state["part"]["1"] was an object of its own'],
  ['js', '{ get a() { return 1; } }', '{ a: 1 }', 'has lost the getter'],
  ['py', '[[]] * 2', '[[], []]', "state['part'][1] was the same object as state['part'][0]"],
  ['py', '[[], []]', '[[]] * 2', "state['part'][1] was an object of its own"],
  ['js', 'Infinity', 'null', 'was Infinity, and comes back as null'],
  ['js', 'Object.create(null)', '{}', 'was Object.create(null), and comes back as Object'],
  ['py', '{1: 2}', '{"1": 2}', "the key 1 of state['part'] comes back with another type"],
  ['py', '[(1, 2)]', '[[1, 2]]', "state['part'][0] was tuple, and comes back as list"],
  ['py', 'Counter()', '{}', 'was Counter, and comes back as dict'],
  ['py', 'b"a"', '"61"', 'was bytes, and comes back as str'],
] as const)(
  'kit %s: %s is loaded as %s → the snapshot fails by name',
  async ([language, given, loaded, why], { skip }) => {
    if (language === 'py' && !PYTHON) skip();
    const replyWith = async (part: string) => {
      const messages = [open(), { type: 'snapshot', height: 1, path: newHome() }];
      return (await talk(roundTrip(language, given, part), messages)).replies[2];
    };
    expect(await replyWith(loaded)).toMatchObject({ type: 'failed', reason: expect.stringContaining(why) });
    expect(await replyWith(given)).toMatchObject({ type: 'snapshotted' });
  },
);

test('kit seqctl/app: a table without a prototype → has none after a snapshot', async () => {
  const program = kitProgram(
    'js',
    `serve({ initial: () => ({ table: Object.create(null) }), apply: async ({ table }, { text }) => text in table })`,
  );
  const path = newHome();
  await talk(program, [open(), { type: 'snapshot', path }]);
  const { replies } = await talk(program, [open({ height: 1, path }), block(2, ['constructor'])]);
  expect(replies[2]).toMatchObject({ results: [false] });
});

test.each([
  ['the state', ''],
  ['the state, with load', 'load: (saved) => saved'],
  ['what save returns', 'save: (state) => ({ format: 2, state }), load: (saved) => saved.state'],
])(
  'kit seqctl/app: tables that apply has made, in a snapshot of %s → only they have no prototype',
  async (_, options) => {
    const program = kitProgram(
      'js',
      `serve({ initial: () => ({ gone: undefined }), apply(state, { text }) {
      state.all ??= [{ inner: {} }, Object.create(null), {}];
      return state.all.map((table) => text in table);
    }, ${options} })`,
    );
    const path = newHome();
    await talk(program, [open(), block(1, ['a']), { type: 'snapshot', path }]);
    const { replies } = await talk(program, [open({ height: 1, path }), block(2, ['constructor'])]);
    expect(replies[2]).toMatchObject({ results: [[true, false, true]] });
  },
);

const UNAWAITED = expect.stringContaining('never awaited was rejected: Error: boom');
const GIVEN_UP = { type: 'failed', lane: '', reason: UNAWAITED };

test.each<[string, object, object]>([
  ['apply() { boom() }', block(1, ['a']), GIVEN_UP],
  ['apply() { boom(); throw 7 }', block(1, ['a']), { type: 'failed', reason: '7' }],
  ['tick() { boom() }', block(1, []), GIVEN_UP],
  ['save: () => (boom(), {}), load: () => ({})', { type: 'snapshot' }, GIVEN_UP],
  ['query() { boom() }', ask(1), { answer: { error: UNAWAITED } }],
  ['apply() { boom().catch(() => {}) }', block(1, ['a']), { type: 'ack' }],
  ['apply() { process.on("unhandledRejection", () => {}); boom() }', block(1, ['a']), { type: 'ack' }],
])('kit seqctl/app: a forgotten await in %s → only that call can fail', async (options, message, reply) => {
  const source = `async function boom() { await 0; await 0; throw new Error('boom'); }
    serve({ initial: () => ({}), apply() {}, ${options} })`;
  const messages = [open(), { ...message, path: newHome() }, open(undefined, 'y')];
  const { code, replies } = await talk(kitProgram('js', source), messages);
  expect([code, ...replies.slice(2)]).toMatchObject([0, reply, { type: 'opened', lane: 'y' }]);
});

test('kit seqctl/app: a rejection outside any call → ends the child', async () => {
  const program = kitProgram('js', 'serve({ initial: () => ({}), apply() {} }); Promise.reject(new Error("boom"))');
  expect(await talk(program, [])).toMatchObject({ code: 1, stderr: expect.stringContaining('Error: boom') });
});

test.skipIf(!PYTHON)('kit seqapp.py: sys.exit at an item → only that lane fails', async () => {
  const program = kitProgram('py', 'import sys\nserve(initial=lambda lane: {}, apply=lambda *_: sys.exit(2))');
  const { replies } = await talk(program, [open(), block(1, ['a']), open(undefined, 'y')]);
  expect(replies.slice(2)).toMatchObject([{ type: 'failed', reason: 'SystemExit(2)' }, { type: 'opened' }]);
});

test.skipIf(!PYTHON)('examples/orderbook.py: a snapshot of release 0.2.0 → loads, with that digest', async () => {
  const path = newHome();
  writeFileSync(join(path, 'book.json'), '{"orders": 1, "buy": [{"id": 1, "price": 9, "size": 2}], "sell": []}');
  const program = ['python3', join(root, 'examples/orderbook.py')];
  const { replies } = await talk(program, [open({ height: 1, path }), block(2, ['no order'])]);
  expect(replies.slice(1)).toMatchObject([
    { height: 1 },
    { state: '056a4ee8a77b425af4968be862ae0fe25fe20a8e915d635deb96b95606b31d6a' },
  ]);
});

test('examples/tally.mjs: a snapshot of release 1.0.0 → loads, and the tally continues', async () => {
  const path = newHome();
  writeFileSync(join(path, 'tally.json'), '{"count":1,"digest":"488610373d8f7c53"}');
  const program = [process.execPath, join(root, 'examples/tally.mjs')];
  const { replies } = await talk(program, [open({ height: 2, path }), block(3, ['B enter'])]);
  const digest = 'c12137f9ad0fb539';
  expect(replies.slice(1)).toMatchObject([{ height: 2 }, { state: digest, results: [{ count: 2, digest }] }]);
});

test('kit seqctl/app: a project without @types/node → its types check, and wrong programs do not', () => {
  const [, file] = kitProgram(
    'ts',
    `serve({
      version: '1',
      initial: () => ({ total: 0 }),
      apply: (state, item, block) => (state.total += Number(item.text) + item.bytes.length + block.height),
      query: (state, question) => state.total + question.more,
    });
    serve({ initial: () => new Map<string, number>(), apply() {}, save: (all) => [...all], load: (saved) => new Map(saved) });
    serve({
      initial: () => ({ total: 0 }),
      produce: (state, { items, draft }) => ({ data: String(state.total + draft().total), taken: items }),
      applyBlock: (state, { text }) => void (state.total += text.length),
    });
    // @ts-expect-error the state is read-only
    serve({ initial: () => ({ n: 0 }), produce: (state) => ({ data: String(state.n++), taken: [] }), applyBlock() {} });
    // @ts-expect-error the state has no such field
    serve({ initial: () => ({ total: 0 }), apply: (state) => state.sum });
    // @ts-expect-error there is no such option
    serve({ initial: () => ({}), apply() {}, querry() {} });`,
  );
  const options = '--strict --noEmit --module node16 --lib es2022'.split(' ');
  const tsc = join(root, 'node_modules/.bin/tsc');
  const { stdout, status } = spawnSync(process.execPath, [tsc, ...options, file!], {
    cwd: newHome(),
    encoding: 'utf8',
  });
  expect([stdout, status]).toEqual(['', 0]);
});

test.skipIf(!PYTHON)('seqapp.py: a state that it cannot hash → the warning names the class', async () => {
  const source = `serve(initial=lambda lane: range(3), apply=lambda *_: 1, save=list, load=lambda saved, _: saved)`;
  const { stderr } = await talk(kitProgram('py', source), [open(), block(1, ['a'])]);
  expect(stderr).toContain('the kit cannot hash a value of class range');
});

test
  .skipIf(!PYTHON)
  .each([
    'collections.deque([n])',
    'collections.deque([], n)',
    'decimal.Decimal(n)',
    'datetime.datetime(2020, 1, n)',
    'uuid.UUID(int=n)',
    'enum.Enum("Side", "BUY SELL")(n)',
  ])('seqapp.py: the state has %s → its digest changes with n, and only then', async (value) => {
  const source = `import collections, datetime, decimal, enum, uuid
def apply(state, item, block):
    n = int(item.text)
    state["value"] = ${value}
serve(initial=lambda lane: {}, apply=apply, save=str, load=lambda saved, _: saved)`;
  const blocks = ['1', '2', '1'].map((n, at) => block(at + 1, [n]));
  const { replies } = await talk(kitProgram('py', source), [open(), ...blocks]);
  const [first, second, third] = replies.filter(({ type }) => type === 'ack').map(({ state }) => state);
  expect(second).not.toBe(first);
  expect(third).toBe(first);
});
