// Which blocks of a lane may `--keep` never remove (docs/DISK.md)? Those that the nodes retain, that remembered keys or
// a child need, and that the backup does not hold yet. What is not known counts as needed.
import type { SequencerStatus } from '../../ports/ports.js';
import { neededBy } from '../../lane/follow/bring-up.js';
import type { SequencerOptions } from '../../lane/options.js';
import { askAll } from '../../nodes/ask-all.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { Height, NodeView } from '../../protocol/types.js';

export const KEEP_REASONS = {
  keys: 'their idempotency keys are still in the de-duplication window (--dedup-window, --dedup-items)',
  child:
    'the child process needs them for replay (it has no recent snapshot, or it may have to fall back ' +
    'to an older one; see --snapshot-every)',
  rollback: 'a rollback of the child process may need them for an hour after its new version has started',
  backup: 'they have not been backed up yet',
  'dropped-backup': 'an earlier start had a --backup, which may lack them (restore it, or use --intended backup)',
  'peer-backup': 'the --backup of another sequencer is not known to have them yet',
  nodes: 'the nodes still retain them or are unreachable (--retain-blocks, --retain-bytes)',
} as const;

/** The lowest block that must stay, and who needs it. */
export interface LowestNeededBlock {
  from: Height;
  by: keyof typeof KEEP_REASONS;
}

type Lane = Pick<
  SequencerOptions,
  'store' | 'producer' | 'backup' | 'isBackupDropped' | 'peerBackups' | 'limits' | 'nodes' | 'clock' | 'timing'
>;

export class NeededBlocks {
  /** The lowest floor that the nodes have shown last. Floors rise, so an old answer is a safe one. */
  private nodesFloor: Height = 0;

  constructor(
    private readonly lane: Lane,
    private readonly status: () => Pick<SequencerStatus, 'config'>,
  ) {}

  /**
   * `withoutUncopied`: as if the nodes retained only the ordinary range. `withoutKeyFloor`: as if `--dedup-items` also
   * evicted the keys of the last five minutes.
   */
  lowest({ withoutUncopied = false, withoutKeyFloor = false } = {}): LowestNeededBlock {
    const { store, producer, backup, isBackupDropped, peerBackups } = this.lane;
    const needs: LowestNeededBlock[] = [
      { by: 'dropped-backup', from: isBackupDropped ? 0 : Infinity },
      { by: 'keys', from: (withoutKeyFloor ? store.keysFromWithoutFloor?.() : undefined) ?? store.keysFrom() },
      { by: 'child', from: neededBy(producer) },
      { by: 'backup', from: backup ? backup.savedTo() + 1 : Infinity },
      { by: 'peer-backup', from: (peerBackups?.savedTo ?? Infinity) + 1 },
      // The floor's own block stays, too: the nodes prove it to a sequencer that joins.
      { by: 'nodes', from: Math.min(withoutUncopied ? Infinity : this.nodesFloor, this.ownFloor()) },
    ];
    return needs.reduce((lowest, need) => (need.from < lowest.from ? need : lowest));
  }

  /** An answer of the nodes may raise the lowest block. */
  get isStale(): boolean {
    const { by } = this.lowest();
    return by === 'peer-backup' || (by === 'nodes' && this.nodesFloor < this.ownFloor());
  }

  /** What the members show. Undefined: fewer than a quorum of admitted ones have answered. */
  async views(): Promise<NodeView[] | undefined> {
    const { nodes, clock, timing } = this.lane;
    const limitMs = timing.nodeTimeoutMs;
    const members = parseConfiguration(this.status().config ?? '')?.members ?? [];
    const asked = nodes.filter((node) => members.some(({ id }) => id === node.id));
    const replies = await askAll(asked, (node) => node.call({ script: 'inspect', brief: true }, limitMs), {
      limitMs,
      clock,
    });
    const views = replies.flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
    const admitted = views.filter(({ admission }) => admission === 'admitted');
    return members.length === 0 || admitted.length < quorumOf(members.length) ? undefined : views;
  }

  async askNodes(): Promise<void> {
    const views = await this.views();
    if (views === undefined) return;
    const admitted = views.filter(({ admission }) => admission === 'admitted');
    this.lane.peerBackups?.learn(admitted);
    // A node that is being filled gets its blocks from the leader's store.
    const filled = views.filter(({ admission }) => admission === 'admitting');
    this.nodesFloor = Math.min(...admitted.map(({ floor }) => floor), ...filled.map(({ head }) => head));
  }

  /** What this sequencer would put on a node if it led. */
  private ownFloor(): Height {
    const { store, limits } = this.lane;
    const floor = store.retainedFloor({ blocks: limits.retainBlocks, bytes: limits.retainBytes });
    return Math.min(floor, store.head().height - 1);
  }
}
