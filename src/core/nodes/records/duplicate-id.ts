// Detects another process that runs under this sequencer's id. The two overwrite each other's presence record, so one
// of them is invisible and followers forward its submissions to the wrong address. A duplicate id never breaks the
// chain, because a lock's owner token has a random part. The process that leads stays; if neither leads, the older one
// stays.
import { factOf, type SequencerFacts } from '../../format/heartbeat/presence.js';
import type { ProbeResult } from '../probe.js';
import type { Presence } from '../../protocol/types.js';

/** One renewal is not enough: it may be a delayed last write of a dead process. */
const SIGNS_OF_LIFE = 2;
/** More are needed when they are dated before this process began: the other one is dead, or its clock is behind. */
const OLD_SIGNS_OF_LIFE = 6;

export class DuplicateIdWatch {
  private renewals = 0;
  private instance = '';
  /** For each node, the time of the other process's newest presence record there. */
  private readonly saidAt = new Map<number, number>();

  /** `instance`: differs between any two processes. '' asks for no comparison. */
  constructor(private readonly own: { id: string; instance: string; startedAtMs: number }) {}

  /** The fields of this sequencer's presence record that tell it apart from another process. */
  facts(): SequencerFacts {
    const { instance, startedAtMs } = this.own;
    return instance === '' ? {} : { instance, startedAtMs };
  }

  /** The other process, when this sequencer must end. Called by a sequencer that does not lead. */
  conflict(seen: ProbeResult): Presence | null {
    if (this.own.instance === '') return null;
    for (const [node, reply] of seen.replies.entries()) {
      if (reply?.outcome !== 'accepted') continue;
      for (const one of reply.value.sequencers)
        if (this.isOther(one) && this.lives(one, node) && this.stays(one)) return one;
    }
    return null;
  }

  /** Whether another process of this id wrote the record. */
  isOther(record: Presence): boolean {
    const instance = instanceOf(record);
    return record.id === this.own.id && record.role !== 'stopping' && instance !== '' && instance !== this.own.instance;
  }

  /** A record that was left behind never gets newer. It may differ between nodes: its last write reached only some. */
  lives(record: Presence, node = 0): boolean {
    if (instanceOf(record) !== this.instance) {
      this.instance = instanceOf(record);
      this.saidAt.clear();
      this.renewals = 0;
    }
    const at = factOf(record, 'seenAtMs') ?? 0;
    if (this.saidAt.has(node) && at > Math.max(...this.saidAt.values())) this.renewals += 1;
    this.saidAt.set(node, Math.max(at, this.saidAt.get(node) ?? 0));
    return this.renewals >= (at > this.own.startedAtMs ? SIGNS_OF_LIFE : OLD_SIGNS_OF_LIFE);
  }

  /** Whether that process stays, and this one ends. */
  stays(record: Presence): boolean {
    if (record.role === 'leader') return true;
    const theirs = factOf(record, 'startedAtMs') ?? 0;
    const { startedAtMs, instance } = this.own;
    return theirs < startedAtMs || (theirs === startedAtMs && instanceOf(record) < instance);
  }
}

function instanceOf(record: Presence): string {
  return factOf(record, 'instance') ?? '';
}

export function describeDuplicate(record: Presence): string {
  return (
    `another process is using the sequencer id ${record.id} (pid ${record.pid} on ` +
    `${factOf(record, 'host') || 'an unnamed host'})`
  );
}
