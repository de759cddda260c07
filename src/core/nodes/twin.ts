// Does another process run under this sequencer's id? Each overwrites the other's presence record. So one of them
// cannot be seen, and followers send its submissions to the wrong address. Two processes of one id never break the
// chain: a lock names its owner with a random part. The one that leads stays, else the one that began first.
import type { ProbeResult } from './probe.js';
import type { Presence } from '../protocol/types.js';

/** One renewal may be the last writes of a dead process, which a link has held back. */
const SIGNS_OF_LIFE = 2;
/** So many when they bear a time before this process began: then the other one is dead, or its clock is behind. */
const OLD_SIGNS_OF_LIFE = 6;

export class Twin {
  private renewals = 0;
  private instance = '';
  /** By node: the latest time at which that process said there that it lives. */
  private readonly saidAt = new Map<number, number>();

  /** `instance`: differs between any two processes. '' asks for no comparison. */
  constructor(private readonly own: { id: string; instance: string; startedAtMs: number }) {}

  /** What this sequencer's record tells others. */
  facts(): Record<string, string> {
    const { instance, startedAtMs } = this.own;
    return instance === '' ? {} : { instance, startedAtMs: String(startedAtMs) };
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
  isOther({ id, role, extra }: Presence): boolean {
    return (
      id === this.own.id &&
      role !== 'stopping' &&
      (extra['instance'] ?? '') !== '' &&
      extra['instance'] !== this.own.instance
    );
  }

  /** A record that was left behind never gets newer. It may differ between nodes: its last write reached only some. */
  lives({ extra }: Presence, node = 0): boolean {
    if (extra['instance'] !== this.instance) {
      this.instance = extra['instance'] ?? '';
      this.saidAt.clear();
      this.renewals = 0;
    }
    const at = Number(extra['seenAtMs']) || 0;
    if (this.saidAt.has(node) && at > Math.max(...this.saidAt.values())) this.renewals += 1;
    this.saidAt.set(node, Math.max(at, this.saidAt.get(node) ?? 0));
    return this.renewals >= (at > this.own.startedAtMs ? SIGNS_OF_LIFE : OLD_SIGNS_OF_LIFE);
  }

  /** Whether that process stays, and this one ends. */
  stays({ role, extra }: Presence): boolean {
    if (role === 'leader') return true;
    const theirs = Number(extra['startedAtMs'] ?? 0);
    const { startedAtMs, instance } = this.own;
    return theirs < startedAtMs || (theirs === startedAtMs && (extra['instance'] ?? '') < instance);
  }
}

export function describeTwin({ id, pid, extra }: Presence): string {
  return `another process runs as ${id}: pid ${pid} on ${extra['host'] || 'an unnamed host'}`;
}
