// A consumer that saves its cursor, through failovers, kills of its own, and a restore that lost blocks.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SequencerClient } from '../../src/index.js';
import { freePort } from '../../src/lab/free-port.js';
import { endAllAfterEach, flagsOf, initialise, redis, type Nodes } from '../support/live-sequencers.js';
import { until } from '../support/patience.js';
import { scaled } from '../support/scale.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

const ROUNDS = scaled(100, 4);
/** One write holds the item and its cursor, as one transaction would. */
const CONSUMER = `
import { appendFileSync, readFileSync } from 'node:fs';
import { SequencerClient } from ${JSON.stringify(join(root, 'dist/index.js'))};
const [file, ...urls] = process.argv.slice(1);
const after = readFileSync(file, 'utf8').split('\\n').at(-2)?.split(' ')[1];
try {
  for await (const { key, cursor } of new SequencerClient({ urls }).followItems({ after }))
    appendFileSync(file, key + ' ' + cursor + '\\n');
} catch (error) {
  process.exitCode = error.exit;
}`;

const threeServers = async (): Promise<Nodes> => ({ r1: await redis(), r2: await redis(), r3: await redis() });

test(`consumer: ${ROUNDS} failovers and kills → no gap, no repeat; a restore that lost blocks → CURSOR_LOST`, async () => {
  const home = newHome();
  const file = join(home, 'consumed');
  const backup = join(home, 'backup');
  const addresses = [await freePort(), await freePort()].map((port) => `127.0.0.1:${port}`);
  const urls = addresses.map((address) => `http://${address}`);
  const ask = async (...args: string[]) => JSON.parse((await runSeq(home, [...args, '-o', 'json'])).stdout);
  const run = (at: number, nodes: Nodes, store = `store-${at}`) => {
    const flags = `--id s${at} --store ${store} --http ${addresses[at]} --eager --rest --ttl 1200ms --block-time 250ms`;
    const sequencer = startSequencer(home, [...flags.split(' '), '--node-timeout', '300ms', ...flagsOf(nodes)]);
    onTestFinished(() => void sequencer.child.kill('SIGKILL'));
    return sequencer;
  };
  const consume = () => {
    const child = spawn(process.execPath, ['--input-type=module', '-e', CONSUMER, file, ...urls], { stdio: 'inherit' });
    onTestFinished(() => void child.kill('SIGKILL'));
    return { child, ended: once(child, 'exit').then(([code]) => code as number | null) };
  };
  const consumed = () =>
    readFileSync(file, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => line.split(' ') as [string, string]);
  const answers = (at: number, path: string) =>
    fetch(urls[at] + path).then(
      ({ ok }) => ok,
      () => false,
    );

  const nodes = await threeServers();
  await initialise(nodes);
  const sequencers = [run(0, nodes), run(1, nodes)];
  const client = new SequencerClient({ urls });
  const keys: string[] = [];
  const submit = (to: SequencerClient, count: number) => {
    const items = Array.from({ length: count }, (_, at) => ({ key: `k${keys.length + at}`, data: 'x' }));
    keys.push(...items.map(({ key }) => key));
    return to.submit(items);
  };
  await submit(client, 5);
  expect(await ask('backup', 'create', backup, '--http', urls[(await answers(0, '/leader')) ? 0 : 1]!)).toMatchObject({
    ok: true,
  });

  writeFileSync(file, '');
  let consumer = consume();
  let isOver = false;
  const load = (async () => {
    while (!isOver) await submit(client, 1 + (keys.length % 7));
  })();
  for (let round = 0; round < ROUNDS; round += 1) {
    const leader = await until('a leader and a standby', async () => {
      if (!(await answers(0, '/readyz')) || !(await answers(1, '/readyz'))) return undefined;
      return (await answers(0, '/leader')) ? 0 : (await answers(1, '/leader')) ? 1 : undefined;
    });
    sequencers[leader]!.child.kill(round % 2 === 0 ? 'SIGKILL' : 'SIGTERM');
    await sequencers[leader]!.ended;
    sequencers[leader] = run(leader, nodes);
    const sent = keys.length;
    await until('items of the next term', async () => consumed().length > sent || undefined);
    consumer.child.kill('SIGKILL');
    expect(await consumer.ended).toBeNull();
    consumer = consume();
  }
  isOver = true;
  await load;
  await until('every item', async () => consumed().length >= keys.length || undefined);
  expect(consumed().map(([key]) => key)).toEqual(keys);
  console.log(`${ROUNDS} failovers and kills: ${keys.length} items, each once and in order`);
  const kept = consumed()[4]![1];
  const lost = consumed()[5]![1];

  for (const { child, ended } of [consumer, ...sequencers]) await (child.kill('SIGKILL'), ended);
  const fresh = await threeServers();
  expect(await ask('backup', 'restore', backup, '--store', join(home, 'restored'))).toMatchObject({ ok: true });
  const recover = [
    'cluster',
    'recover',
    ...flagsOf(fresh),
    '--store',
    join(home, 'restored'),
    '--old-server-is-gone',
    'r1,r2,r3',
  ];
  const { digest } = (await ask(...recover, '--dry-run')).data;
  expect(await ask(...recover, '--accept-possible-loss', '--confirm', digest)).toMatchObject({ error: null });
  run(0, fresh, 'restored');
  await submit(new SequencerClient({ urls }), 3);

  expect(await consume().ended).toBe(76);
  const tail = (cursor: string) => ask('stream', 'tail', '--after', cursor, ...flagsOf(fresh));
  expect((await tail(lost)).error).toMatchObject({ code: 'CURSOR_LOST' });
  expect((await tail(kept)).data.items).toMatchObject(keys.slice(-3).map((key) => ({ key })));
}, 1_800_000);
