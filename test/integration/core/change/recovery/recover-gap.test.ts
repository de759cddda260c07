// @module-tag slow
// A gap on real processes: the bundle file and the restored backup, which scenarios/gaps has only in memory.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SequencerClient } from '../../../../../src/index.js';
import { ALL, cluster, run, seq as ask, typed } from '../../../../support/stories/fleet-operator.js';
import { withLab } from '../../../../support/lab.js';
import { endAllAfterEach, flagsOf } from '../../../../support/live-sequencers.js';
import { eventually, until } from '../../../../support/patience.js';
import { newHome, runSeq } from '../../../../support/spawn-seq.js';

interface Answer {
  digest: string;
  dataLoss: { gaps?: { storedHeight: string; floor: string; bundle?: string }[] };
}

endAllAfterEach();

const SETTINGS = {
  eager: true,
  ttlMs: 3000,
  blockTimeMs: 300,
  runArgs: ['--rest', '--retain-uncopied=0', '--retain-blocks', '6'],
};

test('the backup ends inside the gap → the lane continues from it, and the bundle has the items above the gap', () =>
  withLab({ ...SETTINGS, sequencers: 1 }, async (lab) => {
    const home = newHome();
    const backup = join(home, 'backup');
    const restored = join(home, 'restored');
    const env = { SEQ_NODE: lab.nodeFlags.join(' '), SEQ_NODE_TIMEOUT: '2s' };
    const seq = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await runSeq(home, args, { env, cwd: home });
      expect(code, stdout + stderr).toBe(0);
      return stdout;
    };
    const abandon = ['cluster', 'recover', '--store', restored, '--abandon-gap', 'default', '--json'];
    const recover = async (...flags: string[]) =>
      (JSON.parse(await seq(...abandon, ...flags)) as { data: Answer }).data;
    const submit = async (keys: readonly string[]): Promise<number[]> => {
      const client = new SequencerClient({ urls: [lab.url('seq-a')], giveUpMs: 90_000 });
      onTestFinished(() => client.close());
      const heights: number[] = [];
      for (const key of keys) heights.push((await client.submit([{ key, data: key }]))[0]!.height);
      return heights;
    };

    const saved = await submit(['a', 'b']);
    await seq('backup', 'create', backup, '--store', lab.dataDirectory('seq-a'));
    const keys = Array.from({ length: 20 }, (_, at) => `late-${at}`);
    const heights = await submit(keys);
    await lab.kill('seq-a');
    lab.removeData('seq-a');
    await seq('backup', 'restore', backup, '--store', restored, '--lanes', 'default');
    const { digest } = await until('the last heartbeat has expired', async () => {
      const plan = await recover('--dry-run');
      return plan.dataLoss.gaps && plan;
    });
    const confirmation = ['--accept-possible-loss', '--confirm', digest];
    expect(readdirSync(home).filter((name) => name.includes('.bundle'))).toEqual([]);

    // Nobody can create a file in /proc. The digest still fits afterwards, so the nodes have not changed.
    const unsaved = await runSeq(home, [...abandon, ...confirmation], { env, cwd: '/proc' });
    expect(JSON.parse(unsaved.stdout)).toMatchObject({ error: { code: 'OUTPUT_FAILED', changed: 'nothing' } });
    const { floor, bundle } = (await recover(...confirmation)).dataLoss.gaps![0]!;
    const items = await seq('stream', 'tail', '--raw', '--from-bundle', bundle!);
    expect(items.trim().split('\n')).toEqual(keys.filter((_, at) => heights[at]! > Number(floor)));

    await lab.startProcess('seq-a');
    expect((await submit(['new']))[0]).toBeLessThan(Number(floor));
    expect(await submit(['a', 'b'])).toEqual(saved);
  }));

test('the lost store of a fleet returns before the new chain is backed up → the backup gets no abandoned block', async () => {
  const nodes = await cluster(['a']);
  const home = newHome();
  const backup = join(home, 'backup');
  const restored = join(home, 'restored');
  const savedHeight = async (): Promise<number> => {
    const { data } = await typed(['backup', 'ls', backup, '-o', 'json']);
    return Number((data!.lanes as { lane: string; height?: string }[]).find(({ lane }) => lane === 'a')!.height);
  };
  const lost = await run(nodes, ALL, undefined, ['--rest', '--retain-uncopied=0', '--retain-blocks', '6']);
  await lost.submit('a', 'saved');
  await typed(['backup', 'create', backup, '--store', lost.store, '-o', 'json']);
  const saved = await savedHeight();
  for (let at = 0; at < 20; at++) await lost.submit('a', `late-${at}`);
  await lost.kill();
  await typed(['backup', 'restore', backup, '--store', restored, '-o', 'json']);
  const abandon = ['cluster', 'recover', '--store', restored, '--abandon-gap', 'a'];
  await eventually(async () => {
    const { digest } = (await ask(nodes, ...abandon, '--dry-run')).data!;
    const confirmed = [...abandon, '--accept-possible-loss', '--confirm', digest, ...flagsOf(nodes)];
    const { code, stderr } = await runSeq(home, [...confirmed, '--node-timeout', '3s'], { cwd: home });
    expect([code, readdirSync(home).filter((name) => name.endsWith('.bundle')).length], stderr).toEqual([0, 1]);
  });

  const saveLost = (target: string) =>
    runSeq(home, [
      'backup',
      'create',
      target,
      '--store',
      lost.store,
      '--lane',
      'a',
      ...flagsOf(nodes),
      '--node-timeout',
      '3s',
    ]);
  expect(await saveLost(backup)).toMatchObject({ code: 76, stderr: expect.stringContaining('BACKUP_FOREIGN') });
  expect(await saveLost(join(home, 'abandoned'))).toMatchObject({ code: 0 });

  const returned = await run(nodes, ALL, lost.store, ['--backup', backup, '--backup-every', '1s'], {}, lost.id);
  // The sequencer records the saved lanes after its first round.
  await eventually(() => {
    expect(JSON.parse(readFileSync(join(returned.store, 'backup-mark.json'), 'utf8'))).toHaveProperty('lanes');
  });
  expect(await savedHeight()).toBe(saved);
  await returned.line(/backup: skipping lane a/);
});
