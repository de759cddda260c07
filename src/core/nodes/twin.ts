// Does another process run under this sequencer's id? Each overwrites the other's presence record. So one of them
// cannot be seen, and followers send its submissions to the wrong address. Two processes of one id never break the
// chain: a lock names its owner with a random part. The one that leads stays, else the one that began first.
import { factOf, type SequencerFacts } from '../format/presence.js';
import type { ProbeResult } from './probe.js';
import type { Presence } from '../protocol/types.js';

/** One renewal may be the last writes of a dead process, which a link has held back. */
const SIGNS_OF_LIFE = 2;
/** More are needed when they are dated before this process began: the other one is dead, or its clock is behind. */
const OLD_SIGNS_OF_LIFE = 6;

export class Twin {
  private renewals = 0;
  private instance = '';
  /** By node: the latest time at which that process said there that it lives. */
  private readonly saidAt = new Map<number, number>();

  /** `instance`: differs between any two processes. '' asks for no comparison. */
  constructor(private readonly own: { id: string; instance: string; startedAtMs: number }) {}

  /** What this sequencer's record tells others. */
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

export function describeTwin(record: Presence): string {
  return `another process runs as ${record.id}: pid ${record.pid} on ${factOf(record, 'host') || 'an unnamed host'}`;
}
