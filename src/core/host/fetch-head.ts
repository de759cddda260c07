// Fetches an intact copy of a store's damaged head block while its lane opens (docs/LIMITS.md). Other blocks are
// repaired while the lane runs, but a lane cannot run on a head whose hash may be the damaged part.
import { closingAll } from '../base/disposable.js';
import { NO_PEERS } from '../ports/peer-port.js';
import type { CommittedBlock } from '../ports/ports.js';
import { feedOf } from '../format/heartbeat/presence.js';
import { tellAll } from '../nodes/ask-all.js';
import { backupCopy, nodeCopy, peerCopy } from '../block-source/block-copies.js';
import { BlockSource, type SuppliedBlock } from '../block-source/block-source.js';
import { pause } from '../base/pause.js';
import type { Hash, Height } from '../protocol/types.js';
import type { EmitEvent } from '../ports/events.js';
import { TIMES } from '../timings/times.js';
import { peersOf, type LaneSeat } from './hosted-lane.js';
import type { HostPorts, HostSettings } from './ports.js';

/** After a power cut, the sequencer with the intact copy may still be starting. */
const PEER_START_MS = 20_000;
const RETRY_MS = 500;

interface HeadSearch {
  seat: LaneSeat;
  settings: HostSettings;
  ports: HostPorts;
  emit: EmitEvent;
  signal: AbortSignal;
}

/** Returns undefined when no node, peer or backup has a block with this hash. */
export async function fetchHead(height: Height, hash: Hash, search: HeadSearch): Promise<CommittedBlock | undefined> {
  const { settings, ports, emit, signal } = search;
  emit({
    type: 'store',
    state: 'damaged',
    height,
    why: 'the lane cannot start without a valid copy of its newest block',
  });
  // A fleet retries a failed lane, but a process with one lane exits.
  const deadline = ports.clock.now() + (settings.lanes === '' ? PEER_START_MS : 0);
  while (!signal.aborted) {
    const found = await findCopy(height, hash, search);
    if (found) {
      const why = `a valid copy of the block was fetched from ${found.copy.name}`;
      emit({ type: 'store', state: 'repaired', height, why });
      return found.block;
    }
    if (ports.clock.now() >= deadline) break;
    await pause(ports.clock, RETRY_MS, signal);
  }
  return undefined;
}

async function findCopy(height: Height, hash: Hash, search: HeadSearch): Promise<SuppliedBlock | undefined> {
  const { seat, settings, ports, signal } = search;
  const { cluster, peerPort = NO_PEERS } = ports;
  // A recovery may start a new generation during the search, so the nodes are read in any generation.
  const identity = { ...seat.identity, cluster: '' };
  await using nodes = closingAll(await Promise.all(seat.nodes.map((node) => cluster.openLaneNode(identity, node))));
  const replies = await tellAll(nodes, (node) => node.call({ script: 'inspect' }, cluster.limitMs));
  const records = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value.sequencers : []));
  const announced = records.filter((one) => one.id !== settings.id && one.height >= height).map(feedOf);
  const peers = [...new Set([...announced, ...peersOf(settings, seat)])].filter((url) => url !== '');
  const backup = ports.backedBlocks?.(seat.identity);
  return await new BlockSource(
    [
      ...nodes.map((node) => nodeCopy(node, TIMES.storeRepairMs)),
      ...peers.map((url) => peerCopy(url, peerPort, signal)),
      ...(backup ? [backupCopy(backup)] : []),
    ],
    { silenceClock: ports.clock },
  ).find(height, (block) => block.hash === hash);
}
