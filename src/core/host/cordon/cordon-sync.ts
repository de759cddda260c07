// Keeps this process's cordon mark equal on the nodes and in its store, so that either may lose its data. The lanes
// and the heartbeats read the result from the host's facts.
import { quorumOf } from '../../timings/config.js';
import type { NodePort } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import { describeCordon, newestCordonMark, writeCordonMark, type CordonMark } from '../../format/heartbeat/cordon.js';
import { pause } from '../../base/pause.js';
import { askMembers } from '../../nodes/probe.js';
import type { HostParts } from '../lane-source.js';
import type { CordonStore } from '../ports.js';

export class CordonSync {
  private mark: CordonMark = newestCordonMark([]);

  /** Applies the stored mark at once, before any lane can be promoted. */
  constructor(
    private readonly host: Pick<HostParts, 'settings' | 'ports'>,
    private readonly store: CordonStore,
  ) {
    this.apply(newestCordonMark([store.read()]));
  }

  async run(members: () => readonly NodePort[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const newest = await this.exchange(members());
      if (newest.version > this.mark.version && !signal.aborted) {
        this.apply(newest);
        // A hung disk is a reason to cordon a host, so nothing waits for it. The lanes report a disk that fails.
        this.store.write(writeCordonMark(newest)).catch(() => undefined);
      }
      await pause(this.host.ports.clock, HOST_TIMES.cordonPollMs, signal);
    }
  }

  private async exchange(nodes: readonly NodePort[]): Promise<CordonMark> {
    const { id, timing } = this.host.settings;
    const { clock } = this.host.ports;
    const membership = { quorum: quorumOf(nodes.length), asks: () => true };
    const { replies } = await askMembers(
      { script: 'note_cordon', id, mark: writeCordonMark(this.mark) },
      { nodes, membership, clock, nodeTimeoutMs: timing.nodeTimeoutMs },
    );
    return newestCordonMark(replies.flatMap((reply) => (reply?.outcome === 'accepted' ? reply.value.mark : [])));
  }

  private apply(mark: CordonMark): void {
    const { id } = this.host.settings;
    const { log, facts } = this.host.ports;
    if (mark.cordon) log.line('info', describeCordon(id, mark.cordon), { event: 'cordon' });
    else if (this.mark.cordon) log.line('info', `${id} is no longer cordoned`, { event: 'cordon' });
    this.mark = mark;
    facts.cordoned = mark.cordon;
  }
}
