// @module-tag slow
// The commands of docs/SCALE-OUT.md on a real fleet, while callers use the process that each lane has left.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { SequencerClient } from '../../../src/index.js';
import { laneNames, TALLY } from '../../../src/lab/plan.js';
import { blocksIn } from '../../support/manual/guide-blocks.js';
import { withLab } from '../../support/lab.js';
import { eventually, STANDSTILL_MS } from '../../support/patience.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';

const [printFirst, assign, printSecond, balance, empty] = blocksIn('docs/SCALE-OUT.md').map(({ commands }) =>
  commands.map(({ text }) => text.replace(/^seq |'| -c prod| > \S+$/g, '').split(' ')),
);

/** Returns the output of each command. */
async function runAll(commands: string[][] | undefined, env: Record<string, string>): Promise<string[]> {
  const outputs = [];
  for (const args of commands!) {
    const { code, stdout, stderr } = await runSeq(newHome(), args, { env });
    // The exit code of `lane ls` is a verdict, and a busy machine may cost a lease.
    if (args[1] !== 'ls') expect(code, `${args.join(' ')}: ${stderr}`).toBe(0);
    outputs.push(stdout);
  }
  return outputs;
}

test('scale out: an extra group on Kubernetes → one more StatefulSet behind the Service, and nothing restarts', async () => {
  const env = { SEQ_NODE: 'r1=redis://127.0.0.1:6379', SEQ_HTTP_TOKEN_FILE: join(newHome(), 'token') };
  writeFileSync(env.SEQ_HTTP_TOKEN_FILE, 'a-token-that-only-this-test-uses\n');
  const printed = [await runAll(printFirst, env), await runAll(printSecond, env)];
  expect(printed.map(([unit]) => /SEQ_GROUP=(\w+)/.exec(unit!)?.[1])).toEqual(['one', 'two']);
  const [before, after] = printed.map(([, yaml]) => parseAllDocuments(yaml!).map((one) => one.toJS()));
  const added = after!.find(({ metadata }) => metadata.name === 'seq-group-two');
  expect(after!.filter((one) => one !== added)).toEqual(before);
  for (const text of printed.flat()) expect(text).toContain('/opt/app/tiles');
  expect(before![0].data.SEQ_GROUP).toBe('one');
  expect(added.spec.template.spec.containers[0].env).toContainEqual({ name: 'SEQ_GROUP', value: 'two' });
  for (const { spec } of after!.filter(({ kind }) => kind === 'Service'))
    expect(added.spec.template.metadata.labels).toMatchObject(spec.selector);
  expect((await runSeq(newHome(), printSecond![1]!.toSpliced(3, 0, '--extra-group', 'one'), { env })).code).toBe(64);
});

test('scale out: grow and shrink → every address serves results, queries and feeds, also of a removed lane', async () => {
  const runArgs = ['--node-timeout', '2s', '--apply', '--', process.execPath, TALLY];
  const options = { nodes: 1, sequencers: 4, lanes: 2, ttlMs: 8000, blockTimeMs: 1000, eager: true, runArgs };
  await withLab({ ...options, bootstrap: false }, async (lab) => {
    const env = { SEQ_NODE: lab.nodeFlags.join(' '), SEQ_NODE_TIMEOUT: '2s' };
    const ask = (...args: string[]): Promise<any> => lab.ask([...args, '--node-timeout', '2s'], STANDSTILL_MS);
    const awaitLanesAt = (id: string, count: number) =>
      eventually(async () =>
        expect(JSON.parse((await lab.http(id, 'GET', '/v1/lanes?scope=cluster')).body).lanes).toHaveLength(count),
      );
    const start = async (group: string, ...ids: string[]) => {
      for (const id of ids) lab.edit(id, { args: ['--group', group] });
      await Promise.all(ids.map((id) => lab.startProcess(id)));
      for (const id of ids) await awaitLanesAt(id, group === 'one' ? 2 : 0);
    };
    const clientsAt = (id: string) =>
      laneNames(2).map((lane) => {
        const client = new SequencerClient({ urls: [lab.url(id)], lane });
        onTestFinished(() => client.close());
        return client;
      });
    const readAll = async (client: SequencerClient) => {
      const keys = [];
      for await (const { key } of client.followItems({ removed: true })) keys.push(key);
      return keys;
    };
    const keys: string[] = [];
    const submitAt = async (id: string) => {
      const count = keys.push(`k${keys.length}`);
      for (const client of clientsAt(id)) {
        const submit = () => client.submit({ key: keys.at(-1)!, data: 'x' }, { wait: 'result' });
        await eventually(async () => expect(await submit()).toMatchObject([{ result: { count } }]));
        expect(await client.query(null)).toMatchObject({ answer: { count } });
      }
    };

    await ask('cluster', 'init');
    await ask('lane', 'add', ...laneNames(2));
    await start('one', 'seq-a', 'seq-b');
    const followed = Promise.allSettled(clientsAt('seq-a').map(readAll));
    await runAll(assign, env);
    await start('two', 'seq-c', 'seq-d');
    await submitAt('seq-c');
    const [printed] = await Promise.all([runAll(balance, env), submitAt('seq-a')]);
    expect(printed.at(-1)).toMatch(/tile-000\d.* two\b/);
    await awaitLanesAt('seq-a', 1);
    await submitAt('seq-a');
    await Promise.all([runAll(empty, env), submitAt('seq-d')]);
    expect((await ask('lane', 'ls')).lanes).toMatchObject([{ group: 'one' }, { group: 'one' }]);
    await awaitLanesAt('seq-c', 0);
    await submitAt('seq-c');

    const { digest } = await ask('lane', 'rm', ...laneNames(2), '--dry-run');
    await ask('lane', 'rm', ...laneNames(2), '--confirm', digest);
    expect(await followed).toMatchObject([{ value: keys }, { value: keys }]);
    // This store has an outdated copy of one lane, and none of the other.
    expect(await Promise.all(clientsAt('seq-c').map(readAll))).toEqual([keys, keys]);
  });
});
