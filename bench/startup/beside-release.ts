// How long do the frequent commands take, compared with the previous release? Both builds take turns on one cluster, in
// new processes, with a config file. The release creates and leads the cluster, because it may not know a newer format.
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PrivateCluster } from '../../src/lab/private-cluster.js';
import { buildPreviousRelease, NO_REGRESSION } from '../harness/previous-release.js';
import { digits } from '../harness/report.js';
import { interleave, timed } from '../harness/rounds.js';
import type { Measuring } from '../harness/words.js';
import { SEQ } from '../support/program.js';

const TIMEOUT_MS = 60_000;
const COMMITTED = '"event":"committed"';
/** The headline of a frame that shows the cluster. The frame before it only says that `watch` is connecting. */
const VERDICT = ' leads in epoch ';

interface Build {
  name: string;
  bin: string;
  /** Its `seq run` has this lane to itself. */
  lane: string;
}

/** Starts processes in a home of their own. A variable such as NODE_EXTRA_CA_CERTS would slow down Node itself. */
class Operator {
  private readonly env: NodeJS.ProcessEnv;

  constructor(private readonly cluster: PrivateCluster) {
    const config = join(cluster.directory, 'config.yaml');
    const nodes = cluster.nodes.map(({ name }) => `      - id: ${name}\n        url: ${cluster.url(name)}\n`);
    const settings = 'settings:\n  nodeTimeout: 1s\n';
    writeFileSync(config, `current: bench\ncontexts:\n  bench:\n    nodes:\n${nodes.join('')}${settings}`);
    const home = join(cluster.directory, 'home');
    mkdirSync(home);
    this.env = { PATH: process.env['PATH'], HOME: home, SEQ_CONFIG: config, TERM: 'xterm-256color', LANG: 'C.UTF-8' };
  }

  /** From start to exit. `check all` exits with 1, because the cluster has no standby. */
  command({ bin }: Build, args: readonly string[]): Promise<number> {
    return timed(() =>
      promisify(execFile)(process.execPath, [bin, ...args], { env: this.env, timeout: TIMEOUT_MS }).catch(
        (error: { code?: unknown }) => {
          if (args[0] !== 'check' || error.code !== 1) throw error;
        },
      ),
    );
  }

  sequencer({ bin }: Build, id: string, flags: readonly string[]): ChildProcess {
    const store = join(this.cluster.directory, `store-${id}`);
    const own = ['--id', id, '--store', store, '--http', '127.0.0.1:0', '--ttl', '10s', '--log-level', 'debug'];
    return this.spawn(process.execPath, [bin, 'run', ...own, ...flags]);
  }

  async firstBlock(build: Build): Promise<number> {
    const startedAt = performance.now();
    const child = this.sequencer(build, build.lane, ['--lane', build.lane]);
    const ms = await printed(child, COMMITTED).then(() => performance.now() - startedAt);
    await stop(child);
    return ms;
  }

  async firstFrame({ bin }: Build): Promise<number> {
    const startedAt = performance.now();
    const line = `stty rows 40 cols 120; exec "${process.execPath}" "${bin}" watch`;
    const child = this.spawn('script', ['-qfec', line, '/dev/null']);
    const ms = await printed(child, VERDICT).then(() => performance.now() - startedAt);
    child.stdin!.write('q');
    await once(child, 'close');
    return ms;
  }

  private spawn(program: string, args: readonly string[]): ChildProcess {
    const child = spawn(program, args, { env: this.env });
    const end = (): boolean => child.kill();
    process.once('exit', end);
    child.once('close', () => process.off('exit', end));
    return child;
  }
}

function printed(child: ChildProcess, text: string): Promise<void> {
  return new Promise((resolve, reject) => {
    let output = '';
    const timer = setTimeout(() => child.kill(), TIMEOUT_MS);
    const take = (chunk: Buffer): void => {
      output = output.slice(-4096) + chunk.toString();
      if (!output.includes(text)) return;
      clearTimeout(timer);
      resolve();
    };
    child.stdout!.on('data', take);
    child.stderr!.on('data', take);
    child.once('error', reject);
    child.once('close', () => reject(new Error(`${child.spawnargs.join(' ')} did not print ${text}: ${output}`)));
  });
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.kill()) await once(child, 'close');
}

async function compare(on: Measuring, operator: Operator, old: Build, current: Build): Promise<void> {
  const command = (words: string) => (build: Build) => operator.command(build, words.split(' '));
  const cases: [what: string, measure: (build: Build) => Promise<number>][] = [
    ['status', command('status')],
    ['check all', command('check all')],
    ['stream inspect', command('stream inspect')],
    ['epoch show', command('epoch show')],
    ['watch, to its first frame', (build) => operator.firstFrame(build)],
  ];
  const report = async (...[what, measure]: (typeof cases)[number]): Promise<void> => {
    const sides = [old, current].map((build) => ({ name: build.name, work: () => measure(build) }));
    // The first round fills Node's compile cache.
    const measured = await interleave(sides, { rounds: on.pick(14, 4), perRound: 1, warm: 1 });
    const rows = measured.rows.map((row) => ({ ...row, perSecond: null }));
    on.table({ title: `seq ${what}, on Node.js ${process.version}`, unit: 'ms', rows });
    const { value, low, high } = measured.ratio(old.name, current.name);
    const rounds = `rounds: ${digits(low)} … ${digits(high)}`;
    on.figure({ what: `seq ${what}: time over ${old.name} (${rounds})`, value, unit: '×', goal: NO_REGRESSION });
  };
  for (const one of cases) await report(...one);
  // These lanes come last, because a lane without a leader changes the verdict of the other commands.
  for (const { lane } of [old, current]) await operator.command(old, ['cluster', 'init', '--lane', lane]);
  await report('run, to its first block', (build) => operator.firstBlock(build));
}

export async function besideRelease(on: Measuring): Promise<void> {
  const { version, folder } = await buildPreviousRelease();
  const old = { name: `release ${version}`, bin: join(folder, 'bin/run.js'), lane: 'old' };
  const current = { name: 'this build', bin: SEQ, lane: 'current' };
  const cluster = await PrivateCluster.start({ nodes: 3, bootstrap: false });
  let leader: ChildProcess | undefined;
  try {
    const operator = new Operator(cluster);
    await operator.command(old, ['cluster', 'init']);
    leader = operator.sequencer(old, 'leader', []);
    await printed(leader, COMMITTED);
    await compare(on, operator, old, current);
  } finally {
    if (leader) await stop(leader);
    await cluster.close();
  }
}
