// Arranges the findings for a terminal, so that each fault is described once. Programs get every finding. Pure.
import type { ClusterFinding, ClusterNotice } from '../cluster-report.js';
import type { FaultId } from '../fault-id.js';

type Found = ClusterNotice & Partial<ClusterFinding>;

/** One paragraph. Its findings lack the mentions of faults that are described elsewhere. */
export interface Entry {
  found: Found;
  /** Less urgent findings, which take the place of its mentions. */
  causes: Found[];
  /** The other subjects that report the same error. */
  alike: string[];
  /** One clause for each finding that follows from it. */
  results: string[];
}

export class Summary {
  readonly entries: Entry[] = [];
  readonly #unplaced: Set<Found>;
  readonly #described: { fault: FaultId; lanes: readonly string[]; entry: Entry }[] = [];
  readonly #errors = new Map<string | undefined, Entry>();

  /** `all` are in the order of their urgency. The first one always gets an entry, because it gives the verdict. */
  constructor(all: readonly Found[]) {
    this.#unplaced = new Set(all);
    for (const found of all) {
      if (!this.#unplaced.has(found) || this.#fold(found)) continue;
      const entry: Entry = { found, causes: [], alike: [], results: [] };
      this.entries.push(entry);
      entry.found = this.#place(found, entry);
    }
  }

  /** In all of these lanes. Without lanes, in any. */
  describes(fault: FaultId, lanes: readonly string[] = []): boolean {
    return this.#entryOf(fault, lanes) !== undefined;
  }

  #entryOf(fault: FaultId, lanes: readonly string[]): Entry | undefined {
    const all = this.#described.filter((one) => one.fault === fault);
    return lanes.every((lane) => all.some((one) => one.lanes.includes(lane))) ? all[0]?.entry : undefined;
  }

  /** Puts the finding into an earlier entry that has all its causes, or the same error. */
  #fold(found: Found): boolean {
    const { describes = [], resultOf, sharedError, subject, texts } = found;
    const causes = [...(resultOf ? [resultOf.fault] : []), ...texts.flatMap(({ mention }) => mention?.faults ?? [])];
    this.#unplaced.delete(found);
    for (const cause of this.#findAccounts(causes, found)) this.#fold(cause);
    const ofCauses = causes.map((fault) => this.#entryOf(fault, isOfLanes(found) ? found.lanes : []));
    const ofCause = ofCauses.every(Boolean) ? ofCauses[0] : undefined;
    const entry = ofCause ?? this.#errors.get(sharedError);
    if (entry === undefined) {
      this.#unplaced.add(found);
      return false;
    }
    const result = resultOf
      ? resultOf.text
      : texts.map(({ text, mention }) => mention?.remainder ?? text).find(Boolean);
    if (ofCause === undefined) entry.alike.push(subject.id);
    else if (result) entry.results.push(result);
    this.#record(describes, found, entry);
    return true;
  }

  /** Returns the finding without its mentions of what is described above, or by the causes that it adds to `entry`. */
  #place(found: Found, entry: Entry): Found {
    const { describes = [], resultOf, sharedError, lane } = found;
    const lanes = isOfLanes(found) && lane !== null ? [lane] : [];
    const addCauses = (faults: readonly FaultId[]): boolean => {
      const missing = faults.filter((fault) => !this.describes(fault, lanes));
      if (missing.some((fault) => this.#findAccounts([fault], found).length === 0)) return false;
      for (const cause of this.#findAccounts(missing, found))
        if (!this.#fold(cause)) entry.causes.push(this.#place(cause, entry));
      this.#record(missing, found, entry);
      return true;
    };
    this.#unplaced.delete(found);
    if (sharedError !== undefined) this.#errors.set(sharedError, entry);
    if (resultOf) addCauses([resultOf.fault]);
    const texts = found.texts.flatMap((one) => {
      const { faults = [], remainder } = one.mention ?? {};
      if (remainder !== undefined && addCauses(faults)) return remainder === '' ? [] : { ...one, text: remainder };
      this.#record(faults, found, entry);
      return one;
    });
    this.#record(describes, found, entry);
    return { ...found, texts };
  }

  /** A process reports a refused start only once, for all its lanes. */
  #findAccounts(faults: readonly FaultId[], effect: Found): Found[] {
    return [...this.#unplaced].filter(
      (one) =>
        one.describes?.some((fault) => faults.includes(fault)) &&
        (!isOfLanes(effect) || one.code === 'START_BLOCKED' || one.lanes.includes(effect.lane!)),
    );
  }

  #record(faults: readonly FaultId[], { lanes }: Found, entry: Entry): void {
    this.#described.push(...faults.map((fault) => ({ fault, lanes, entry })));
  }
}

/** A fleet's process reports on its host in the default lane, so the cause of such a finding may be in any lane. */
function isOfLanes({ subject }: Found): boolean {
  return subject.kind === 'lane' || subject.kind === 'group';
}
