// A sequencer with `--keep` joins, and is restarted during its backfill while its sources are away, trim their stores,
// or are declared lost, and while the nodes lose their lists. It may give up no block within `--keep` that a store has.
import { pause } from '../../../src/core/base/pause.js';
import { FINAL_RECORD_TTL_MS, forgottenRecord } from '../../../src/core/format/heartbeat/final-record.js';
import { olderBlocks } from '../../../src/core/lane/older-blocks.js';
import type { PeerPort } from '../../../src/core/ports/peer-port.js';
import { BlockAwaitsSource, pendingFrom } from '../../../src/core/ports/store-backfill.js';
import type { BackedBlocks } from '../../../src/core/ports/trimmed.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY } from '../../support/memory/virtual-cluster.js';
import { Site } from '../copies/site.js';
import type { SimProcess } from '../process.js';
import { Prng } from '../random.js';

const BLOCKS = 150;
const WINDOW_ITEMS = 10;
/** For each block below the nodes' range, so that a backfill lasts for several faults. */
const READ_MS = 1000;

export interface Outcome {
  anomalies: string[];
  wasSuspended: boolean;
  /** The backfill has ended above its `--keep`, because no store had the next block. */
  endedOnProof: boolean;
}

const EMPTY_BACKUP: BackedBlocks = {
  savedTo: () => 0,
  firstBelow: async () => undefined,
  keysFrom: async () => undefined,
  async *read() {},
  records: async () => undefined,
};

export async function runStory(seed: number): Promise<Outcome> {
  const prng = new Prng(seed, 'backfills');
  const site = new Site({ seed, sequencers: prng.pick([2, 3]), capBytes: 0 });
  const [oldest, joiner, partial] = site.processes as [SimProcess, SimProcess, SimProcess?];
  const sources = partial ? [oldest, partial] : [oldest];
  const keptBlocks = prng.pick([BLOCKS - 30, 10 * BLOCKS]);
  const outcome: Outcome = { anomalies: [], wasSuspended: false, endedOnProof: false };
  const wait = (ms: number): Promise<void> => site.clock.runUntil(site.clock.now() + ms);
  const check = (): void => {
    const { store } = joiner;
    const { state } = store.backfill;
    const givenUp = (state?.target ?? store.first()) - 1;
    outcome.wasSuspended ||= state?.isSuspended === true;
    if (givenUp < Math.max(1, store.head().height - keptBlocks + 1)) return;
    const holder = sources.find((one) => one.store.get(givenUp) !== undefined);
    if (holder) outcome.anomalies.push(`block ${givenUp} was given up while ${holder.id} has it`);
    else outcome.endedOnProof ||= state === undefined;
  };

  for (const one of site.processes) {
    one.backfills = true;
    one.ports = { catchUp: undefined, peerPort: peersOf(site) } as SimProcess['ports'];
    one.emptyStore({ keepItems: WINDOW_ITEMS });
  }
  joiner.settings.keep = { unit: 'blocks', amount: keptBlocks, text: `${keptBlocks}` };
  if (prng.chance(0.5)) joiner.ports.backedBlocks = () => EMPTY_BACKUP;
  for (const one of sources) one.start();
  await site.settle();
  await site.commit(BLOCKS);
  await partial?.store.trim(prng.int(60, BLOCKS));
  if (partial && prng.chance(0.3)) oldest.kill();
  await wait(prng.pick([0, 7000]));
  joiner.start();
  while (joiner.store.head().height <= BLOCKS) await wait(500);

  const faults: (() => Promise<void> | void)[] = [
    () => restart(joiner),
    async () => {
      for (const one of [oldest, joiner]) one.kill();
      await wait(prng.pick([0, 5000]));
      joiner.start();
    },
    () => prng.pick(sources).kill(),
    () => restart(prng.pick(sources)),
    () => prng.pick(sources).store.trim(prng.int(1, BLOCKS)),
    async () => void (oldest.up || (await declareLost(site, oldest))),
    async () => {
      if (prng.chance(0.7)) oldest.kill();
      for (const node of site.nodes) {
        await site.settle();
        site.wipe(node);
      }
      await site.settle();
      restart(joiner);
    },
  ];
  for (let steps = prng.int(2, 7); steps > 0 && outcome.anomalies.length === 0; steps--) {
    await prng.pick(faults)();
    await wait(prng.pick([500, 4000, 40_000]));
    check();
  }
  if (outcome.anomalies.length > 0) return outcome;

  await site.start();
  const isCopying = (): boolean => sources.some(({ store }) => store.get(joiner.store.first() - 1) !== undefined);
  for (let rounds = 0; rounds < 40 && joiner.store.backfill.state; rounds++) await site.settle();
  check();
  if (joiner.store.backfill.state)
    outcome.anomalies.push(`every sequencer runs, but the backfill has not ${isCopying() ? 'resumed' : 'ended'}`);
  return outcome;
}

function restart(one: SimProcess): void {
  one.kill();
  one.start();
}

async function declareLost(site: Site, { id }: SimProcess): Promise<void> {
  const presence = forgottenRecord(id, await site.views());
  for (const { server } of site.nodes)
    await new MemoryNode(server, IDENTITY, site.clock).call(
      { script: 'announce', presence, ttlMs: FINAL_RECORD_TTL_MS },
      50,
    );
}

/** Answers as the feed and the status route answer another sequencer. */
function peersOf(site: Site): PeerPort {
  const storeAt = (url: string): SimProcess['store'] => {
    const peer = site.processes.find(({ id }) => url === `http://${id}`);
    if (!peer?.up) throw new Error('connection refused');
    return peer.store;
  };
  return {
    async *blocks(url, from, to) {
      for (let height = from; height <= to; height++) {
        await pause(site.clock, height < BLOCKS - 30 ? READ_MS : 0);
        const store = storeAt(url);
        if (height < store.first())
          await olderBlocks({ store }, height)
            .next()
            .catch((error: unknown) => Promise.reject(error instanceof BlockAwaitsSource ? error.trimmed : error));
        const block = store.get(height);
        if (block === undefined) throw new Error('the feed has ended');
        yield block;
      }
    },
    async lowestHeights(url) {
      const store = storeAt(url);
      return { firstHeight: pendingFrom(store.backfill.state) ?? store.first(), keysFrom: store.keysFrom() };
    },
  };
}
