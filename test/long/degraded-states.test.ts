// On real processes, `seq status` names what makes a cluster slow, blames nothing else, and clears the finding by itself.
import { fileURLToPath } from 'node:url';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { kill, readProc } from '../../src/core/base/processes.js';
import { declarationOf } from '../../src/core/inspect/view/findings/registry.js';
import { loadText } from '../../src/core/inspect/view/sequencers/lane-load.js';
import { hangDisk, mayHang } from '../../src/lab/chaos/faults/hung-disk.js';
import { laneNames } from '../../src/lab/plan.js';
import { startTcpProxy, type TcpProxy } from '../../src/lab/tcp-proxy.js';
import { withLab, type Lab, type LabOptions } from '../support/lab.js';
import { loadStatus, startOpenLoad, starve } from '../support/states/slowness.js';
import { eventually, until } from '../support/patience.js';

const CHILD = ['--', process.execPath, fileURLToPath(new URL('../support/children/apply-child.mjs', import.meta.url))];
const STATUS_EVERY_MS = 2000;

interface Cluster {
  lab: Lab;
  leader: string;
  standby: string;
}
type Heal = () => unknown;
type Fault = (cluster: Cluster) => Heal | Promise<Heal>;

interface DegradedState {
  options?: LabOptions;
  faults: Fault[];
  codes: string[];
  /** True effects that need not have shown yet. */
  mayAlso?: string[];
}

function traffic(data: string, everyMs = 250, { to = 'leader' as 'leader' | 'standby', query = '' } = {}): Fault {
  return (cluster) => {
    const path = `${laneOf(cluster.lab) === '' ? '/v1' : `/v1/lanes/${laneOf(cluster.lab)}`}/submit${query}`;
    const send = async (): Promise<Response> => {
      const response = await fetch(cluster.lab.url(cluster[to]) + path, { method: 'POST', body: data });
      await response.arrayBuffer();
      return response;
    };
    return startOpenLoad(everyMs, send).stop;
  };
}

const slowLeaderDisk: Fault = async ({ lab, leader }) => (await hangDisk(lab.pid(leader), 800)).heal;
const slowStandbyDisk: Fault = async ({ lab, standby }) => (await hangDisk(lab.pid(standby), 800)).heal;

const slowLinks: Fault = ({ lab, leader }) => {
  for (const proxy of lab.proxiesOf(leader)) proxy.set('down', { delayMs: 500 });
  return () => lab.proxiesOf(leader).forEach((proxy) => proxy.heal());
};

const oneSlowNode: Fault = ({ lab, leader }) => {
  lab.proxy(leader, 'r3').set('down', { delayMs: 500 });
  return () => lab.proxy(leader, 'r3').heal();
};

const starvedLeader: Fault = ({ lab, leader }) => starve(lab.pid(leader));

const crashingChildren: Fault = ({ lab }) => {
  const timer = setInterval(() => {
    for (const pid of lab.sequencers.map(({ name }) => lab.pid(name)))
      for (const child of readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? [])
        if (readProc(`${child}/cmdline`).includes('apply-child')) kill(Number(child), 'SIGKILL');
  }, 5000);
  return () => clearInterval(timer);
};

/** Moves the leadership to a sequencer that advertises a proxy, and impairs that proxy. */
function forwardingLink(impair: (proxy: TcpProxy) => void): Fault {
  return async (cluster) => {
    const { lab, leader, standby } = cluster;
    const proxy = await startTcpProxy(lab.port(standby));
    lab.edit(standby, { args: ['--advertise', `http://127.0.0.1:${proxy.port}`] });
    await lab.restart(standby, 'SIGTERM');
    await eventually(() => lab.ask(['stepdown', standby, '--yes']));
    Object.assign(cluster, { leader: standby, standby: leader });
    const statusRequests = async () =>
      /^seq_http_requests_total.*v1\/status.*/m.exec((await lab.http(standby, 'GET', '/metrics', {})).body)?.[0];
    const before = await statusRequests();
    await until('the follower to reach its leader', async () => (await statusRequests()) !== before);
    impair(proxy);
    proxies.push(proxy);
    return () => proxy.heal();
  };
}
const proxies: TcpProxy[] = [];
afterAll(() => Promise.all(proxies.map((proxy) => proxy.close())));

const STATES: Record<string, DegradedState> = {
  'slow disk of the leader': { faults: [traffic('x'), slowLeaderDisk], codes: ['DISK_SLOW'] },
  'slow disk of the standby, and slow links': {
    options: { proxies: true },
    faults: [traffic('x'), slowStandbyDisk, slowLinks],
    codes: ['NODES_SLOW', 'DISK_SLOW'],
  },
  'one slow node': { options: { proxies: true, eager: false }, faults: [oneSlowNode], codes: ['NODES_SLOW'] },
  'starved leader': { faults: [traffic('x'), starvedLeader], codes: ['CPU_STARVED'] },
  'slow child that makes blocks': {
    options: { runArgs: ['--producer', 'exec', ...CHILD] },
    faults: [traffic('work 600', 550)],
    codes: ['PRODUCER_SLOW'],
    mayAlso: ['BACKLOG'],
  },
  'child that keeps crashing': {
    options: { runArgs: ['--producer', 'exec', ...CHILD] },
    faults: [crashingChildren],
    codes: ['PRODUCER_FLAPPING'],
  },
  'slow results in a fleet': {
    options: { lanes: 3, runArgs: ['--apply', ...CHILD, '{"features":["lanes"]}'] },
    faults: [traffic('work 600', 1000, { query: '?wait=result' })],
    codes: ['PRODUCER_SLOW'],
  },
  'overloaded child': {
    options: { runArgs: ['--max-queue-time', '2s', '--apply', ...CHILD] },
    faults: [traffic('work 100', 40)],
    codes: ['SUBMISSIONS_FAILING'],
    mayAlso: ['PRODUCER_SLOW', 'BACKLOG'],
  },
  'slow forwarding': {
    faults: [forwardingLink((proxy) => proxy.set('up', { delayMs: 1500 })), traffic('x', 250, { to: 'standby' })],
    codes: ['FORWARDING_DEGRADED'],
  },
  'broken forwarding': { faults: [forwardingLink((proxy) => proxy.blackHole())], codes: ['FORWARDING_DEGRADED'] },
};

function laneOf({ settings }: Lab): string {
  return settings.lanes === undefined ? '' : laneNames(settings.lanes)[0]!;
}

test.for(Object.entries(STATES))(
  '%s',
  { timeout: 300_000 },
  ([name, { options, faults, codes, mayAlso = [] }], { skip }) => {
    if ([slowLeaderDisk, slowStandbyDisk].some((fault) => faults.includes(fault)) && !mayHang()) skip();
    const timing = { eager: true, ttlMs: 5000, blockTimeMs: 1000, env: { SEQ_NODE_TIMEOUT: '1s' } };
    return withLab({ ...timing, ...options }, async (lab) => {
      const read = async () => {
        await delay(STATUS_EVERY_MS);
        const status = await loadStatus(lab, ...(laneOf(lab) === '' ? [] : ['--lane', laneOf(lab)]));
        const found = status.findings.map(({ code }) => code).filter((code) => declarationOf(code)?.kind === 'service');
        expect([...codes, ...mayAlso], JSON.stringify(status.findings)).toEqual(expect.arrayContaining(found));
        return { ...status, found };
      };
      const leader = await until('a leader', async () => (await read()).leader?.id);
      const cluster = { lab, leader, standby: lab.sequencers.find((one) => one.name !== leader)!.name };
      const heals: Heal[] = [];
      try {
        for (const fault of faults) heals.push(await fault(cluster));
        const startedAt = performance.now();
        const { findings, load } = await until(codes.join(), async () => {
          const status = await read();
          return codes.every((code) => status.found.includes(code)) && status;
        });
        if (laneOf(lab) !== '') expect(await loadStatus(lab)).toMatchObject({ verdict: 'WARN' });
        const lines = findings.map(({ reason, next }) => `${reason} → ${next[0]}`);
        console.log(
          [`${name}: named after ${Math.round(performance.now() - startedAt)} ms`, loadText(load), ...lines].join('\n'),
        );
      } finally {
        for (const heal of heals) await heal();
      }
      await until('the findings to clear', async () => (await read()).found.length === 0);
    });
  },
);
