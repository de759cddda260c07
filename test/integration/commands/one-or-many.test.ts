// @module-tag slow
// The same operator's story on one lane and on a fleet gives the same verdicts, receipts and next steps. The operator
// never passes --lanes to a command that judges, and follows the steps as they are printed.
import { execSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { answerOf, ndjson, onStage, PATIENT, routesOf, type Receipt, type Stage } from '../../released/stage.js';
import { eventually } from '../../support/patience.js';

const TODAY = resolve(import.meta.dirname, '../../..');

interface Said {
  verdict: string;
  reasonCode: string;
  result: string;
  next: string[];
  advice: string[];
}

function operatorOn(stage: Stage) {
  const run = async (words: string[]): Promise<Said> => {
    const { stdout } = await stage.run(TODAY, [...words, '--json']);
    const { data, error } = JSON.parse(stdout) as { data: Said | null; error: unknown };
    expect(error, words.join(' ')).toBeNull();
    return data!;
  };
  const ask = (line: string): Promise<Said> => run([...line.split(' '), ...PATIENT, ...stage.nodeFlags]);
  return {
    ask,
    follow: (step: string): Promise<Said> => run(step.split(' ').slice(1)),
    /** What all four commands say, once `status` has this code. */
    async verdicts(code: string) {
      const status = await eventually(async () => {
        const said = await ask('status');
        expect(said.reasonCode).toBe(code);
        return said;
      });
      const [check, doctor, wait] = await Promise.all([
        ask('check all'),
        ask('doctor'),
        run(['wait', '--for', 'healthy', '--timeout', code === 'OK' ? '60s' : '1ms', ...stage.nodeFlags]),
      ]);
      const first = status.next[0]?.replace(/ --node \S+/g, '').replace(/:\d+/, '');
      return { status, told: [status.verdict, check.verdict, doctor.verdict, wait.result, first] };
    },
  };
}

async function story(stage: Stage, lane: string | null): Promise<unknown[]> {
  const { ask, follow, verdicts } = operatorOn(stage);
  const start = () => stage.start(TODAY, 'seq-a', [...stage.nodeFlags, ...(lane === null ? [] : ['--lanes', '*'])]);
  const submit = async (address: string): Promise<Omit<Receipt, 'epoch'>> => {
    const request = { method: 'POST', body: 'item', headers: { 'idempotency-key': 'k1' } };
    const [{ height, index }] = ndjson<Receipt>(await answerOf(`${routesOf(address, lane)}/submit`, request)) as [
      Receipt,
    ];
    // The epoch of a receipt is that of the leader that answers.
    return { height, index };
  };
  const seen: unknown[] = [];

  await ask('cluster init --no-auto-recover');
  if (lane !== null) await ask(`lane add ${lane}`);
  const sequencer = await start();
  const receipt = await submit(sequencer.address);
  seen.push((await verdicts('OK')).told);

  execSync(`redis-cli -p ${stage.servers[0]!.port} config set maxmemory-policy allkeys-lru`);
  const evicting = await verdicts('EVICTION');
  seen.push(evicting.told);
  execSync(evicting.status.next[0]!);

  await Promise.all(stage.servers.map((server) => server.restart({ wipe: true })));
  // Until its term ends, the leader may refill a node, which would make the plan stale.
  await eventually(async () => expect((await fetch(`${sequencer.address}/leader`)).status).toBe(503));
  const emptied = await verdicts('NO_QUORUM');
  seen.push(emptied.told);
  const plan = await follow(emptied.status.next[0]!);
  // A command that accepts a possible loss is advice, so the operator has to choose it.
  await follow(/seq cluster recover .*--accept-possible-loss.*/.exec(plan.advice.at(-1)!)![0]);
  await sequencer.stop();
  const again = await start();
  expect(await submit(again.address)).toEqual(receipt);
  seen.push((await verdicts('OK')).told);
  return seen;
}

test.each([null, 't-1'])('one story, lane %s: healthy, a node evicts, all nodes empty, recovered', async (lane) => {
  // The doctor warns of these servers all along: they keep nothing on disk.
  expect(await onStage((stage) => story(stage, lane))).toEqual([
    ['OK', 'OK', 'WARN', 'met', undefined],
    ['WARN', 'WARN', 'CRIT', 'not-met', 'redis-cli -u redis://127.0.0.1 config set maxmemory-policy noeviction'],
    ['CRIT', 'CRIT', 'CRIT', 'not-met', 'seq cluster recover --dry-run'],
    ['OK', 'OK', 'WARN', 'met', undefined],
  ]);
});

test('a lane that nobody runs → no command says OK or WARN, also without --lanes', () =>
  onStage(async (stage) => {
    const { ask, verdicts } = operatorOn(stage);
    await ask('cluster init');
    await stage.start(TODAY, 'seq-a', stage.nodeFlags);
    await ask('wait --for healthy');
    expect(await ask('status --lanes *')).toMatchObject({ verdict: 'OK' });
    await ask('lane add t-1');
    const { told, status } = await verdicts('NO_LEADER');
    expect(told).toEqual(['CRIT', 'CRIT', 'CRIT', 'not-met', "seq status --lanes '*'"]);
    expect(status).toMatchObject({
      advice: [
        expect.stringMatching(/^stop seq-a .*: seq run --again --store \S+ --lanes '_default,\*'$/),
        expect.stringMatching(/: seq run --id NEW --http HOST:PORT --lanes t-1 /),
      ],
    });
    expect(await ask('history --since 1h')).toMatchObject({
      verdict: 'CRIT',
      timeline: expect.arrayContaining([expect.objectContaining({ lane: 't-1', severity: 'CRIT' })]) as unknown,
    });

    execSync(`redis-cli -p ${stage.servers[0]!.port} config set maxmemory-policy allkeys-lru`);
    const warned = await verdicts('NO_LEADER');
    expect(warned.told.slice(0, 4)).toEqual(['CRIT', 'CRIT', 'CRIT', 'not-met']);
    expect(warned.status).toMatchObject({ findings: [{ code: 'NO_LEADER' }, { code: 'EVICTION' }] });

    stage.servers[2]!.pause();
    const hanging = await stage.run(TODAY, [
      'check',
      'all',
      '--node-timeout',
      '1s',
      '--timeout',
      '1m',
      ...stage.nodeFlags,
    ]);
    stage.servers[2]!.unpause();
    expect([hanging.code, hanging.stdout]).toEqual([2, expect.stringContaining('t-1')]);
  }));

test('the steps after cluster init keep the settings that it was given', () =>
  onStage(async (stage) => {
    const flags = ['--producer', 'exec', '--dedup-window', '168h', ...PATIENT, ...stage.nodeFlags];
    const planned = await stage.succeed(TODAY, ['cluster', 'init', '--dry-run', ...flags]);
    expect(planned).toContain(`seq cluster init ${flags.join(' ')}\n`);
    const made = await stage.succeed(TODAY, ['cluster', 'init', ...flags]);
    expect(made).toMatch(/advice\W+seq run .*--producer exec.* -- CMD\n/);
  }));

test('a restarted node that one lane has not admitted again → no restart is safe, whichever lane is named', () =>
  onStage(async (stage) => {
    const { ask } = operatorOn(stage);
    const waitFor = (timeout: string, ...flags: string[]) =>
      stage.run(TODAY, ['wait', '--for', 'restart-safe', '--timeout', timeout, ...flags, ...stage.nodeFlags]);
    await ask('cluster init');
    await ask('lane add t-1 t-2');
    await stage.start(TODAY, 'seq-a', [...stage.nodeFlags, '--lanes', 't-1']);
    await stage.servers[0]!.restart({ wipe: true });
    await eventually(async () => expect(await ask('status --lane t-1')).toMatchObject({ restart: { safe: true } }));
    const named = [[], ['--lane', 't-1'], ['--lanes', 't-1']];
    for (const flags of named) expect((await waitFor('1ms', ...flags)).code, flags.join(' ')).toBe(1);
    await stage.start(TODAY, 'seq-b', [...stage.nodeFlags, '--lanes', 't-2']);
    for (const flags of named) expect((await waitFor('60s', ...flags)).code, flags.join(' ')).toBe(0);
  }));
