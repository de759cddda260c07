// Keeps a rollout's record and its audit records on the nodes. Both are information for operators, so a write that
// misses its quorum is only a warning.
import {
  newestRolloutMark,
  rolloutMarkId,
  writeRolloutMark,
  type RolloutKind,
  type RolloutMark,
  type RolloutRecord,
} from '../format/node-records/rollout-record.js';
import { askAll } from '../nodes/ask-all.js';
import { rejectIfDenied } from '../nodes/denied-write.js';
import { findLane, memberViews, openFound, type LaneAccess } from '../nodes/discovery/find-lane.js';
import { auditChange, type Operator } from '../nodes/records/audit-record.js';
import { quorumOf } from '../protocol/quorum.js';

export interface JournalOptions extends LaneAccess {
  kind: RolloutKind;
  /** The lanes whose `status` and `history` show the rollout. */
  lanes: readonly string[];
  operator: Operator;
  reason: string;
  warn(text: string): void;
}

export class RolloutJournal {
  constructor(private readonly options: JournalOptions) {}

  async read(kind = this.options.kind): Promise<RolloutMark> {
    const found = await Promise.all(this.options.lanes.map((lane) => findLane(this.options, lane)));
    const marks = found.flatMap(memberViews).flatMap(({ cordons = [] }) => cordons);
    return newestRolloutMark(kind, marks);
  }

  /** Undefined ends the unfinished work. */
  async write(record: RolloutRecord | undefined): Promise<void> {
    const { options } = this;
    // The time outranks a mark on a node that does not respond now.
    const version = Math.max((await this.read()).version + 1, Math.floor(options.clock.wall()));
    const mark = writeRolloutMark({ version, record });
    const call = { script: 'note_cordon', id: rolloutMarkId(options.kind), mark } as const;
    let isStored = true;
    for (const lane of options.lanes) {
      await using nodes = await openFound(options, await findLane(options, lane));
      const replies = await askAll(nodes, (node) => node.call(call, options.limitMs), options);
      rejectIfDenied(replies);
      isStored &&= replies.filter(({ outcome }) => outcome === 'accepted').length >= quorumOf(nodes.length);
    }
    if (!isStored) options.warn("fewer than a quorum of nodes stored the rollout's progress for seq status");
  }

  async audit(outcome: string): Promise<void> {
    const { options } = this;
    const change = { what: `rollout ${options.kind}`, before: '', after: '', outcome };
    for (const lane of options.lanes) {
      await using nodes = await openFound(options, await findLane(options, lane));
      for (const text of await auditChange({ ...options, nodes }, change)) options.warn(text);
    }
  }
}
