// Does a backup stay usable over the years? The requests of a round on a real S3 server, the files of a year, a restore
// over a slow link, and the memory of each command among very many files.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openTarget } from '../src/cli/compose/backups.js';
import { eachAhead } from '../src/core/backup/ahead.js';
import type { BackupTarget } from '../src/core/backup/target.js';
import { startTcpProxy } from '../src/lab/tcp-proxy.js';
import { prune, watcher } from '../test/support/states/backups.js';
import { BUCKET, bucketVariables, startS3Server, weed } from '../test/support/servers/s3-server.js';
import { SteadyBackup } from './backup/made.js';
import { requestsOfRound } from './backup/requests.js';
import { interleave } from './harness/rounds.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { runSeq } from './support/program.js';

const DAY_S = 86_400;
const LIMIT_MS = 1_800_000;
const thousands = (count: number): string => count.toLocaleString('en-US');

async function filesIn(target: BackupTarget): Promise<number> {
  let files = 0;
  for await (const { name } of target.list('')) if (name) files++;
  return files;
}

/** Empty blocks, so that no file is owed to the size of the data. */
async function filesOfYear(on: Measuring, fresh: () => string): Promise<void> {
  const days = on.pick(365, 10);
  const daily = new SteadyBackup(fresh(), { lanes: 1, content: 'empty' });
  for (let day = 0; day < days; day++) {
    await daily.round(DAY_S);
    await prune(daily.target);
  }
  const what = `${days} days at a block a second, a round and a prune each day: files`;
  on.figure({ what, value: await filesIn(daily.target), unit: '', goal: atMost(Math.round((3000 * days) / 365)) });
  const hours = on.pick(48, 6);
  const running = new SteadyBackup(fresh(), { lanes: 1, content: 'empty' });
  for (let minute = 1; minute <= 60 * hours; minute++) {
    await running.round(60);
    if (minute % 10 === 0) await prune(running.target);
  }
  const often = `${hours} hours of it, a round each minute and a prune after ten: files`;
  on.figure({ what: often, value: await filesIn(running.target), unit: '' });
}

async function restoreOverLink(on: Measuring, name: string, { target }: SteadyBackup, s3Port: number): Promise<void> {
  const remote = `s3://${BUCKET}/${name.replace(/\W+/g, '-')}`;
  Object.assign(process.env, bucketVariables(s3Port));
  const bucket = await openTarget(remote, watcher.signal, () => undefined);
  await eachAhead(target.list(''), 16, async (file) => bucket.write(file.name, (await target.read(file.name))!));
  bucket.close();
  const proxy = await startTcpProxy(s3Port);
  proxy.set('up', { delayMs: 30 });
  const store = `${target.name}-restored`;
  const restore = (from: string, port: number) => async () => {
    const env = bucketVariables(port);
    const { ms } = await runSeq(['backup', 'restore', from, '--store', store], { env, limitMs: LIMIT_MS });
    rmSync(store, { recursive: true });
    return ms;
  };
  const sides = [
    { name: 'bucket', work: restore(remote, proxy.port) },
    { name: 'directory', work: restore(target.name, s3Port) },
    { name: 'near bucket', work: restore(remote, s3Port) },
  ];
  const measured = await interleave(sides, { rounds: on.pick(3, 1), perRound: 1, warm: 0 });
  await proxy.close();
  const what = `restore of ${name}`;
  const { value } = measured.ratio('bucket', 'directory');
  on.figure({ what: `${what}, from a directory`, value: measured.rows[1]!.p50 / 1000, unit: 's' });
  on.figure({ what: `${what}, speed with 30 ms a request ÷ that`, value, unit: '×', goal: atLeast(0.5) });
  const near = measured.ratio('near bucket', 'directory').value;
  on.figure({ what: `${what}, speed from the same bucket without a delay ÷ that`, value: near, unit: '×' });
}

/** Each makes a backup in a directory, and says what it is. */
const OVER_LINK: Record<string, (on: Measuring, dir: string) => Promise<[string, SteadyBackup]>> = {
  async 'link large'(on, dir) {
    const megabytes = on.pick(256, 64);
    const large = new SteadyBackup(dir, { lanes: 1, content: '64 KB' });
    await large.round(megabytes / 0.064);
    return [`one lane of ${megabytes} MB`, large];
  },
  async 'link rounds'(on, dir) {
    const rounds = on.pick(2880, 720);
    const small = new SteadyBackup(dir, { lanes: 1, content: 'one key' });
    await small.round(60);
    await small.addRounds(rounds - 1, 60);
    return [`${thousands(rounds)} rounds of 60 small blocks`, small];
  },
  async 'link lanes'(on, dir) {
    const lanes = on.pick(1000, 200);
    const fleet = new SteadyBackup(dir, { lanes, content: 'one key', hasChild: true });
    await fleet.round(60);
    await prune(fleet.target);
    return [`${thousands(lanes)} pruned lanes of 60 blocks with a child`, fleet];
  },
};

async function manyFiles(dir: string, kind: 'rounds' | 'segments' | 'snapshots', files: number): Promise<void> {
  const lanes = kind === 'snapshots' ? 100 : 1;
  const backup = new SteadyBackup(dir, { lanes, content: 'empty', level: kind === 'segments' ? 2 : 3 });
  await backup.round(1);
  if (kind !== 'snapshots') return backup.addRounds(files, 1);
  await prune(backup.target);
  await backup.addSnapshots(Math.ceil(files / lanes / 3));
}

async function memory(on: Measuring, base: string, kind: Parameters<typeof manyFiles>[1], files: number) {
  const target = join(base, 'backup');
  const store = join(base, 'store');
  await manyFiles(target, kind, files);
  for (const command of ['ls', 'ls -o json', 'verify', 'restore', 'create', 'prune']) {
    const flags = ['restore', 'create'].includes(command) ? ['--store', store] : [];
    const args = ['backup', ...command.split(' '), target, ...flags];
    const { peakMb } = await runSeq(args, { watchMemory: true, limitMs: LIMIT_MS });
    const what = `${thousands(files)} files of ${kind}: most memory of ${command}`;
    on.figure({ what, value: peakMb, unit: 'MB', goal: atMost(200) });
  }
  rmSync(base, { recursive: true });
}

export const bench: Bench = {
  title: 'the requests of a round, the files of a year, a restore over a slow link, memory among many files',
  limitS: 600,
  async run(on) {
    const base = mkdtempSync(join(tmpdir(), 'seq-bench-backup-'));
    let made = 0;
    const fresh = (): string => mkdirSync(join(base, String(++made)), { recursive: true })!;
    process.once('exit', () => rmSync(base, { recursive: true, force: true, maxRetries: 5 }));
    const links = Object.entries(OVER_LINK).filter(([name]) => on.wants(name));
    if (weed === null) on.skip('the cases with a bucket: SeaweedFS needs micromamba');
    else if (on.wants('requests') || links.length > 0) {
      const server = await startS3Server(fresh());
      if (on.wants('requests'))
        for (const lanes of [1, on.pick(1000, 200)]) await requestsOfRound(on, fresh(), server.port, lanes);
      for (const [, make] of links) await restoreOverLink(on, ...(await make(on, fresh())), server.port);
      await server.stop();
    }
    if (on.wants('year')) await filesOfYear(on, fresh);
    for (const files of on.pick([50_000, 500_000], [5000]))
      for (const kind of ['rounds', 'segments', 'snapshots'] as const)
        if (on.wants(`memory ${files} ${kind}`)) await memory(on, fresh(), kind, files);
  },
};
