// @module-tag slow
// The previous release, built from the history, and this build in one cluster. Under a load of keyed items they
// lead in turns, after a crash and on request, and each command line works on the other's sequencer. In the end every
// acknowledged item is in the chain once, where its receipt said.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { eventually } from '../support/patience.js';
import { root } from '../support/spawn-seq.js';
import { blocksOf, receiptsOf } from './data.js';
import { answerOf, ndjson, onStage, PATIENT, routesOf, type Receipt, type Stage } from './stage.js';

type Version = 'old' | 'new';
const OTHER = { old: 'new', new: 'old' } as const;
const TIMING = ['--ttl', '4s', '--block-time', '500ms', '--node-timeout', '1s', '--eager'];
const CLIENTS_PER_LANE = 3;
/** Between two items of a client. The load is light while the leader stays, which leaves the CPU to the commands. */
const PAUSE_MS = { heavy: 50, light: 700 };

const place = ({ height, index }: Pick<Receipt, 'height' | 'index'>): string => `${height}.${index}`;

/** Clients of one lane. Each sends one item after the other, to the sequencers in turn, until it has a receipt. */
class Load {
  /** The place of each acknowledged key. */
  readonly places = new Map<string, string>();
  pauseMs = PAUSE_MS.light;
  private stopping = false;
  private readonly clients: Promise<void>[];

  constructor(private readonly routes: () => string[]) {
    this.clients = Array.from({ length: CLIENTS_PER_LANE }, (_, client) => this.send(`cliënt-${client}`));
  }

  private async send(client: string): Promise<void> {
    for (let item = 0, attempt = 0; !this.stopping; attempt += 1) {
      const key = `${client}-${item}`;
      const routes = this.routes();
      const request = {
        method: 'POST',
        body: key,
        headers: { 'idempotency-key': Buffer.from(key).toString('latin1') },
      };
      const receipt = await fetch(`${routes[attempt % routes.length]}/submit`, request)
        .then((response) => response.json() as Promise<Partial<Receipt>>)
        .catch(() => undefined);
      if (receipt?.height !== undefined) {
        this.places.set(key, place(receipt as Receipt));
        item += 1;
      }
      for (let pausedMs = 0; pausedMs < this.pauseMs; pausedMs += PAUSE_MS.heavy) await delay(PAUSE_MS.heavy);
    }
  }

  /** Waits for receipts of requests that begin after this call. */
  async goesOn(): Promise<void> {
    const wanted = this.places.size + 3 * CLIENTS_PER_LANE;
    await eventually(() => expect(this.places.size).toBeGreaterThan(wanted));
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.clients);
  }
}

/** One sequencer of each version, named after it. `lanes` is [null] for sequencers of one lane. */
function clusterOn(stage: Stage, lanes: (string | null)[]) {
  const programs = { old: builtRelease(PREVIOUS), new: root };
  const running = new Map<Version, Awaited<ReturnType<Stage['start']>>>();
  const routes = (version: Version, lane: string | null) => routesOf(running.get(version)!.address, lane);
  return {
    routes,
    allRoutes: (lane: string | null) => [...running.keys()].map((version) => routes(version, lane)),
    seq: (version: Version, ...args: string[]) =>
      stage.succeed(programs[version], [...args, ...stage.nodeFlags, ...PATIENT]),
    async start(version: Version): Promise<void> {
      const flags = [...stage.nodeFlags, ...TIMING, '--store', version, ...(lanes[0] === null ? [] : ['--lanes', '*'])];
      running.set(version, await stage.start(programs[version], version, flags));
      await answerOf(`${running.get(version)!.address}/readyz`);
    },
    async kill(version: Version): Promise<void> {
      const { child, ended } = running.get(version)!;
      running.delete(version);
      child.kill('SIGKILL');
      await ended;
    },
  };
}

const inLane = (lane: string | null): string[] => (lane === null ? [] : ['--lane', lane]);

test.each([
  { name: 'one lane', lanes: [null] },
  { name: 'a fleet', lanes: ['orders', 'payments'] },
])('mixed releases: $name → they lead in turns, and nothing is lost or doubled', ({ lanes }) =>
  onStage(async (stage) => {
    const cluster = clusterOn(stage, lanes);
    const { seq } = cluster;
    const named = lanes.filter((lane) => lane !== null);
    await seq('old', 'cluster', 'init', '--auto-recover');
    if (named.length > 0) await seq('old', 'lane', 'add', named[0]!);
    if (named.length > 0) await seq('new', 'lane', 'add', named[1]!);
    await cluster.start('old');
    const loads = lanes.map((lane) => new Load(() => cluster.allRoutes(lane)));

    async function underHeavyLoad(changeLeader: () => Promise<unknown>): Promise<void> {
      for (const load of loads) load.pauseMs = PAUSE_MS.heavy;
      await Promise.all(loads.map((load) => load.goesOn()));
      await changeLeader();
      await Promise.all(loads.map((load) => load.goesOn()));
      for (const load of loads) load.pauseMs = PAUSE_MS.light;
    }

    /** Sends a batch with an Idempotency-Key, and returns its places. */
    async function submitBatch(to: Version, name: string): Promise<string[]> {
      const headers = { 'content-type': 'application/x-ndjson', 'idempotency-key': name };
      const request = { method: 'POST', headers, body: `{"data":"a"}\n{"data":"b"}\n` };
      return ndjson<Receipt>(await answerOf(`${cluster.routes(to, lanes[0]!)}/submit`, request)).map(place);
    }

    /** The leader gives the first receipts for all keys so far, and the other version's commands work on it. */
    async function expectToLead(leader: Version, turn: string): Promise<void> {
      for (const [at, lane] of lanes.entries()) {
        const known = [...loads[at]!.places];
        const body = known.map(([key]) => `${JSON.stringify({ key, data: key })}\n`).join('');
        const again = await receiptsOf(cluster.routes(leader, lane), { body });
        expect(again.map(place), turn).toEqual(known.map(([, first]) => first));
      }
      const ask = async (...args: string[]) =>
        JSON.parse(await seq(OTHER[leader], ...args, ...inLane(lanes[0]!), '-o', 'json')).data;
      writeFileSync(join(stage.home, 'items.txt'), `${turn}\n`);
      expect(await ask('submit', 'items.txt'), turn).toMatchObject({ sequenced: 1 });
      const { leader: seen, sequencers } = await ask('status');
      expect(seen, turn).toMatchObject({ id: leader });
      expect(sequencers, turn).toContainEqual(expect.objectContaining({ id: leader, role: 'leader' }));
    }

    try {
      await Promise.all(loads.map((load) => load.goesOn()));
      for (const successor of ['new', 'old'] as const) {
        await cluster.start(successor);
        await underHeavyLoad(() => cluster.kill(OTHER[successor]));
        await expectToLead(successor, `${successor} after a crash`);
      }
      await cluster.start('new');
      // The successor's command line asks the other version's leader to hand over. A pin keeps the fleet from balancing.
      for (const successor of ['new', 'old'] as const) {
        if (named.length === 0) await seq(successor, 'wait', '--for', `follower=${successor}`);
        const command = named.length > 0 ? ['lane', 'pin', ...named] : ['stepdown', '--yes'];
        await underHeavyLoad(async () => {
          const batch = await submitBatch('new', successor);
          await seq(successor, ...command, '--to', successor);
          for (const lane of lanes) await answerOf(`${cluster.routes(successor, lane)}/head`);
          for (const to of ['old', 'new'] as const) expect(await submitBatch(to, successor), to).toEqual(batch);
        });
        await expectToLead(successor, `${successor} on request`);
      }
    } finally {
      await Promise.all(loads.map((load) => load.stop()));
    }

    for (const [at, lane] of lanes.entries()) {
      const { height } = JSON.parse(await answerOf(`${cluster.routes('old', lane)}/head`)) as Receipt;
      const hashes = async (version: Version) =>
        (await blocksOf(cluster.routes(version, lane), height)).map(({ hash }) => hash);
      expect(await hashes('new')).toEqual(await hashes('old'));
      for (const version of ['old', 'new'] as const) {
        const tail = ['stream', 'tail', '--items', '--from', '1', '--to', String(height), '-o', 'ndjson'];
        const items = ndjson<Receipt & { key: string }>(await seq(version, ...tail, ...inLane(lane)));
        const places = new Map(items.map((item) => [item.key, place(item)]));
        expect(items.length - places.size, 'doubled').toBe(0);
        expect(
          [...loads[at]!.places].filter(([key, first]) => places.get(key) !== first),
          'lost',
        ).toEqual([]);
        await seq(version, 'stream', 'verify', '--exit-code', ...inLane(lane));
      }
    }
  }),
);
