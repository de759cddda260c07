// @module-tag slow
// What an operator is told around a drain, and about an exec lane that nobody runs. On real servers and processes.
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { onStage, PATIENT, type Stage } from '../../../../released/stage.js';
import { eventually } from '../../../../support/patience.js';

const TODAY = resolve(import.meta.dirname, '../../../../..');
const CHILD = [
  '--producer',
  'exec',
  '--',
  process.execPath,
  resolve(TODAY, 'test/support/children/exec-lanes-child.mjs'),
];
/** A child that never says hello, so its process runs and is not ready. */
const MUTE = ['--producer', 'exec', '--', process.execPath, '-e', 'process.stdin.resume()'];

/** The `data` of an answer, or its error. */
type Said = Record<string, unknown>;

function operatorOn(stage: Stage) {
  const ask = async (line: string): Promise<Said> => {
    const { stdout } = await stage.run(TODAY, [...line.split(' '), ...PATIENT, ...stage.nodeFlags, '--json']);
    const { data, error } = JSON.parse(stdout) as { data: Said; error: Said | null };
    return error ?? data;
  };
  const until = (line: string, wanted: object): Promise<Said> =>
    eventually(async () => {
      const said = await ask(line);
      expect(said).toMatchObject(wanted);
      return said;
    });
  const start = (id: string, more: string[] = []) =>
    stage.start(TODAY, id, [...stage.nodeFlags, '--lanes', '*', '--drain-timeout', '2m', ...more]);
  return { ask, until, start };
}

test('a drain that is held up → status, check and doctor name it; the other process stays; --undo ends it', () =>
  onStage(async (stage) => {
    const { ask, until, start } = operatorOn(stage);
    await ask('cluster init');
    await ask('lane add t-1');
    await Promise.all([start('seq-a'), start('seq-b')]);
    await until('status --lane t-1', { sequencers: [{ ready: true }, { ready: true }] });
    await ask('lane pin t-1 --to seq-a');
    await ask('hold --lane t-1 --for 5m --reason test');
    expect(await ask('lane drain seq-a --yes')).toMatchObject({ state: 'draining' });
    const drained = { verdict: 'WARN', reasonCode: 'DRAINING' };
    expect((await until('status', drained))['reason']).toContain('seq-a is draining');
    const others = await Promise.all(['status --lanes *', 'check all', 'check leader --lanes *', 'doctor'].map(ask));
    for (const said of others) expect(said).toMatchObject(drained);
    expect(await ask('lane drain seq-b --yes')).toMatchObject({ code: 'NO_SUCCESSOR' });
    expect(await ask('lane drain seq-a --undo')).toMatchObject({ state: 'running' });
    await ask('resume --lane t-1');
    await until('status', { verdict: 'OK' });
  }));

test('the other process runs and is not ready → the ready one cannot be drained; nobody runs → advice', () =>
  onStage(async (stage) => {
    const { ask, until, start } = operatorOn(stage);
    await ask('cluster init --producer exec');
    await ask('lane add t-1');
    const running = await Promise.all([start('seq-a', CHILD), start('seq-b', MUTE)]);
    await until('status --lane t-1', { leader: { id: 'seq-a' }, sequencers: [{ ready: true }, { ready: false }] });
    const last = { code: 'NO_SUCCESSOR', message: 'seq-a is the last process that is ready for t-1' };
    await until('lane drain seq-a --dry-run', last);
    expect(await ask('lane drain seq-a --yes')).toMatchObject(last);
    // The advice names the lane's producer, which the first leader records only after its first block.
    await until('status --lane t-1', { settings: { producerType: expect.stringMatching(/^exec:/) } });
    for (const { child } of running) child.kill('SIGKILL');
    // Heartbeats expire in each lane at a time of its own.
    for (const line of ['status', 'status --lane t-1']) await until(line, { reasonCode: 'NO_LEADER', sequencers: [] });
    for (const scope of [[], ['--lane', 't-1'], ['--lanes', '*']]) {
      const printed = await stage.succeed(TODAY, ['status', ...scope, ...PATIENT, ...stage.nodeFlags]);
      expect(printed).toMatch(/^advice\tstart seq-a on \S+: seq run --again --store \S+seq-a$/m);
      expect(printed).not.toMatch(/^next\tseq run/m);
    }
  }));
