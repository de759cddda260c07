// docs/APPLICATIONS.md on real clusters: its programs are deployed as it says.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SequencerClient } from '../../src/index.js';
import { outOfOrder, type Operation } from '../../src/lab/chaos/checkers/linearizable.js';
import { kitProgram, PYTHON } from '../support/children/kit.js';
import { withLab, type Lab, type LabOptions } from '../support/lab.js';
import { STANDSTILL_MS } from '../support/patience.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

const page = readFileSync(join(root, 'docs/APPLICATIONS.md'), 'utf8');
const [STORE, FIRST, SECOND, FORMAT] = [...page.matchAll(/```js\n(.*?)```/gs)].map(([, code]) => code!) as string[];
const PYTHON_STORE = /```python\n(from seqapp.*?)```/s.exec(page)![1]!;
const [LOAD, SAVE] = FORMAT!.split('\n') as string[];
const LAB: LabOptions = { ttlMs: 4000, blockTimeMs: 1000, eager: true, bootstrap: false };
const STATE_FINDING = expect.objectContaining({ code: expect.stringMatching(/STATE|HISTORY/) });
const PATIENT = ['--node-timeout', '2s'];
const LIMIT = { timeout: 15 * 60_000 };

/** The program with another version, a query for its total, and further options. */
function build(source: string, version: string, ...options: string[]): string[] {
  const added = `version: '${version}', query: ({ total }) => total, ${options.join('')}`;
  return kitProgram('js', source.replace(/version: '\d',/, added));
}

class Operator {
  readonly client: SequencerClient;
  readonly names: string[];

  constructor(
    private readonly lab: Lab,
    private readonly flags: string[] = [],
  ) {
    this.names = lab.sequencers.map(({ name }) => name);
    this.client = new SequencerClient({ urls: this.names.map((name) => lab.url(name)), giveUpMs: STANDSTILL_MS });
  }

  async begin(child: string[]): Promise<void> {
    await this.lab.ask(['cluster', 'init', ...PATIENT]);
    await this.roll(child);
  }

  async replay(child: string[], ...flags: string[]) {
    const store = this.lab.dataDirectory(this.names[0]!);
    const { code, stdout } = await runSeq(newHome(), ['replay', '--store', store, '--json', ...flags, '--', ...child]);
    return { code, ...JSON.parse(stdout) };
  }

  async roll(child: string[]): Promise<void> {
    const { lab } = this;
    for (const name of this.names) {
      lab.edit(name, { args: ['--rest', ...this.flags, '--apply', '--', ...child] });
      if (lab.state(name) === 'running') await lab.kill(name, 'SIGTERM', STANDSTILL_MS);
      await lab.startProcess(name);
      await lab.waitFor(`${name} is ready`, STANDSTILL_MS, async () =>
        (await lab.http(name, 'GET', '/readyz', { limitMs: 30_000 })).status === 200 ? true : undefined,
      );
    }
  }

  /** A result may be unknown at a sequencer that began from a snapshot. */
  async result(key: string, data = key): Promise<unknown> {
    return (await this.client.submit({ key, data }, { wait: 'result' }))[0]!.result;
  }

  async seq(...args: string[]) {
    const nodes = this.lab.nodeFlags.flatMap((node) => ['--node', node]);
    return JSON.parse((await runSeq(newHome(), [...args, ...nodes, ...PATIENT, '--json'])).stdout);
  }

  /** Until the first store has a record of a block that the build differs at. */
  untilDiffers(child: string[]) {
    return this.lab.waitFor('a difference', STANDSTILL_MS, async () => (await this.replay(child)).data.firstDifferent);
  }
}

function withOperator(sequencers: number, flags: string[], body: (operator: Operator, lab: Lab) => Promise<void>) {
  return withLab({ ...LAB, sequencers }, async (lab) => {
    const operator = new Operator(lab, flags);
    await body(operator, lab).finally(() => operator.client.close());
  });
}

for (const language of ['js', 'py'] as const)
  test.skipIf(language === 'py' && !PYTHON)(
    `the key-value store in ${language === 'js' ? 'Node' : 'Python (needs python3)'} → as the page says`,
    LIMIT,
    () =>
      withOperator(1, [], async (operator) => {
        const store = kitProgram(language, language === 'js' ? STORE! : PYTHON_STORE);
        await operator.begin(store);
        expect([await operator.result('a=1'), await operator.result('a=2')]).toEqual([null, '1']);
        expect((await operator.seq('snapshot')).ok).toBe(true);
        await operator.roll(store);
        expect((await operator.client.query('a')).answer).toBe('2');
        expect((await operator.replay(store)).data.compared).toMatchObject({ digests: 2, results: 2 });
      }),
  );

test('new logic at an item → old results stay, and the way back is open until that item', LIMIT, () =>
  withOperator(2, [], async (operator) => {
    const first = build(FIRST!, '1');
    const second = build(SECOND!, '2');
    await operator.begin(first);
    expect([await operator.result('10'), await operator.result('-3')]).toEqual([10, 7]);
    const atOnce = build(SECOND!.replace('state.rules === 2 && ', ''), '2');
    expect(await operator.untilDiffers(atOnce)).toMatchObject({ keys: ['-3'], recorded: { version: '1' } });
    const withField = build(SECOND!.replace('total: 0', 'total: 0, rules: 1'), '2');
    expect(await operator.untilDiffers(withField)).toMatchObject({ keys: ['10'], differs: ['digest'] });

    for (const child of [second, first, second]) {
      expect(await operator.replay(child)).toMatchObject({ code: 0, data: { compared: { results: 2 } } });
      await operator.roll(child);
      expect(await operator.result('-3')).toBe(7);
    }
    expect([await operator.result('rules 2'), await operator.result('-4')]).toEqual([2, { error: 'no withdrawals' }]);
    expect(await operator.untilDiffers(first)).toMatchObject({ keys: ['rules 2'] });

    const third = build(
      SECOND!.replace("if (text === 'rules 2')", "if (text === 'rules 3') return (state.rules = 3);\n$&"),
      '3',
    );
    expect((await operator.replay(third)).code).toBe(0);
    await operator.roll(third);
    expect([await operator.result('rules 3'), await operator.result('-5')]).toEqual([3, 2]);
    expect((await operator.seq('status')).data.findings).not.toContainEqual(STATE_FINDING);
  }),
);

test('back to a build that cannot read the snapshots → it declines them, and gets the chain', LIMIT, () =>
  withOperator(1, [], async (operator) => {
    await operator.begin(build(FIRST!, '3', LOAD!, SAVE!));
    await operator.result('5');
    expect((await operator.seq('snapshot')).ok).toBe(true);
    const first = build(FIRST!, '1');
    const warnings = expect.arrayContaining([expect.stringContaining('declined')]);
    expect(await operator.replay(first, '--from-snapshot')).toMatchObject({ code: 0, warnings });
    await operator.roll(first);
    expect(await operator.result('6')).toBe(11);
  }),
);

const KEEP = ['--retain-uncopied=0', '--retain-blocks', '20', '--keep', '20', '--snapshot-every', '20'];
const CALLERS = 4;

/** Callers that add 1 and read in turns. The chain's order says what every result and every answer must be. */
class Counting {
  readonly adds: { begin: number; end: number; height: number; index: number; result: unknown }[] = [];
  private readonly reads: Operation[] = [];
  private readonly callers: Promise<unknown>;
  private isOver = false;

  constructor(
    private readonly client: SequencerClient,
    private readonly lab: Lab,
  ) {
    this.callers = Promise.all(Array.from({ length: CALLERS }, (_, caller) => this.call(caller)));
  }

  async more(items: number): Promise<void> {
    const goal = this.adds.length + items;
    const reached = this.lab.waitFor('more items', STANDSTILL_MS, async () => this.adds.length >= goal || undefined);
    await Promise.race([this.callers, reached]);
  }

  /** The longest time without a receipt while `work` is done. */
  async longestGapMs(work: () => Promise<unknown>): Promise<number> {
    await this.more(100);
    const from = this.adds.length - 1;
    await work();
    await this.more(100);
    const ends = this.adds.slice(from).map(({ end }) => end);
    return Math.round(Math.max(...ends.slice(1).map((end, at) => end - ends[at]!)));
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.callers;
  }

  get anomalies(): unknown[] {
    const inOrder = [...this.adds].sort((a, b) => a.height - b.height || a.index - b.index);
    const wrong = inOrder.filter(({ result }, at) => result !== undefined && result !== at + 1);
    const adds = inOrder.map((add, at) => ({ ...add, what: `add ${at + 1}`, height: at + 1, index: 0, entry: add }));
    return [...wrong, ...outOfOrder([...adds, ...this.reads])];
  }

  private async call(caller: number): Promise<void> {
    for (let turn = 0; !this.isOver; turn++) {
      const begin = performance.now();
      const [receipt] = await this.client.submit({ key: `${caller}-${turn}`, data: '1' }, { wait: 'result' });
      const between = performance.now();
      this.adds.push({ begin, end: between, height: receipt!.height, index: receipt!.index, result: receipt!.result });
      const total = (await this.client.query(null)).answer as number;
      const end = performance.now();
      this.reads.push({ what: `read ${total}`, begin: between, end, height: total, index: 1, entry: total });
    }
  }
}

test('a new format through three replicas under load, with --keep, and back → linearizable', LIMIT, () =>
  withOperator(3, KEEP, async (operator, lab) => {
    const first = build(FIRST!, '1');
    const reads = build(FIRST!, '2', LOAD!);
    const writes = build(FIRST!, '3', LOAD!, SAVE!);
    await lab.ask(['cluster', 'init', '--dedup-items', '200', ...PATIENT]);
    await operator.roll(first);
    const counting = new Counting(operator.client, lab);
    const handOver = async () => {
      await lab.waitFor(
        'a hand-over',
        STANDSTILL_MS,
        async () => (await operator.seq('stepdown', '--yes')).ok || undefined,
      );
    };
    const deploy = async (child: string[]) => {
      expect(await operator.replay(child, '--from-snapshot', '--allow-uncompared')).toMatchObject({ code: 0 });
      await operator.roll(child);
    };
    const gapsMs = { handOvers: [] as number[], rolls: [] as number[] };
    try {
      // The last one goes back to a build that declines every snapshot of the running one.
      for (const child of [reads, writes, reads, first, writes, first]) {
        gapsMs.handOvers.push(await counting.longestGapMs(handOver));
        gapsMs.rolls.push(await counting.longestGapMs(() => deploy(child)));
      }
    } finally {
      await counting.stop();
    }
    expect(counting.anomalies).toEqual([]);
    expect((await operator.client.query(null)).answer).toBe(counting.adds.length);
    expect((await operator.seq('status')).data.findings).not.toContainEqual(STATE_FINDING);
    const withoutResult = counting.adds.filter(({ result }) => result === undefined).length;
    console.log(JSON.stringify({ items: counting.adds.length, withoutResult, gapsMs }));
  }),
);

test('a poison item → status and replay name it, and a fixed build goes on from there', LIMIT, () =>
  withOperator(2, [], async (operator, lab) => {
    const crashing = build(FIRST!.replace('parseInt(text) || 0', 'JSON.parse(text)'), '0');
    await operator.begin(crashing);
    await operator.result('5');
    const [receipt] = await operator.client.submit({ key: 'poison', data: 'boom' });
    const line = await lab.waitFor('a line that replays', STANDSTILL_MS, async () => {
      const { next = [], advice = [] } = (await operator.seq('status')).data;
      return [...next, ...advice].find((step: string) => step.startsWith('seq replay'));
    });
    const { code, stdout, stderr } = await runSeq(newHome(), [
      'replay',
      '--json',
      ...line.split(' ').slice(2, -1),
      ...crashing,
    ]);
    const failedAt = { height: String(receipt!.height), keys: ['poison'] };
    expect([code, JSON.parse(stdout).data, stderr]).toMatchObject([1, { failedAt }, expect.stringContaining('boom')]);

    const fixed = build(FIRST!, '1');
    expect((await operator.replay(fixed)).code).toBe(0);
    await operator.roll(fixed);
    expect([await operator.result('poison', 'boom'), await operator.result('2')]).toEqual([5, 7]);
  }),
);
