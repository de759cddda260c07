// Finds the optional parts that hang, are slow or fail, from the calls that are made to them. It counts ticks instead
// of reading a clock, so that a pause of this process is not blamed on a part.

export const TICK_MS = 500;
const SLOW_TICKS = 3;
const UNRESPONSIVE_TICKS = 7;
/** How long a call that has ended is reported. */
const REMEMBERED_TICKS = 20;
const MAX_NAMED_PARTS = 3;
const MAX_TEXT_CHARACTERS = 200;

interface PartFacts {
  unresponsiveParts: string | undefined;
  degradedParts: string | undefined;
}

/** `failure` says why the call has failed. */
export type EndCall = (failure?: string) => void;

export interface CallTraits {
  /** This much of the call does not count. */
  expectedMs?: number;
  /** The caller works without a response, so silence only degrades the part. */
  hasFallback?: boolean;
}

interface Problem {
  kind: 'unresponsive' | 'slow' | 'failing';
  text: string;
  untilTick: number;
}

export class PartHealth {
  private ticks = 0;
  private readonly pending = new Set<{ part: string; sinceTick: number }>();
  /** By part: what its ended calls have shown. */
  private readonly problems = new Map<string, Problem>();
  private readonly partsWithFallback = new Set<string>();

  /** `part` completes "… is slow". */
  begin(part: string, { expectedMs = 0, hasFallback = false }: CallTraits = {}): EndCall {
    if (hasFallback) this.partsWithFallback.add(part);
    const call = { part, sinceTick: this.ticks + expectedMs / TICK_MS };
    this.pending.add(call);
    return (failure) => {
      this.pending.delete(call);
      const ticks = this.ticks - call.sinceTick;
      if (failure !== undefined && ticks >= UNRESPONSIVE_TICKS) this.remember(part, 'unresponsive', part);
      else if (failure !== undefined) this.rememberFailure(part, failure);
      else if (ticks >= SLOW_TICKS) this.remember(part, 'slow', `${part} is slow`);
      else if (this.problems.get(part)?.kind !== 'slow') this.problems.delete(part);
    };
  }

  /** Call it every TICK_MS. */
  tick(): PartFacts {
    this.ticks += 1;
    const unresponsive = new Set<string>();
    const degraded = new Map<string, string>();
    for (const [part, { kind, text, untilTick }] of this.problems) {
      if (untilTick < this.ticks) this.problems.delete(part);
      else if (kind === 'unresponsive') unresponsive.add(part);
      else degraded.set(part, text);
    }
    for (const { part, sinceTick } of this.pending)
      if (this.ticks - sinceTick >= UNRESPONSIVE_TICKS) unresponsive.add(part);
    for (const part of unresponsive) {
      if (this.partsWithFallback.has(part)) {
        unresponsive.delete(part);
        degraded.set(part, `${part} gets no response`);
      } else degraded.delete(part);
    }
    return { unresponsiveParts: listed([...unresponsive]), degradedParts: listed([...degraded.values()]) };
  }

  /** Calls fail immediately while an I/O process is replaced, which does not mean that the part responds again. */
  private rememberFailure(part: string, failure: string): void {
    if (this.problems.get(part)?.kind !== 'unresponsive') this.remember(part, 'failing', `${part} fails (${failure})`);
  }

  private remember(part: string, kind: Problem['kind'], text: string): void {
    this.problems.set(part, { kind, text, untilTick: this.ticks + REMEMBERED_TICKS });
  }
}

function listed(texts: string[]): string | undefined {
  const named = texts.sort().slice(0, MAX_NAMED_PARTS);
  const more = texts.length > named.length ? ` and ${texts.length - named.length} more` : '';
  return named.length === 0 ? undefined : named.map((text) => text.slice(0, MAX_TEXT_CHARACTERS)).join(', ') + more;
}
