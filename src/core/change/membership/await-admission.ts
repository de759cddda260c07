// Waits for the end of a re-admission (docs/PROTOCOL.md section 8). The leader does the work by itself. This file only
// reports when it is done, or why it cannot be done: the node belongs to another cluster, nobody leads, fewer than a
// quorum are admitted, or the leader did not finish within the limit.
import { advice, seq } from '../../errors/steps.js';
import { refuseUnsupported } from '../../errors/unfit-server.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { continues, familyOf, generationOf } from '../../format/chain/generation.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { sleep } from '../../base/pause.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import { newest } from '../../protocol/configuration.js';
import type { AdmissionState } from '../../protocol/types.js';
import type { ClusterView, NodeRow, SummarizeOptions } from '../../inspect/view/cluster-view.js';
import { inspectWithProbes } from '../../inspect/view/inspect.js';
import { refused } from '../operator-change.js';

const EVERY_MS = 100;

export interface AwaitAdmissionOptions extends Pick<SummarizeOptions, 'startCommand' | 'startSequencers'> {
  nodes: readonly NodePort[];
  wanted: readonly string[];
  /** Per call. */
  callMs: number;
  limitMs: number;
  clock: Clock;
  signal: AbortSignal;
  expectedCluster: string;
  step(doing: string): void;
}

export interface Admitted {
  id: string;
  before: AdmissionState | 'unknown';
  waitedMs: number;
  head: number;
}

export async function awaitAdmission(
  options: AwaitAdmissionOptions,
): Promise<{ nodes: Admitted[]; leader: string; margin: number }> {
  const { wanted, callMs, limitMs, clock, step } = options;
  const startedAt = clock.now();
  const before = new Map<string, AdmissionState | 'unknown'>();
  const done = new Map<string, Admitted>();
  for (;;) {
    const { view, probes } = await inspectWithProbes({ ...options, limitMs: callMs });
    const isOverdue = clock.now() - startedAt >= limitMs;
    for (const row of view.nodes.filter(({ id }) => wanted.includes(id))) {
      if (!before.has(row.id)) before.set(row.id, row.admission ?? 'unknown');
      if (row.error?.code === 'UNSUPPORTED') {
        const port = options.nodes.find(({ id }) => id === row.id)!;
        refuseUnsupported(port, await port.call({ script: 'inspect', brief: true }, callMs));
      }
      if (row.state === 'FOREIGN') {
        if (!hasMissedRecovery(row, view, probes)) throw foreignNode(row);
        if (isOverdue || !isTakenBack(row, view, probes)) throw missedRecovery(row);
      }
      if (row.admitted && !done.has(row.id))
        done.set(row.id, {
          id: row.id,
          before: before.get(row.id)!,
          waitedMs: Math.round(clock.now() - startedAt),
          head: row.head ?? 0,
        });
      if (!row.admitted) done.delete(row.id);
    }
    if (wanted.every((id) => done.has(id)))
      return { nodes: wanted.map((id) => done.get(id)!), leader: view.leader?.id ?? '', margin: view.margin };
    const open = view.nodes.filter(({ id }) => wanted.includes(id) && !done.has(id));
    if (
      view.nodes.filter((row) => row.admitted).length +
        view.nodes.filter((row) => row.state === 'DOWN' || row.state === 'REFUSED').length <
      view.quorum
    ) {
      throw refused(
        'NO_QUORUM',
        `cannot admit ${open.map((row) => row.id).join(', ')}, because fewer than ${view.quorum} of ` +
          `${view.configured} nodes are admitted`,
        'only a leader can admit a node, and electing a leader needs a quorum of admitted nodes',
        [seq('cluster recover', { 'dry-run': true })],
      );
    }
    const why = open.map((row) => `${row.id}: ${row.note}`).join('; ');
    step(`waiting for the leader to admit the nodes (${why})`);
    if (isOverdue) {
      const nobody = view.leader === null;
      const isDown = open.some(({ state }) => state === 'DOWN');
      throw new SeqError({
        code: nobody ? 'NO_LEADER' : 'NOT_ADMITTED_YET',
        exit: EXIT.tryAgain,
        message: `admission did not finish within ${limitMs} ms (${why})`,
        why: nobody
          ? `only a leader can admit a node, and there is none (${view.reason})`
          : isDown
            ? 'a node can be admitted only while its server is running and reachable'
            : `the leader ${view.leader!.id} may be running with --no-readmit, or may be unable to reach the node`,
        changed: 'nothing',
        // The reason why nobody leads comes first: without a leader, waiting longer does not help.
        next: nobody || isDown ? view.next : [seq('status'), advice("search the leader's log for this node")],
        retryable: true,
      });
    }
    await sleep(options, EVERY_MS);
  }
}

/** The server holds this node of this cluster, in an older generation. */
function hasMissedRecovery({ id }: NodeRow, { cluster }: ClusterView, probes: readonly NodeProbe[]): boolean {
  const reply = probes.find((probe) => probe.id === id)?.reply;
  if (reply?.outcome !== 'accepted' || reply.value.node !== id) return false;
  const generation = generationOf(reply.value.cluster);
  return familyOf(reply.value.cluster) === familyOf(cluster) && generation > 0 && generation < generationOf(cluster);
}

/** With automatic recovery, a sequencer hands a node to the leader if the recoveries that it missed lost nothing. */
function isTakenBack(row: NodeRow, view: ClusterView, probes: readonly NodeProbe[]): boolean {
  const configs = probes.flatMap(({ reply }) =>
    reply.outcome === 'accepted' && reply.value.cluster === view.cluster ? reply.value.config : [],
  );
  const lossless = newest(...configs)?.settings.lossless;
  const hasQuorum = view.nodes.filter(({ admitted }) => admitted).length >= view.quorum;
  return view.autoRecover && hasQuorum && continues({ cluster: view.cluster, lossless }, row.cluster ?? '');
}

function missedRecovery({ id, url, note }: NodeRow): SeqError {
  return refused(
    'NODE_FOREIGN',
    `${id} (${url}) cannot be admitted yet, because it missed a recovery: ${note}`,
    'the leader admits a node of an older generation only after seq cluster recover, or a running sequencer with ' +
      'automatic recovery, has moved it to the current one',
    [seq('cluster recover', { 'dry-run': true })],
  );
}

function foreignNode({ id, url, note }: NodeRow): SeqError {
  return refused(
    'NODE_FOREIGN',
    `${id} (${url}) cannot be admitted to this cluster: ${note}`,
    'seq never overwrites a server that belongs to another cluster or has another node id',
    [advice('check the address of this node'), seq('node list')],
  );
}
