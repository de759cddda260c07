// Separate callers that are spread over all servers, as behind a balancer, against the same callers at their leaders.
import { resolve } from 'node:path';
import { startJetStream } from '../client/jetstream.js';
import { fillWindows, using, WARM_CALLS, type Connectable } from '../client/product.js';
import { CALLERS, FLEET_TIMING } from '../client/separate.js';
import { digits } from '../harness/report.js';
import { atLeast, type Goal, type Measuring } from '../harness/words.js';
import { startBuild } from '../support/build.js';
import { load, type LoadSide } from '../support/load.js';
import { findProgram } from '../support/peer.js';
import { SEQ } from '../support/program.js';

export const SPREAD_ROWS = [
  { name: 'spread one', what: 'one lane', goal: 0.9, lanes: undefined },
  { name: 'spread lanes', what: 'a lane each', goal: 0.8, lanes: CALLERS },
] as const;
type SpreadRow = (typeof SPREAD_ROWS)[number];

async function measure(on: Measuring, row: SpreadRow, seq: Connectable, peer?: Connectable): Promise<void> {
  const what = `${CALLERS} separate callers, ${row.what}`;
  await fillWindows(on, peer ? [seq, peer] : [seq]);
  const sides: LoadSide[] = [
    { name: 'seq, spread', clients: await seq.connect(CALLERS, 'spread') },
    { name: 'seq, at the leaders', clients: await seq.connect(CALLERS) },
  ];
  if (peer) sides.push({ name: `${peer.name}, spread`, clients: await peer.connect(CALLERS, 'spread') });
  for (const { clients } of sides)
    for (let calls = 0; calls < WARM_CALLS; calls += CALLERS) await Promise.all(clients.map((one) => one.send()));
  const measured = await load(sides, { rounds: on.pick(8, 6), windowMs: on.pick(2000, 700), warm: 3, say: on.say });
  for (const client of sides.flatMap(({ clients }) => clients)) client.close();
  on.table({ title: `${what}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  const report = ({ name }: LoadSide, goal?: Goal): void => {
    const { value, low, high } = measured.ratio(name, sides[0]!.name);
    on.figure({ what: `${what}: spread over ${name} (${digits(low)} … ${digits(high)})`, value, unit: '×', goal });
  };
  report(sides[1]!, atLeast(row.goal));
  if (peer) report(sides[2]!);
}

export function measureSpread(on: Measuring, row: SpreadRow): Promise<void> {
  const { lanes } = row;
  const { path, why } = findProgram('nats-server', 'nats-server');
  if (path === null) on.skip(`JetStream: ${why}`);
  const build = { name: 'seq', bin: SEQ, library: resolve('dist/index.js'), processes: 2 };
  return using(startBuild({ ...build, ...(lanes !== undefined && { lanes, ...FLEET_TIMING }) }), (seq) =>
    path === null ? measure(on, row, seq) : using(startJetStream(path, lanes), (peer) => measure(on, row, seq, peer)),
  );
}
