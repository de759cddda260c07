// I20 under drawn faults. A sequencer is stopped, the chain grows while nodes are wiped and leaders restart, and then
// one machine is destroyed. Below the cap, no receipt may be lost. Above it, the leader must have reported the blocks.
import { nodeBytes } from '../../../src/core/lane/copies/uncopied-tail.js';
import { Prng } from '../random.js';
import { RETAIN_BLOCKS, Site } from './site.js';

export interface Outcome {
  anomalies: string[];
  /** The blocks of the absence would not all fit into the cap. */
  isAboveCap: boolean;
  lostReceipts: number;
}

export async function runStory(seed: number): Promise<Outcome> {
  const prng = new Prng(seed, 'copies');
  // Any ten seeds in a row have each kind of backup with each cap.
  const backup = ([undefined, 'shared', undefined, 'local', 'failing'] as const)[seed % 5];
  const sequencers = prng.pick(backup === 'shared' ? [1, 2, 3] : [2, 2, 2, 3]);
  const capBytes = seed % 2 === 1 ? 50_000 : 200_000;
  const site = await new Site({ seed, sequencers, backup, capBytes }).start();
  const anomalies: string[] = [];
  await site.commit(prng.int(0, 3 * RETAIN_BLOCKS));

  const away = sequencers > 1 ? prng.pick(site.processes) : undefined;
  if (away && prng.chance(0.5)) await site.terminate(away);
  away?.kill();
  await site.settle();
  // A leader that was restarted knows only that it must retain all that the nodes have.
  const floorBefore = Math.min(...(await site.views()).map(({ floor }) => floor));
  const bytesBeyondRetention = (floor: number): number => {
    const { store } = site.leader!;
    const length = Math.max(0, store.head().height - RETAIN_BLOCKS - floor);
    const sizes = Array.from({ length }, (_, i) => store.header(floor + 1 + i)!.size);
    return nodeBytes(
      length,
      sizes.reduce((sum, size) => sum + size, 0),
    );
  };
  for (let steps = prng.int(1, 5); steps > 0; steps--) {
    if (prng.chance(0.4)) site.wipe(prng.pick(site.nodes));
    await site.commit(prng.int(RETAIN_BLOCKS, 5 * RETAIN_BLOCKS));
    await site.settle();
    if (prng.chance(0.3)) {
      const leader = site.leader!;
      leader.kill();
      leader.start();
      await site.settle();
    }
    for (const { node, floor } of await site.views())
      if (bytesBeyondRetention(floor) > capBytes) anomalies.push(`${node} retains more than the cap`);
  }

  // After a rolling restart, every node has only what the leader has put back.
  for (const node of seed % 4 === 0 ? site.nodes : []) {
    site.wipe(node);
    await site.settle();
  }

  const isAboveCap = bytesBeyondRetention(floorBefore) > capBytes;
  const reported = await site.fact('singleCopy');
  if (reported && !isAboveCap) anomalies.push(`blocks from ${reported.from} on are reported below the cap`);
  const victim = prng.chance(0.8) ? site.leader! : prng.pick(site.processes);
  site.destroy(victim);
  site.wipe(site.nodes[site.processes.indexOf(victim)]!);
  await site.start();
  const lostReceipts = site.lostKeys().length;
  if (lostReceipts > 0 && (!isAboveCap || backup === 'shared'))
    anomalies.push(`${lostReceipts} receipts are lost, although the cap allowed a second copy`);
  // A backup counts as a copy, because no sequencer can tell that it is on the disk of the same machine.
  else if (lostReceipts > 0 && !reported && backup !== 'local')
    anomalies.push(`${lostReceipts} receipts are lost without a report`);
  return { anomalies, isAboveCap, lostReceipts };
}
