// One chain of a chaos run: its addresses, its nodes and its history. A run has the default lane, or the lanes of a
// fleet. Each lane is checked by itself, by the same checkers.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { NodePort } from '../../core/ports/ports.js';
import type { PrivateCluster } from '../private-cluster.js';
import { askStatus } from './readers.js';
import type { Recorder } from './recorder.js';
import { tellAll } from '../../core/nodes/ask-all.js';

export class Lane {
  /** Where each sequencer answers for this lane. */
  readonly sequencers: { name: string; url: string }[];

  /** `name` '': the default lane. `nodes`: without proxies. */
  constructor(
    readonly name: string,
    readonly nodes: readonly NodePort[],
    readonly record: Recorder,
    cluster: PrivateCluster,
  ) {
    const path = name === DEFAULT_LANE ? '' : `/lanes/${name}`;
    this.sequencers = cluster.sequencers.map((one) => ({ name: one.name, url: cluster.url(one.name) + path }));
  }

  /** A sentence for each sequencer that does not show the height in its store. */
  async storesBelow(height: number, signal: AbortSignal): Promise<string[]> {
    const heights = await Promise.all(this.sequencers.map((one) => askStatus(one, this.record, signal)));
    const below = this.sequencers.filter((_, at) => (heights[at] ?? -1) < height);
    return below.map(({ name }) => `${name} did not reach block ${height}`);
  }

  /** A sentence for each node that is not admitted, or lacks the height. */
  async nodesBelow(height: number): Promise<string[]> {
    const replies = await tellAll(this.nodes, (node) => node.call({ script: 'inspect' }, 1000));
    return replies.flatMap((reply, at) => {
      const { id } = this.nodes[at]!;
      if (reply.outcome !== 'accepted') return [`${id} did not answer`];
      if (reply.value.admission !== 'admitted') return [`${id} is ${reply.value.admission}`];
      return reply.value.head < height ? [`${id} is at ${reply.value.head}`] : [];
    });
  }
}
