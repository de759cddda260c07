// The checks, `status` and `wait` raise no alarm on a healthy cluster at any block rate, and raise each alarm for its
// real fault. SEQ_TEST_SCALE sets the number of runs, and `-t` selects a state. Run it on an otherwise idle machine: on
// a saturated one, an alarm may be true, and the block rate that each state prints stays below its name.
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { CHECKS } from '../../src/core/inspect/view/check-answer.js';
import { DEFAULT_TIMING } from '../../src/core/timings/config.js';
import { laneNames } from '../../src/lab/plan.js';
import { SlowLink, type TcpProxy } from '../../src/lab/tcp-proxy.js';
import { advertiseProxies, withLab, type Lab, type LabOptions } from '../support/lab.js';
import { eventually, until } from '../support/patience.js';
import { scaled, scaledTimeout } from '../support/scale.js';
import { startOpenLoad, type OpenLoad } from '../support/states/slowness.js';

const RUNS = scaled(200, 5);
const LAYOUTS = { 'one lane': undefined, 'many lanes': 8 };
const { ttlMs, blockTimeMs } = DEFAULT_TIMING;
const DISTANT: LabOptions = { proxies: true, ttlMs: 5000, env: { SEQ_NODE_TIMEOUT: '1s' } };

interface Report {
  verdict: string;
  reasonCode: string;
  reason: string;
  next: string[];
  result?: string;
  now?: string;
  leader: { id: string } | null;
  committed: { height: string };
}

/** A lab whose load goes to one lane, which in a fleet has idle neighbours. */
class Site {
  readonly lane: string[];
  readonly allLanes: string[];
  private readonly path: string;
  private loads: OpenLoad[] = [];

  constructor(readonly lab: Lab) {
    const [name] = laneNames(lab.settings.lanes ?? 0);
    this.lane = name ? ['--lane', name] : [];
    this.allLanes = name ? ['--lanes', '*'] : [];
    this.path = name ? `/v1/lanes/${name}/submit` : '/v1/submit';
  }

  ask(command: string, scope = this.allLanes): Promise<Report> {
    return this.lab.ask([...command.split(' '), ...scope], 120_000) as Promise<Report>;
  }

  async roles(): Promise<{ leader: string; standby: string }> {
    expect(await this.ask('wait --for healthy --timeout 90s')).toMatchObject({ result: 'met' });
    // A fleet moves lanes for a while after a process has joined.
    if (this.lab.settings.lanes) await this.ask('lane balance', []);
    const { id } = await until('a leader', async () => (await this.ask('status', this.lane)).leader);
    return { leader: id, standby: this.lab.sequencers.find(({ name }) => name !== id)!.name };
  }

  async height(): Promise<number> {
    return Number((await this.ask('status', this.lane)).committed.height);
  }

  submit(to: string, everyMs: number, { bytes = 100, timeoutMs = 40_000 } = {}): OpenLoad {
    const request = { body: 'x'.repeat(bytes), limitMs: timeoutMs };
    this.loads.push(startOpenLoad(everyMs, () => this.lab.http(to, 'POST', this.path, request)));
    return this.loads.at(-1)!;
  }

  /** Concurrent items would share blocks, so this caller waits for each receipt. */
  makeBlocks(to: string, perSecond: number): OpenLoad {
    let isStopped = false;
    const load = { acknowledged: 0, stop: () => void (isStopped = true) };
    const submit = async (): Promise<void> => {
      const response = await fetch(`${this.lab.url(to)}${this.path}`, { method: 'POST', body: 'x' });
      if ((await response.text()) && response.ok) load.acknowledged++;
    };
    void (async () => {
      for (let dueAt = performance.now(); !isStopped; dueAt += 1000 / perSecond) {
        if (dueAt > performance.now()) await delay(dueAt - performance.now());
        await submit().catch(() => undefined);
      }
    })();
    this.loads.push(load);
    return load;
  }

  stopLoad(): void {
    for (const load of this.loads.splice(0)) load.stop();
  }

  alarm(command: string, verdict: string, reasonCode: string, scope = this.allLanes): Promise<Report> {
    return eventually(async () => {
      const report = await this.ask(command, scope);
      expect(report, `${command}: ${report.reason}`).toMatchObject({ verdict, reasonCode });
      return report;
    });
  }
}

function withSite(options: LabOptions, body: (site: Site) => Promise<void>): Promise<void> {
  return withLab({ ttlMs, blockTimeMs, eager: true, ...options }, async (lab) => {
    const site = new Site(lab);
    await body(site).finally(() => site.stopLoad());
  });
}

function delayLinks(proxies: readonly TcpProxy[], delayMs: number): void {
  for (const proxy of proxies) for (const direction of ['up', 'down'] as const) proxy.set(direction, { delayMs });
}

/** Redis cannot change an entry, so the stream is written again. */
async function corruptRecentBlock(redis: Redis, stream: string): Promise<void> {
  const entries = await redis.xrangeBuffer(stream, '-', '+');
  const [, fields] = entries.at(-2) ?? entries[0]!;
  fields[fields.findIndex((field) => field.toString() === 'data') + 1] = Buffer.from('corrupt');
  await redis.del(stream);
  for (const [id, values] of entries) await redis.xadd(stream, id, ...values);
}

describe.each(Object.entries(LAYOUTS))('%s', (layout, lanes) => {
  test.each<[string, number | undefined, LabOptions]>([
    ['idle', undefined, { eager: false }],
    ['50 blocks/s', 50, {}],
    ['500 blocks/s', 500, {}],
    ['the highest rate over 50 ms links', 1000, DISTANT],
  ])('no false alarm: %s', { timeout: scaledTimeout(3_600_000) }, (state, perSecond, options) =>
    withSite({ lanes, ...options }, async (site) => {
      delayLinks(site.lab.proxiesOf(), 25);
      const { leader, standby } = await site.roles();
      const load = perSecond === undefined ? undefined : site.makeBlocks(leader, perSecond);
      const commands = [
        ...[...CHECKS, 'all'].map((check) => `check ${check}`),
        'status',
        ...['leader', 'healthy', 'restart-safe', `follower=${standby}`].map((condition) => `wait --for ${condition}`),
      ];
      const start = { height: await site.height(), at: performance.now() };
      const alarms: string[] = [];
      for (let run = 0; run < RUNS; run++)
        for (const command of commands) {
          // The standby of the busy lane leads others.
          const { result, verdict, reason, now } = await site.ask(
            command,
            /follower/.test(command) ? site.lane : undefined,
          );
          if (result !== 'met' && verdict !== 'OK') alarms.push(`${command}: ${reason ?? now}`);
        }
      const rate = Math.round((1000 * ((await site.height()) - start.height)) / (performance.now() - start.at));
      console.log(`${layout}, ${state}: ${alarms.length} alarms in ${RUNS} runs of each command, at ${rate} blocks/s`);
      expect(alarms).toEqual([]);
      if (load) expect(load.acknowledged).toBeGreaterThan(0);
    }),
  );

  const FAULT = { timeout: 600_000 };

  test('alarm: a standby that falls behind', FAULT, () =>
    withSite({ lanes, ...DISTANT }, async (site) => {
      const { leader, standby } = await site.roles();
      const link = new SlowLink(200_000);
      for (const proxy of site.lab.proxiesOf(standby)) proxy.set('down', { link });
      site.submit(leader, 20, { bytes: 20_000 });
      await eventually(async () => {
        const { verdict, reason } = await site.ask('check lag');
        expect([verdict, reason]).toEqual(['WARN', expect.stringMatching(`${standby} is \\d+ blocks \\(`)]);
      });
      await site.alarm('check lag --lag-warn 10 --lag-crit 20', 'CRIT', 'NODE_LAGGING');
      expect(await site.ask(`wait --for follower=${standby} --timeout 2s`, site.lane)).not.toMatchObject({
        result: 'met',
      });
      site.stopLoad();
      for (const proxy of site.lab.proxiesOf(standby)) proxy.set('down', {});
      await site.alarm('check lag', 'OK', 'OK');
    }),
  );

  test.each([
    ['give up', 1000],
    ['wait', 60_000],
  ])("alarm: the leader's address is cut, and callers %s", FAULT, (_, timeoutMs) =>
    withSite({ lanes, eager: false }, async (site) => {
      const proxies = await advertiseProxies(site.lab);
      try {
        const { leader, standby } = await site.roles();
        const load = site.submit(standby, 200, { timeoutMs });
        await until('a receipt', () => load.acknowledged > 0);
        proxies.get(leader)!.set('up', { drop: true });
        await site.alarm('check all', 'CRIT', 'OUTAGE');
        await site.alarm('status', 'CRIT', 'OUTAGE', []);
        expect((await site.ask('check leader')).verdict).not.toBe('CRIT');
        site.submit(leader, 200);
        await eventually(async () => expect((await site.ask('check all')).verdict).toBe('WARN'));
      } finally {
        await Promise.all([...proxies.values()].map((proxy) => proxy.close()));
      }
    }),
  );

  test("alarm: only the leader's link is slow, and then every link", FAULT, () =>
    withSite({ lanes, ...DISTANT }, async (site) => {
      const { leader, standby } = await site.roles();
      site.submit(leader, 50);
      delayLinks(site.lab.proxiesOf(leader), 200);
      const handOver = lanes ? `seq cordon ${leader}` : `seq stepdown --to ${standby}`;
      for (const command of ['status', 'check all'])
        await eventually(async () => expect((await site.ask(command)).next[0]).toContain(handOver));
      delayLinks(site.lab.proxiesOf(), 200);
      await eventually(async () => {
        const { reasonCode, next } = await site.ask('status');
        expect([reasonCode, next.filter((step) => /stepdown|cordon/.test(step))]).toEqual(['NODES_SLOW', []]);
      });
    }),
  );

  test('alarm: a dead node, no leader, a wrong epoch and a corrupt block', FAULT, () =>
    withSite({ lanes }, async (site) => {
      const { lab } = site;
      site.submit((await site.roles()).leader, 20);
      await lab.kill('r3');
      await site.alarm('check nodes', 'WARN', 'NODE_DOWN');
      await site.alarm('check quorum', 'WARN', 'MARGIN_LOW');
      for (const condition of ['healthy', 'restart-safe'])
        expect(await site.ask(`wait --for ${condition} --timeout 2s`)).not.toMatchObject({ result: 'met' });
      await lab.startProcess('r3');
      await site.roles();
      site.stopLoad();
      for (const { name } of lab.sequencers) await lab.kill(name);
      await site.alarm('check leader', 'CRIT', 'NO_LEADER');
      expect(await site.ask('wait --for leader --timeout 2s')).not.toMatchObject({ result: 'met' });
      const redis = new Redis(lab.url('r1'));
      try {
        const prefix = ['seq', ...site.lane.slice(1)].join(':');
        await redis.incr(`${prefix}:epoch:token`);
        await eventually(async () => expect((await site.ask('check epoch')).verdict).toBe('WARN'));
        await redis.decr(`${prefix}:epoch:token`);
        await corruptRecentBlock(redis, `${prefix}:block:stream`);
        expect((await site.ask('check stream')).verdict).not.toBe('OK');
      } finally {
        redis.disconnect();
      }
    }),
  );
});

test('groups: alarm: a relay reaches no process of the lane', { timeout: 600_000 }, () =>
  withSite({ lanes: 8, sequencers: 4, groups: 2, eager: false }, async (site) => {
    const proxies = await advertiseProxies(site.lab);
    try {
      await site.roles();
      await site.ask('lane balance --across-groups --timeout 90s', []);
      const { leader } = await site.roles();
      const names = site.lab.sequencers.map(({ name }) => name);
      const load = site.submit(names[(names.indexOf(leader) + 2) % 4]!, 200, { timeoutMs: 3000 });
      await until('a receipt', () => load.acknowledged > 0);
      for (const proxy of proxies.values()) proxy.set('up', { drop: true });
      for (const scope of [site.allLanes, []]) await site.alarm('check all', 'CRIT', 'OUTAGE', scope);
      for (const proxy of proxies.values()) proxy.set('up', {});
      await site.alarm('check all', 'OK', 'OK');
    } finally {
      await Promise.all([...proxies.values()].map((proxy) => proxy.close()));
    }
  }),
);
