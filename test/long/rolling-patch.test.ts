// examples/rolling-patch.sh under keyed load and the shipped alert rules, with a kill of the script at each step.
import { expect, onTestFinished, test } from 'vitest';
import { laneNames } from '../../src/lab/plan.js';
import { startPrometheus } from '../support/servers/prometheus.js';
import { rollingPatch, underKeyedLoad } from '../support/stories/rolling-patch.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

const LIMIT_MS = 900_000;

test.each([
  ['one lane', ['--eager'], [''], ['seq-a:r1', 'seq-b:r2', ':r3']],
  ['a fleet', ['--lanes', '8'], laneNames(8), ['seq-a:r1', 'seq-b:r2', 'seq-c:r3']],
])(
  'rolling patch of %s → every process is new, no call fails, and no alert pages',
  async (_, flags, lanes, hosts) => {
    const home = newHome();
    const processes = async () => {
      const { stdout } = await runSeq(home, ['lab', 'status', '-o', 'json']);
      return (JSON.parse(stdout) as { data: { processes: { pid: number; url: string }[] } }).data.processes;
    };
    onTestFinished(async () => void (await runSeq(home, ['lab', 'down'])), LIMIT_MS);
    expect(await runSeq(home, ['lab', 'up', ...flags])).toMatchObject({ code: 0 });
    const before = await processes();
    const urls = before.map(({ url }) => url).filter((url) => url.startsWith('http'));
    const prometheus = await startPrometheus(urls);
    onTestFinished(() => prometheus.stop());

    const { result: kills, ...load } = await underKeyedLoad(urls, lanes, () =>
      rollingPatch(home, hosts, { kills: true }),
    );
    console.info({ kills, ...load });
    expect(kills).toBeGreaterThan(6 * hosts.length);
    expect(await prometheus.paged()).toEqual([]);
    expect(await prometheus.copyAlerts()).toEqual([]);
    expect((await processes()).filter(({ pid }) => before.some((old) => old.pid === pid))).toEqual([]);
    expect((await runSeq(home, ['status', '-c', 'lab'])).stdout).not.toContain('cordoned');
  },
  LIMIT_MS,
);
