// What it costs the lanes of a fleet when a process is killed, stops or joins, and when a server comes back empty.
import { setTimeout } from 'node:timers/promises';
import { mapConcurrently } from '../../src/core/base/concurrency.js';
import { median, quantile } from '../harness/statistics.js';
import { atMost, type Measuring } from '../harness/words.js';
import { itemsBody, submitClient } from '../support/load.js';
import { until, type LogLine, type RunningFleet } from './running-fleet.js';

const leads = ({ event, to }: LogLine): boolean => event === 'role' && to === 'leader';
const ends = ({ event }: LogLine): boolean => event === 'leadership-ended';
const ledBy = (fleet: RunningFleet, id: string): string[] => fleet.lanes.filter((lane) => fleet.order(lane)[0] === id);

/** One item every 20 ms to the leader of each lane. The returned function stops it, and gives the ms of each. */
function trickle(fleet: RunningFleet, lanes: string[]): () => Promise<{ ms: number[]; refused: number }> {
  const taken = { ms: [] as number[], refused: 0 };
  let over = false;
  const running = lanes.map(async (lane) => {
    const client = submitClient(fleet.port(fleet.order(lane)[0]!), itemsBody(1, 200), 1, lane);
    for (; !over; await setTimeout(20)) {
      const at = performance.now();
      if ((await client.send().catch(() => 0)) === 0) taken.refused += 1;
      taken.ms.push(performance.now() - at);
    }
    client.close();
  });
  return async () => {
    over = true;
    await Promise.all(running);
    return taken;
  };
}

/** When a quorum of each lane's locks runs out, ms since 1970. */
async function leaseEnds(fleet: RunningFleet, lanes: string[]): Promise<Map<string, number>> {
  const shown = await Promise.all(
    fleet.clients.map(async (client) => {
      const at = Date.now();
      const left = await client.pipeline(lanes.map((lane) => ['pttl', `seq:${lane}:leader:lock`])).exec();
      return left!.map(([, ms]) => at + Number(ms));
    }),
  );
  return new Map(lanes.map((lane, at) => [lane, median(shown.map((all) => all[at]!))]));
}

export async function killed(on: Measuring, fleet: RunningFleet, id: string): Promise<void> {
  const lanes = ledBy(fleet, id);
  const others = [...fleet.processes.keys()].flatMap((other) => (other === id ? [] : ledBy(fleet, other)[0]!));
  let stop = trickle(fleet, others);
  await setTimeout(4000);
  const quiet = (await stop()).ms;
  const quietMs = quantile(quiet, 0.99);
  const killedAt = Date.now();
  await fleet.signal(id, 'SIGKILL');
  const endAt = await leaseEnds(fleet, lanes);
  // Every tenth lane has work, which waits at either of the two others.
  const working = lanes
    .filter((_, at) => at % 10 === 0)
    .map(async (lane, at) => {
      const client = submitClient(fleet.port(fleet.order(lane)[at % 2]!), itemsBody(1, 200), 1, lane);
      while ((await client.send()) === 0);
      client.close();
      return Date.now() - endAt.get(lane)!;
    });
  await setTimeout(1000);
  stop = trickle(fleet, others);
  const committed = await Promise.all(working);
  await setTimeout(Math.max(...endAt.values()) + 1000 - Date.now());
  const { ms } = await stop();
  await fleet.balanced();
  const lines = fleet
    .linesSince(killedAt)
    .filter(leads)
    .sort((a, b) => a.at - b.at);
  const led = lanes.map((lane) => lines.find((line) => line.lane === lane)!.at - endAt.get(lane)!);
  for (const [what, all] of [
    [`${lanes.length} lanes led again`, led],
    [`${committed.length} waiting items committed`, committed],
  ] as const) {
    on.figure({ what: `kill -9: ${what} after the lease, p50`, value: median(all), unit: 'ms', goal: atMost(150) });
    on.figure({
      what: `kill -9: ${what} after the lease, all`,
      value: Math.max(...all),
      unit: 'ms',
      goal: atMost(1000),
    });
  }
  on.figure({ what: 'kill -9: commits of other lanes before, p99', value: quietMs, unit: 'ms' });
  on.figure({ what: 'kill -9: commits of other lanes before, slowest', value: Math.max(...quiet), unit: 'ms' });
  on.figure({ what: 'kill -9: commits of other lanes meanwhile, slowest', value: Math.max(...ms), unit: 'ms' });
}

/** From the end of each leadership to the start of the next one in that lane, ms. */
function gapsOf(lines: LogLine[]): number[] {
  const begun = lines.filter(leads).sort((a, b) => a.at - b.at);
  // A busy process may write its line after its successor has written its own.
  return lines
    .filter(ends)
    .map(({ id, lane, at }) =>
      Math.max(
        0,
        begun.find((next) => next.lane === lane && (next.at >= at || (next.id !== id && next.at >= at - 500)))!.at - at,
      ),
    );
}

export async function stopped(on: Measuring, fleet: RunningFleet, id: string): Promise<void> {
  const at = Date.now();
  const code = await fleet.signal(id, 'SIGTERM');
  if (code !== 0) throw new Error(`${id} ended with ${code} after SIGTERM`);
  on.figure({ what: 'SIGTERM: until exit 0', value: Date.now() - at, unit: 'ms' });
  await fleet.balanced();
  const lines = fleet.linesSince(at);
  const gaps = gapsOf(lines);
  const value = Math.max(...lines.filter(leads).map((line) => line.at)) - at;
  on.figure({ what: `SIGTERM: ${gaps.length} lanes handed over`, value, unit: 'ms', goal: atMost(3000) });
  on.figure({ what: 'SIGTERM: gap of a lane, p50', value: median(gaps), unit: 'ms', goal: atMost(30) });
  on.figure({ what: 'SIGTERM: gap of a lane, p99', value: quantile(gaps, 0.99), unit: 'ms' });
}

export async function joined(on: Measuring, fleet: RunningFleet, id: string): Promise<void> {
  const at = Date.now();
  await fleet.run(id);
  await fleet.balanced();
  on.figure({ what: 'a third joins two: balanced', value: (Date.now() - at) / 1000, unit: 's', goal: atMost(30) });
  await setTimeout(1000);
  const lines = fleet.linesSince(at);
  const gaps = gapsOf(lines);
  const twice = gaps.length - new Set(lines.filter(ends).map(({ lane }) => lane)).size;
  on.figure({
    what: `a third joins two: gap of ${gaps.length} moves, p99`,
    value: quantile(gaps, 0.99),
    unit: 'ms',
    goal: atMost(100),
  });
  on.figure({ what: 'a third joins two: lanes moved twice', value: twice, unit: '', goal: atMost(0) });
}

export async function emptied(on: Measuring, fleet: RunningFleet): Promise<void> {
  await mapConcurrently(fleet.lanes, 64, async (lane) => {
    const client = submitClient(fleet.port(fleet.order(lane)[0]!), itemsBody(1, 1024), 1, lane);
    for (let blocks = 0; blocks < 10;) blocks += await client.send();
    client.close();
  });
  await setTimeout(2000);
  const stop = trickle(fleet, fleet.lanes.slice(0, 3));
  const at = Date.now();
  await fleet.servers[2]!.restart({ wipe: true });
  const locks = fleet.lanes.map((lane) => `seq:${lane}:leader:lock`);
  // The call that admits a node gives it the lock.
  await until('every lane is admitted', async () => (await fleet.clients[2]!.exists(locks)) === locks.length);
  on.figure({
    what: 'a server restarts empty: all lanes re-admitted',
    value: (Date.now() - at) / 1000,
    unit: 's',
    goal: atMost(15),
  });
  const { ms, refused } = await stop();
  const lost = fleet.linesSince(at).filter(ends).length;
  on.figure({
    what: 'a server restarts empty: failed submissions and lost leaderships',
    value: refused + lost,
    unit: '',
    goal: atMost(0),
  });
  on.figure({ what: 'a server restarts empty: slowest commit', value: Math.max(...ms), unit: 'ms' });
}
