// One client over many lanes. JetStream has two ways to do that: a stream for each lane, which has an order and a
// leader of its own as a lane does, and one stream with a subject for each.
import { resolve } from 'node:path';
import { atLeast, type Measuring } from '../harness/words.js';
import { startBuild } from '../support/build.js';
import { FULL_ROUNDS, load } from '../support/load.js';
import { findProgram } from '../support/peer.js';
import { SEQ } from '../support/program.js';
import { startJetStream } from './jetstream.js';
import { fillWindows, sharingSide, using, warmUp, type Product } from './product.js';
import { CALLERS, FLEET_TIMING } from './separate.js';

const WHAT = `${CALLERS} callers with a lane each, shared client`;
const TOLERANCE = 0.4;

export async function overLanes(on: Measuring): Promise<void> {
  const { path, why } = findProgram('nats-server', 'nats-server');
  if (path === null) return on.skip(`over-lanes: ${why}`);
  const subjects = Array.from({ length: CALLERS }, (_, at) => `lane-${at}`);
  const build = { name: 'seq', bin: SEQ, library: resolve('dist/index.js'), processes: 2, lanes: CALLERS };
  await using(startBuild({ ...build, ...FLEET_TIMING }), (seq) =>
    using(startJetStream(path, CALLERS), (streams) =>
      using(startJetStream(path, 1, subjects), (oneStream) =>
        measure(on, seq, {
          streams: { ...streams, name: `JetStream, ${CALLERS} streams` },
          subjects: { ...oneStream, name: `JetStream, ${CALLERS} subjects` },
        }),
      ),
    ),
  );
}

async function measure(on: Measuring, seq: Product, peers: Record<string, Product>): Promise<void> {
  const products = [seq, ...Object.values(peers)];
  await fillWindows(on, products);
  for (const product of products) await warmUp(product);
  const sides = products.map((product) => sharingSide(product, CALLERS));
  const measured = await load(sides, { ...on.pick(FULL_ROUNDS, { rounds: 6, windowMs: 700 }), warm: 3, say: on.say });
  on.table({ title: `${WHAT}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  for (const [id, peer] of Object.entries(peers))
    on.ratio({
      id: `client.over-lanes.${id}`,
      what: `items/s over ${peer.name}, ${WHAT}`,
      ...measured.ratio(peer.name, seq.name),
      goal: atLeast(1),
      tolerance: TOLERANCE,
    });
}
