// @module-tag slow
// Both kits as producers, spoken to as `seq` does. One table holds them to the same behaviour.
import { spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, onTestFinished, test } from 'vitest';
import { kitProgram, PYTHON, talk } from '../../support/children/kit.js';
import { newHome } from '../../support/spawn-seq.js';

type Language = 'js' | 'py';

const open = (lane = '', snapshot?: object) => ({ type: 'open', lane, id: 'seq-a', snapshot });
const produce = (texts: string[], more = {}) => ({
  type: 'produce',
  height: 2,
  parent: 'p',
  fence: '77',
  maxBytes: 100,
  deadlineMs: 60_000,
  ...more,
  items: texts.map((text) => ({ key: text, data: btoa(text) })),
});
const committed = (height: number, text: string) => ({
  type: 'committed',
  height,
  timestamp: 1000 * height,
  hash: 'h',
  parent: 'p',
  data: btoa(text),
});
const failed = (reason: string) => ({ type: 'failed', reason: expect.stringContaining(reason) });

/** A list of words. A block is its words with commas. `body` runs first in `produce`, with `s` and `r`. */
function program(language: Language, body = '', options = ''): string[] {
  const sources = {
    js: `import { Unavailable } from 'seqctl/app'; import { readFileSync } from 'node:fs';
      const outside = { n: 0 };
      serve({ initial: () => ({ words: [], user: { n: 1 } }), query: (s) => s,
        async produce(s, r) {
          ${body};
          for (const item of r.items) if (item.text === 'bad') r.refuse(item, 'no');
          const taken = r.items.filter(({ text }) => text !== 'bad');
          return { data: taken.map(({ text }) => text).join(), taken };
        },
        applyBlock: (s, block) => block.text.split(',').map((word) => s.words.push(word)), ${options} });`,
    py: `import copy, json
from seqapp import Unavailable
outside = {"n": 0}
def produce(s, r):
    ${body || 'pass'}
    for item in r.items:
        if item.text == "bad": r.refuse(item, "no")
    taken = [item for item in r.items if item.text != "bad"]
    return ",".join(item.text for item in taken), taken
def apply_block(s, block):
    for word in block.text.split(","):
        s["words"].append(word)
        yield len(s["words"])
serve(**dict(initial=lambda _: {"words": [], "user": {"n": 1}}, query=lambda s, _: s, produce=produce, apply_block=apply_block) | dict(${options}))`,
  };
  return kitProgram(language, sources[language]);
}

describe.each(PYTHON ? (['js', 'py'] as const) : (['js'] as const))('a producer on the %s kit', (language) => {
  const pick = (js: string, py: string): string => ({ js, py })[language];
  const run = async (messages: object[], body = '', options = '', features = 'availability') =>
    (await talk(program(language, body, options), [open(), ...messages], features)).replies.slice(2);
  const withText = (reply: Record<string, any>) => ({ ...reply, data: atob(reply['data']) });

  test('blocks, a snapshot and a timer → results, digests and wakeAt as with --apply', async () => {
    const snapshot = { height: 1, path: newHome() };
    const next = committed(2, 'c');
    const messages = [committed(1, 'a,b'), { type: 'snapshot', ...snapshot }, next, open('', snapshot), next];
    const [first, saved, second, opened, again] = await run(
      messages,
      '',
      pick('wakeAt: () => 9', 'wake_at=lambda _: 9'),
    );
    expect(first).toEqual({ type: 'ack', lane: '', state: expect.any(String), wakeAt: 9, results: [1, 2] });
    expect([saved, opened]).toMatchObject([{ state: first!['state'] }, { state: first!['state'], height: 1 }]);
    expect([second!['results'], again]).toEqual([[3], second]);
  });

  test('the request → names the place, the fence and the limit', async () => {
    const body = pick(
      'return { data: [r.lane, r.sequencer, r.height, r.parent, r.fence, r.maxBytes, r.items[0].key].join(), taken: [] }',
      'return ",".join(map(str, [r.lane, r.sequencer, r.height, r.parent, r.fence, r.max_bytes, r.items[0].key])), []',
    );
    const [, block] = await run([open('x'), produce(['k'], { lane: 'x' })], body);
    expect(withText(block!)).toMatchObject({ lane: 'x', height: 2, data: 'x,seq-a,2,p,77,100,k', taken: 0 });
  });

  const LONG = 'x'.repeat(40);
  test.each([
    ['no item', [], '', 0, []],
    ['equal items', ['a', 'a'], 'a,a', 2, []],
    ['refused items', ['bad', 'a', 'bad'], 'a', 3, [0, 2]],
    ['more than fits', [LONG, LONG, LONG, 'bad'], `${LONG},${LONG}`, 2, []],
    ['an item that never fits', [LONG.repeat(3), 'a'], '', 1, [0]],
  ])('%s → the block counts them', async (_, texts, data, taken, indexes) => {
    const [block] = await run([produce(texts)]);
    expect(withText(block!)).toMatchObject({
      type: 'block',
      data,
      taken,
      refused: indexes.map((index) => ({ index })),
    });
  });

  test.each([
    ["return { data: '', taken: [r.items[1]] }", 'return "", [r.items[1]]', 'taken item 1 before item 0'],
    ["return { data: '', taken: r.items.reverse() }", 'return "", r.items[::-1]', 'taken item 1 before item 0'],
    ["return { data: '', taken: [r.items[0], r.items[0]] }", 'return "", [r.items[0]] * 2', 'taken item 0 twice'],
    ["return { data: '', taken: ['a'] }", 'return "", ["a"]', 'is not one of request.items'],
    ["r.refuse(r.items[1], 'no')", 'r.refuse(r.items[1], "no")', 'both taken and refused item 1'],
    ["return { data: '', taken: 2 }", 'return "", 2', 'the list of the items'],
    ['return', 'return', 'must return'],
    ["return { data: 'x'.repeat(101), taken: r.items }", 'return "x" * 101, r.items', '101 bytes without any item'],
  ])('a wrong proposal, %s → no block', async (js, py, reason) => {
    expect(await run([produce(['a', 'b'])], pick(js, py))).toMatchObject([failed(reason)]);
  });

  test.each([
    ['s.user.n++', 's["user"]["n"] += 1', 'state["user"]["n"]'],
    ["s.words.push('a')", 's["words"].append("a")', 'state["words"]'],
    ['delete s.user', 'del s["user"]', 'state["user"]'],
    ['Object.values({ ...s })[1].n = 2', 'list({**s}.values())[1]["n"] = 2', 'state["user"]["n"]'],
    ['try { s.n = 1 } catch {}', 'try: s["n"] = 1\n    except Exception: pass', 'state["n"]'],
  ])('produce changes the state, %s → the lane fails by name', async (js, py, place) => {
    expect(await run([produce([])], pick(js, py))).toMatchObject([failed(`tried to change ${place}`)]);
  });

  test('produce changes a state that lives elsewhere → its digest shows that', async () => {
    const digest = pick('digest: () => String(outside.n)', 'digest=lambda _: str(outside["n"])');
    const [, reply] = await run([committed(1, 'a'), produce([])], pick('outside.n++', 'outside["n"] += 1'), digest);
    expect(reply).toMatchObject(failed('has changed the digest'));
  });

  test('produce changes a draft, and serialises the state → the state stays', async () => {
    const body = pick(
      "const d = r.draft(); d.user.n++; d.words.push('z'); return { data: JSON.stringify([s, d]), taken: [] }",
      'd = r.draft(); d["user"]["n"] += 1; d["words"].append("z"); copy.deepcopy(s)["user"].clear(); return json.dumps([s, d]), []',
    );
    const [, block, answer] = await run([committed(1, 'a'), produce([]), { type: 'query', id: 1, query: 0 }], body);
    const state = { words: ['a'], user: { n: 1 } };
    expect(JSON.parse(atob(block!['data']))).toEqual([state, { words: ['a', 'z'], user: { n: 2 } }]);
    expect(answer!['answer']).toEqual(state);
  });

  const OUTAGE = pick("throw new Unavailable('down')", 'raise Unavailable("down")');

  test.each([
    ['availability', [{ type: 'unavailable', lane: '', height: 2, reason: 'down' }, { type: 'ack' }]],
    ['', [failed('down')]],
  ])('an outage under a sequencer with the features "%s" → %j', async (features, replies) => {
    expect(await run([produce(['a']), committed(1, 'a')], OUTAGE, '', features)).toMatchObject(replies);
  });

  test('two outages overlap → the lane is available when both have ended', async () => {
    const key = join(newHome(), 'key');
    const health = pick(`health: () => readFileSync('${key}')`, `health=lambda _: open("${key}").close()`);
    const [command, ...args] = program(language, OUTAGE, health);
    const child = spawn(command!, args, { env: { ...process.env, SEQUENCER_FEATURES: 'availability' } });
    onTestFinished(() => void child.kill());
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const send = (message: object) => child.stdin.write(`${JSON.stringify({ lane: '', ...message })}\n`);
    const next = async () => JSON.parse((await lines.next()).value!);
    const unhealthy = { type: 'unavailable', reason: expect.stringContaining(key) };
    send(open());
    expect([await next(), await next(), await next()]).toContainEqual(unhealthy);
    send(produce([]));
    expect([await next(), await next()]).toMatchObject([
      { height: 2, reason: 'down' },
      { ...unhealthy, lane: '' },
    ]);
    writeFileSync(key, '');
    expect(await next()).toEqual({ type: 'available' });
    rmSync(key);
    expect(await next()).toEqual(unhealthy);
  });

  test('a lane of --apply → the failure names the right flag', async () => {
    expect(await run([{ ...committed(1, ''), items: [] }])).toMatchObject([failed('--producer exec')]);
  });
});

/** `produce` evaluates `expression` with the state's only part, and makes the outcome its block. */
async function evaluate(language: Language, part: string, expression: string): Promise<unknown> {
  const sources = {
    js: `class Vault { #secret = 7; n = 1; read() { return this.#secret; } }
      serve({ initial: () => ({ part: ${part} }), save: () => 0, load() {}, applyBlock() {},
        produce: ({ part }, { draft }) => ({ data: String(${expression}), taken: [] }) })`,
    py: `import collections
serve(initial=lambda _: {"part": ${part}}, save=print, load=print, apply_block=print,
      produce=lambda state, _: (str((lambda part: ${expression})(state["part"])), []))`,
  };
  const [, , reply] = (await talk(kitProgram(language, sources[language]), [open(), produce([])])).replies;
  return reply!['reason'] ?? atob(reply!['data']);
}

const CHANGED = expect.stringMatching(/change.? state\["part"\]/);

test.for<[Language, string, string, unknown]>([
  ['js', 'new Map([[1, { n: 2 }]])', '[part.get(1).n, part.size, part.has(1), new Map(part).size]', '2,1,true,1'],
  ['js', 'new Set([{}])', 'part.has([...part][0])', 'true'],
  ['js', 'Object.freeze({ list: Object.freeze([{ n: 1 }]) })', 'JSON.stringify(part)', '{"list":[{"n":1}]}'],
  ['js', '{ n: 1 }', '++Object.create(part).n + part.n', '3'],
  ['js', 'new Vault()', 'part.read()', '7'],
  ['js', 'Object.create(null)', "'constructor' in draft().part", 'false'],
  ['js', 'new Map([[1, Buffer.of(1)]])', '[++draft().part.get(1)[0], part.get(1)[0]]', '2,1'],
  ['js', '{}', 'structuredClone(part)', expect.stringContaining('request.draft()')],
  ['js', 'new Map()', 'part.set(1, 2)', CHANGED],
  ['js', 'new Map([[1, {}]])', 'part.forEach((value) => (value.n = 1))', CHANGED],
  ['js', 'new Set()', 'part.add(1)', CHANGED],
  ['js', '[2, 1]', 'part.sort()', CHANGED],
  ['js', 'Object.freeze({ inner: {} })', '(part.inner.n = 1)', CHANGED],
  ['js', 'new Vault()', 'part.n++', CHANGED],
  ['js', 'Buffer.of(1)', 'part.fill(0)', CHANGED],
  [
    'py',
    '[{"n": 1}, 2]',
    '[part[-1], part[:1], part + [3], sorted(part[0].items())]',
    "[2, [{'n': 1}], [{'n': 1}, 2, 3], [('n', 1)]]",
  ],
  ['py', '[{}]', 'list(part)[0].update(n=1)', CHANGED],
  ['py', '({},)', 'part[0].setdefault("n", 1)', CHANGED],
  ['py', 'set()', 'part.add(1)', CHANGED],
  ['py', 'collections.defaultdict(int)', 'part["new"]', CHANGED],
])('kit %s: with a part %s, produce evaluates %s', async ([language, part, expression, outcome], { skip }) => {
  if (language === 'py' && !PYTHON) skip();
  expect(await evaluate(language, part, expression)).toEqual(outcome);
});
