// The first start of a cluster (`seq run --bootstrap`), docs/PROTOCOL.md section 8. It is allowed only when everything
// is new. Empty nodes beside an existing chain have lost their data: a new cluster on them would be another chain.
// The chain may be known to this machine's stores, to peers, or to sequencers that still run and announce themselves. A
// chain that none of these shows cannot be known here: all its sequencers are stopped, and their stores are elsewhere.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { advice, seq, type NextStep } from '../../errors/steps.js';
import type { ErrorCode } from '../../errors/error-codes.js';
import { SeqError } from '../../errors/errors.js';
import type { ClusterIdentity } from '../../ports/ports.js';
import { DEFAULT_AUTO_RECOVER } from '../../timings/config.js';
import { pause } from '../../base/pause.js';
import { bootstrap } from '../../change/init/bootstrap.js';
import { firstSettings } from './agreed-settings.js';
import { recoveryStep, storeWithChain } from './stored-chain.js';
import type { StartPorts, StartSettings } from './ports.js';
import type { FoundCluster } from '../../nodes/discovery/found-cluster.js';
import { refuseSecondChain } from './second-chain.js';
import { announceWait } from './wait.js';
import { onlyHolds } from '../../fleet/run-pattern.js';

const PEER_LIMIT_MS = 1000;
/** A sequencer that runs has connected to an empty node again, and has announced itself there, within this time. */
const WATCH_MS = 2000;
/** After these errors the next attempt may find a cluster that another sequencer made. */
const BOOTSTRAP_AGAIN: readonly ErrorCode[] = [
  'BOOTSTRAP_BROKEN_OFF',
  'ALREADY_INITIALISED',
  'WRONG_CLUSTER',
  'NODE_UNREACHABLE',
  'OUTCOME_UNKNOWN',
];

/** Makes a cluster of empty nodes. Closes `cluster`: the caller opens it again under its new identity. */
export async function firstBootstrap(
  cluster: FoundCluster,
  settings: StartSettings,
  ports: StartPorts,
  signal: AbortSignal,
): Promise<void> {
  const { clock, random, log } = ports;
  const name = cluster.identity.cluster || `${random.hex(8)}.1`;
  await cluster.close();
  const hanging = await refuseOldChain(cluster.identity, settings, ports);
  if (hanging.length > 0) {
    const text = `the peer ${hanging.join(', ')} did not respond; it may be paused and hold an existing chain`;
    const message = `bootstrap: ${text}; waiting until it responds or is stopped`;
    return announceWait(ports, { code: 'NOT_INITIALISED', message }, 'peer-hangs');
  }
  log.line(
    'info',
    `the nodes are empty; checking for ${WATCH_MS} ms whether any running sequencer still has a ` +
      'chain from these nodes',
    {},
  );
  await pause(clock, WATCH_MS, signal);
  if (signal.aborted) return;
  const nodes = await cluster.reopen(name);
  try {
    await refuseSecondChain({ nodes, limitMs: settings.timing.nodeTimeoutMs, clock }, name, settings, ports);
    const result = await bootstrap({
      nodes,
      cluster: name,
      lane: cluster.identity.lane,
      isNamed: cluster.settings.cluster !== '',
      refusesOpenNodes: !settings.allowsOpenNodes,
      limitMs: settings.timing.nodeTimeoutMs,
      clock,
      random,
      settings: {
        ...firstSettings(settings.agreed),
        // A fleet only holds the default lane, so its producer is not that lane's.
        ...(onlyHolds(settings.lanes, cluster.identity.lane) && { producer: '' }),
        ...(cluster.identity.lane === DEFAULT_LANE && { autoRecover: DEFAULT_AUTO_RECOVER }),
      },
    });
    log.line('info', `created cluster ${result.cluster} from ${result.nodes.length} empty nodes`, {
      cluster: result.cluster,
    });
  } catch (error) {
    // Another sequencer does the same, or a node is not there yet. The next attempt judges the new state.
    if (!(error instanceof SeqError && BOOTSTRAP_AGAIN.includes(error.code))) throw error;
    if (error.code === 'ALREADY_INITIALISED' && cluster.settings.cluster !== '') throw error;
    announceWait(ports, { code: error.code, message: `bootstrap: ${error.message}; trying again` }, error.code);
  } finally {
    await Promise.allSettled(nodes.map((node) => node.close()));
  }
}

/** Throws when the store or a peer still holds blocks of an older chain. Returns the peers that hang. */
async function refuseOldChain(
  identity: ClusterIdentity,
  settings: StartSettings,
  ports: StartPorts,
): Promise<string[]> {
  const refuse = (where: string, recover: NextStep = seq('cluster recover', { 'dry-run': true })) =>
    new SeqError({
      code: 'ALREADY_INITIALISED',
      message: `the nodes are empty, but ${where}`,
      why: 'the nodes have lost their data, and initialising them would start a second chain beside the existing one',
      changed: 'nothing',
      next: [
        recover,
        advice(
          'only to give up the existing chain, delete the seq:* keys on the nodes, use a new --store and omit ' +
            'that peer',
        ),
      ],
    });
  const held = await storeWithChain(identity, settings, ports);
  if (held !== undefined) throw refuse(held.text, recoveryStep(held));
  // A peer that takes no connection is not waited for: at a first start, none listens before the cluster is made.
  const hanging: string[] = [];
  const ask = (url: string) => ports.askPeer(url, PEER_LIMIT_MS, () => hanging.push(url));
  for (const answer of await Promise.all(settings.peers.map(ask))) {
    if (answer.answered && answer.status.height > 0)
      throw refuse(`the peer ${answer.url} holds ${answer.status.height} blocks of cluster ${answer.status.cluster}`);
  }
  return hanging;
}
