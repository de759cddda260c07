// `--from-bundle FILE`: the cluster as recorded in a bundle, behind the same ports as a live one, at the time when the
// bundle was made.
import { quorumOf } from '../../core/timings/config.js';
import { BundleFile } from '../../adapters/bundle/file.js';
import { BundleNode } from '../../adapters/bundle/node.js';
import type { Clock } from '../../core/ports/ports.js';
import { chosen } from '../cluster/settings.js';
import { bundleNote } from '../present/bundle.js';
import type { Cluster } from './open-cluster.js';
import { noteAnswers } from '../../core/nodes/discovery/discovery.js';
import { asLane } from '../support/flags/setting-types.js';
import { systemClock } from '../../core/base/system-clock.js';
import { thisMachine } from './machine.js';

/**
 * The size of the file bounds the read, not the limit for a node. On a busy machine a known answer must not become
 * unknown.
 */
const READ_LIMIT_MS = 60_000;

export interface OpenBundle {
  cluster: Cluster;
  context: string | null;
  note: string;
}

export async function openBundle(
  path: string,
  options: { on: string[] | null; signal?: AbortSignal },
): Promise<OpenBundle> {
  const file = await BundleFile.open(path, options.signal);
  try {
    const { head } = file;
    const answered = new Set<number>();
    const nodes = head.nodes.map((_, at) => noteAnswers(new BundleNode(file, at), () => answered.add(at)));
    const asked = chosen(nodes, options.on);
    const settings = {
      context: head.context,
      nodes: head.nodes.map(({ id, url }) => ({ id, url })),
      unlisted: {},
      nodesFrom: head.nodesFrom,
      on: options.on,
      lane: asLane(head.lane, path),
      cluster: head.expectedCluster,
      nodeTimeoutMs: head.nodeTimeoutMs,
      sequencers: [],
    };
    return {
      cluster: {
        settings,
        identity: { cluster: head.cluster, lane: head.lane },
        configuration: null,
        nodes,
        listed: settings.nodes,
        strangers: [],
        readdressed: [],
        asked,
        quorum: quorumOf(nodes.length),
        nodeTimeoutMs: READ_LIMIT_MS,
        views: new Map(),
        addresses: [],
        answers: () => nodes.filter((node, at) => answered.has(at) && asked.includes(node)).length,
        openMember: () => Promise.reject(new Error('a bundle file contains only the nodes that were exported to it')),
        openOwnNode: () => Promise.reject(new Error('a bundle file contains only the nodes that were exported to it')),
        lanes: () => Promise.reject(new Error('a bundle file contains only one lane')),
        reopen: async () => nodes,
        machine: thisMachine,
        clock: clockAt(head.madeAtMs),
        close: () => file.close(),
      },
      context: head.context,
      note: bundleNote(path, file),
    };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** The wall clock stands still at the time when the bundle was made, so ages are those of that moment. Waits work. */
function clockAt(madeAtMs: number): Clock {
  return { ...systemClock, wall: () => madeAtMs };
}
