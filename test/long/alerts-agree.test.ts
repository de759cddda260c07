// The printed alerts and dashboard in a real Prometheus, beside `seq status`, for one lane, a fleet and groups. The
// scrape adds its own label `cluster`. alerts.test.ts follows the runbooks of one lane.
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { advertiseProxies, withLab, type Lab, type LabOptions } from '../support/lab.js';
import { eventually } from '../support/patience.js';
import { panelQueries, startPrometheus, type Prometheus } from '../support/servers/prometheus.js';
import { startRedis } from '../support/servers/redis-server.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

/** Longer than any rule waits. */
const HOLD_MS = 40_000;
const TIMEOUT_MS = 900_000;
const LAB: LabOptions = { ttlMs: 6000, blockTimeMs: 1000, eager: true, env: { SEQ_NODE_TIMEOUT: '1s' } };
const SHAPES = [
  { name: 'one lane', options: {}, path: '', scope: '' },
  { name: 'a fleet', options: { lanes: 6 }, path: '/lanes/tile-0001', scope: ' --lanes *' },
];
const home = newHome();

async function seq(lab: Lab, line: string, exitCodes = [0]): Promise<string> {
  const nodes = lab.nodeFlags.flatMap((node) => ['--node', node]);
  const { code, stdout, stderr } = await runSeq(home, [...line.split(' '), ...nodes], { env: LAB.env! });
  expect(exitCodes, `${line}\n${stdout}${stderr}`).toContain(code);
  process.stdout.write(`${new Date().toISOString()} seq ${line}: exit ${code}\n`);
  return stdout;
}

const healthy = (lab: Lab, scope: string) => seq(lab, `wait --for healthy --timeout 1m${scope}`);

/** Also keeps submitting to seq-a. */
async function monitor(lab: Lab, path: string): Promise<Prometheus> {
  const urls = lab.sequencers.map(({ name }) => lab.url(name));
  const prometheus = await startPrometheus(urls, { labels: { cluster: 'prod' }, intervalSeconds: 5 });
  const submit = () => lab.http('seq-a', 'POST', `${path}/v1/submit`, { body: 'x' }).catch(() => undefined);
  const traffic = setInterval(() => void submit(), 250);
  onTestFinished(() => clearInterval(traffic));
  onTestFinished(prometheus.stop);
  return prometheus;
}

async function expectAgreement(lab: Lab, prometheus: Prometheus, scope: string, verdict: string, alerts: string[]) {
  await eventually(async () => {
    await delay(1000);
    expect(await prometheus.firing()).toEqual(expect.arrayContaining(alerts));
    expect(await prometheus.query(panelQueries().get('Verdict')![0]!)).toMatchObject([{ metric: { verdict } }]);
    expect((await prometheus.firing('page="now"')).length > 0).toBe(verdict === 'CRIT');
    expect(JSON.parse(await seq(lab, `status -o json${scope}`, [0, 1, 2, 3]))).toMatchObject({ data: { verdict } });
  });
}

test.each(SHAPES)('faults in $name', { timeout: TIMEOUT_MS }, ({ options, path, scope }) =>
  withLab({ ...LAB, ...options, proxies: true }, async (lab) => {
    await healthy(lab, scope);
    const prometheus = await monitor(lab, path);
    for (const proxy of lab.proxiesOf('seq-b')) proxy.blackHole();
    await expectAgreement(lab, prometheus, scope, 'WARN', ['SeqSequencerCutOff', 'SeqNoStandby']);
    expect(await prometheus.paged()).toEqual([]);
    for (const [title, queries] of panelQueries()) {
      const counts = await Promise.all(queries.map(async (query) => (await prometheus.query(query)).length));
      if (/Who leads|Height|Lease|items|Findings/.test(title)) expect(counts, title).not.toContain(0);
    }
    for (const proxy of lab.proxiesOf('seq-b')) {
      proxy.heal();
      proxy.cut();
    }
    await Promise.all([lab.pause('r2'), lab.pause('r3')]);
    await expectAgreement(lab, prometheus, '', 'CRIT', ['SeqNoQuorum']);
    for (const node of ['r2', 'r3']) lab.unpause(node);
    await expectAgreement(lab, prometheus, scope, 'OK', []);
  }),
);

test.each(SHAPES)('an outage with a leader in $name', { timeout: TIMEOUT_MS }, ({ options, path, scope }) =>
  withLab({ ...LAB, ...options }, async (lab) => {
    const proxies = await advertiseProxies(lab);
    onTestFinished(async () => void (await Promise.all([...proxies.values()].map((proxy) => proxy.close()))));
    await healthy(lab, scope);
    // The callers use seq-a, which must forward their items.
    await seq(lab, 'cordon seq-a --yes');
    const prometheus = await monitor(lab, path);
    proxies.get('seq-b')!.set('up', { drop: true });
    await expectAgreement(lab, prometheus, scope, 'CRIT', ['SeqOutage']);
    proxies.get('seq-b')!.set('up', {});
    await expectAgreement(lab, prometheus, scope, 'OK', []);
  }),
);

test.each(SHAPES)('planned work in $name', { timeout: TIMEOUT_MS }, ({ options, path, scope }) =>
  withLab({ ...LAB, ...options }, async (lab) => {
    await healthy(lab, scope);
    await seq(lab, 'cluster upgrade --yes');
    const prometheus = await monitor(lab, path);
    for (const id of ['seq-a', 'seq-b', 'seq-a']) {
      await seq(lab, `cordon ${id} --yes`);
      await lab.restart(id, 'SIGTERM');
      await seq(lab, `cordon ${id} --undo --yes`);
      await healthy(lab, scope);
    }
    for (const { name } of lab.nodes) {
      // The matching lanes can be healthy before the default lane has re-admitted the previous node.
      await seq(lab, 'wait --for restart-safe --timeout 1m');
      await lab.restart(name, 'SIGTERM');
      await healthy(lab, scope);
    }
    const spare = await startRedis();
    onTestFinished(() => spare.stop());
    for (const change of [`--add r4=${spare.url}`, '--remove r4']) {
      await seq(lab, `cluster resize ${change} --yes`);
      await healthy(lab, scope);
    }
    await seq(lab, 'cordon seq-a --yes');
    await seq(lab, `lane freeze${scope && ' tile-0001'} --for 5m --reason test --yes`);
    await delay(HOLD_MS);
    await expectAgreement(lab, prometheus, scope, 'OK', []);
    expect([await prometheus.paged(), await prometheus.firing()]).toEqual([[], []]);
  }),
);

test('moves between groups, and the loss of a group', { timeout: TIMEOUT_MS }, () =>
  withLab({ ...LAB, lanes: 6, sequencers: 4 }, async (lab) => {
    const { path, scope } = SHAPES[1]!;
    await healthy(lab, scope);
    await seq(lab, 'cluster upgrade --yes');
    const prometheus = await monitor(lab, path);
    for (const [at, { name }] of lab.sequencers.entries()) {
      lab.edit(name, { args: ['--group', at < 2 ? 'one' : 'two'] });
      await lab.restart(name, 'SIGTERM');
    }
    await healthy(lab, scope);
    await seq(lab, 'lane balance --across-groups');
    for (const group of ['two', 'one', 'two']) await seq(lab, `lane move tile-0001 --to ${group} --across-groups`);
    await delay(HOLD_MS);
    expect(await prometheus.firing()).toEqual([]);
    await lab.kill('seq-d');
    await expectAgreement(lab, prometheus, scope, 'WARN', ['SeqNoStandby']);
    expect(await prometheus.paged()).toEqual([]);
    await lab.kill('seq-c');
    await expectAgreement(lab, prometheus, scope, 'CRIT', ['SeqNoLeader']);
  }),
);
