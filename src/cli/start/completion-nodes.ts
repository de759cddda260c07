// Reads names from the listed nodes for completion. A suggestion needs no quorum, so this skips discovery, which waits
// for a silent node several times. Every node is asked at once, and the first one that responds is enough.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { NodePort } from '../../core/ports/ports.js';
import { mergeLanes, parseEntries } from '../../core/fleet/entries.js';
import { liveProcesses } from '../../core/fleet/processes.js';
import { isOrder } from '../../core/format/heartbeat/presence.js';
import { PROCESS_LANE } from '../../core/format/heartbeat/process-lane.js';
import { nameNodes } from '../../core/nodes/discovery/identity.js';
import { newest } from '../../core/protocol/configuration.js';
import { sequencerOf, type LaneText, type NodeReply, type NodeView } from '../../core/protocol/types.js';
import { addressOf, knownUrl } from '../cluster/address.js';
import type { ClusterSettings, NodeSettings } from '../cluster/settings.js';
import { thisMachine } from '../compose/machine.js';

interface Lookup {
  settings: ClusterSettings;
  env: NodeJS.ProcessEnv;
  /** How long to wait for the first response. It is called once the Redis client has been loaded. */
  waitMs(): number;
}

/** Opens one listed server in a lane. With `as`, it must be that node of that cluster. */
type OpenLane = (lane: string, as?: Pick<NodeView, 'cluster' | 'node'>) => NodePort;

/** The first node to respond may have lost its data, so the others get this much longer. */
const GRACE_MS = 100;
/** It includes the connection. `waitMs` usually ends the lookup earlier. */
const MIN_CALL_TIMEOUT_MS = 1000;
/** The registry is read whole. The scan only adds the lanes of `cluster init --lane`. */
const MAX_SCANNED_KEYS = 4000;

export async function namesOnNodes(
  kind: 'nodes' | 'sequencers' | 'lanes' | 'groups',
  lookup: Lookup,
): Promise<string[]> {
  const { settings } = lookup;
  const timeoutMs = Math.max(settings.nodeTimeoutMs, MIN_CALL_TIMEOUT_MS);
  const inspect = (port: NodePort): Promise<NodeReply<NodeView>> =>
    port.call({ script: 'inspect', brief: true }, timeoutMs);
  const viewIn = async (open: OpenLane, lane: string): Promise<NodeView> => accepted(await inspect(open(lane)));

  if (kind === 'nodes') {
    const views = await askEach(lookup, (open) => viewIn(open, settings.lane));
    const members = newest(...views.map((view) => view?.config ?? ''))?.members;
    if (members) return members.map(({ id }) => id);
    const replies = views.map((view) => ({ outcome: 'accepted', value: view ?? { node: '' } }) as NodeReply<NodeView>);
    return nameNodes(settings.nodes, replies);
  }
  if (kind === 'sequencers') {
    const answers = await askEach(lookup, (open) =>
      Promise.all([viewIn(open, settings.lane), viewIn(open, PROCESS_LANE)]),
    );
    return answers.flatMap((views) => (views ? sequencersIn(...views) : []));
  }
  const answers = await askEach(lookup, async (open) => {
    const [lanes, fleet] = await Promise.all([
      readLanes(open, timeoutMs),
      kind === 'groups' && viewIn(open, PROCESS_LANE),
    ]);
    return { ...lanes, processes: fleet ? liveProcesses([fleet]) : [] };
  });
  const known = answers.flatMap((answer) => answer ?? []);
  const registry = mergeLanes(known.map(({ listed }) => parseEntries(listed)));
  const entries = [...registry.values()].filter(({ state }) => state !== 'removed');
  if (kind === 'groups')
    return [...entries, ...known.flatMap(({ processes }) => processes)].flatMap(({ group }) => group ?? []);
  const unlisted = known.flatMap(({ names }) => names).filter((name) => !registry.has(name));
  return [...entries.map(({ name }) => name), ...unlisted];
}

/** Stopped sequencers are included, because they can be cordoned, forgotten and waited for. */
function sequencersIn(lane: NodeView, fleet: NodeView): string[] {
  const records = [lane, fleet].flatMap(({ sequencers, absent = [] }) => [...sequencers, ...absent]);
  const ids = records.filter((record) => !isOrder(record)).map(({ id }) => id);
  return lane.lock ? [...ids, sequencerOf(lane.lock.owner)] : ids;
}

async function readLanes(
  open: OpenLane,
  timeoutMs: number,
): Promise<{ names: readonly string[]; listed: readonly LaneText[] }> {
  const port = open(DEFAULT_LANE);
  const scanned = await port.scanLanes?.(timeoutMs, MAX_SCANNED_KEYS);
  if (scanned && scanned.outcome !== 'refused') return accepted(scanned);
  // This user may not scan.
  const view = accepted(await port.call({ script: 'inspect', brief: true }, timeoutMs));
  const reply = await open(DEFAULT_LANE, view).call({ script: 'read_lanes', part: 'active', selector: '' }, timeoutMs);
  return { names: [], listed: accepted(reply).entries };
}

function accepted<Value>(reply: NodeReply<Value>): Value {
  if (reply.outcome !== 'accepted') throw new Error('the node gave no answer');
  return reply.value;
}

/** One answer for each listed node. It is undefined where the node was not asked, failed or was too slow. */
async function askEach<Answer>(
  lookup: Lookup,
  ask: (open: OpenLane) => Promise<Answer>,
): Promise<(Answer | undefined)[]> {
  const { settings, env } = lookup;
  const { clock } = thisMachine;
  const openNode = await thisMachine.nodeOpener();
  const answers = settings.nodes.map((): Answer | undefined => undefined);
  const ports: NodePort[] = [];
  const cancels: (() => void)[] = [];
  const askOne = async (node: NodeSettings, at: number): Promise<void> => {
    const address = await addressOf(node, node.id ?? `n${at + 1}`, env);
    answers[at] = await ask((lane, as) => {
      const who = as ? { id: as.node } : { guessed: true };
      ports.push(
        openNode({ ...address, ...who, url: knownUrl(address), identity: { cluster: as?.cluster ?? '', lane } }),
      );
      return ports.at(-1)!;
    });
  };
  await new Promise<unknown>((resolve) => {
    const endAfter = (ms: number): unknown => Number.isFinite(ms) && cancels.push(clock.after(ms, () => resolve(null)));
    endAfter(lookup.waitMs());
    const asked = settings.nodes.map(async (node, at) => {
      if (runsCommand(node)) return;
      await askOne(node, at);
      endAfter(GRACE_MS);
    });
    void Promise.allSettled(asked).then(resolve);
  });
  for (const cancel of cancels) cancel();
  for (const port of ports) port.close().catch(() => undefined);
  return [...answers];
}

/** A password command may prompt, unlock a vault or be audited, none of which a Tab may cause. */
function runsCommand(node: NodeSettings): boolean {
  return [node, node.sentinel].some((refs) => refs?.passwordCommand !== undefined && refs.passwordFile === undefined);
}
