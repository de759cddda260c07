// Arranges the findings for a terminal, so that each fault is described once. Programs get every finding. Pure.
import type { ClusterFinding, ClusterNotice } from './cluster-report.js';
import type { Statement } from '../cluster-view.js';
import { isSharedByLanes, type FaultId } from '../text/fault-id.js';
import { isSameFact } from '../text/statements.js';

type Found = ClusterNotice & Partial<ClusterFinding>;

/** One paragraph. Its findings lack the mentions of faults that are described elsewhere. */
export interface SummaryEntry {
  found: Found;
  /** Less urgent findings, which take the place of its mentions. */
  causes: Found[];
  /** The other subjects that report the same error. */
  alike: string[];
  /** One clause for each finding that follows from it. */
  results: string[];
}

type Scope = Pick<Found, 'code' | 'lanes'>;

/** Where a fault is described. */
type Place = Scope & { fault: FaultId; entry: SummaryEntry };

export class FindingSummary {
  readonly entries: SummaryEntry[] = [];
  readonly #unplaced: Set<Found>;
  readonly #places: Place[] = [];
  /** The statements with a mention that are shown in full. Other lanes may have the same ones. */
  readonly #stated: Statement[] = [];
  readonly #errors = new Map<string | undefined, SummaryEntry>();

  /** `all` are in the order of their urgency. The first entry has the verdict of the first finding. */
  constructor(all: readonly Found[]) {
    this.#unplaced = new Set(all);
    for (const found of all.flatMap((one) => [...findStatingCause(one, all), one])) {
      if (!this.#unplaced.has(found) || this.#fold(found)) continue;
      const entry: SummaryEntry = { found, causes: [], alike: [], results: [] };
      this.entries.push(entry);
      entry.found = this.#place(found, entry);
    }
  }

  /** In all of these lanes. Without lanes, in any. */
  describes(fault: FaultId, lanes: readonly string[] = []): boolean {
    return coverLanes(this.#placesOf(fault), lanesFor(fault, lanes));
  }

  #placesOf(fault: FaultId): Place[] {
    return this.#places.filter((one) => one.fault === fault);
  }

  #accountsOf(fault: FaultId): Found[] {
    return [...this.#unplaced].filter(({ describes }) => describes?.includes(fault));
  }

  #record(faults: readonly FaultId[], { code, lanes }: Found, entry: SummaryEntry): void {
    this.#places.push(...faults.map((fault) => ({ fault, code, lanes, entry })));
  }

  /** Puts the finding into an earlier entry that has all its causes, or the same error. */
  #fold(found: Found): boolean {
    const { describes = [], resultOf, sharedError, subject, texts } = found;
    const causes = [...(resultOf ? [resultOf.fault] : []), ...texts.flatMap(({ mention }) => mention?.faults ?? [])];
    const lanes = isOfLanes(found) ? found.lanes : [];
    this.#unplaced.delete(found);
    for (const cause of causes.flatMap((fault) => this.#accountsOf(fault)))
      if (this.#unplaced.has(cause)) this.#fold(cause);
    const isExplained = causes.length > 0 && causes.every((fault) => this.describes(fault, lanes));
    const entry = isExplained
      ? this.#placesOf(causes[0]!).find((one) => coverLanes([one], lanesFor(one.fault, lanes).slice(0, 1)))!.entry
      : this.#errors.get(sharedError);
    if (entry === undefined) {
      this.#unplaced.add(found);
      return false;
    }
    const headline = texts.map(({ text, mention }) => mention?.remainder ?? text).find(Boolean);
    const result = resultOf ? resultOf.text : headline;
    if (!isExplained) entry.alike.push(subject.id);
    else if (result) entry.results.push(result);
    this.#record(describes, found, entry);
    return true;
  }

  /** Returns the finding without its mentions of what is described above, or by the causes that it adds to `entry`. */
  #place(found: Found, entry: SummaryEntry): Found {
    const { describes = [], resultOf, sharedError, lane, lanes } = found;
    const lanesOf = (isShared: boolean): string[] => (!isOfLanes(found) ? [] : isShared ? lanes : [lane!]);
    this.#unplaced.delete(found);
    if (sharedError !== undefined) this.#errors.set(sharedError, entry);
    if (resultOf) this.#addCauses([resultOf.fault], lanesOf(true), entry);
    const texts = found.texts.flatMap((one, at) => {
      const { faults = [], remainder } = one.mention ?? {};
      if (remainder !== undefined && this.#addCauses(faults, lanesOf(one.isShared), entry))
        return remainder === '' ? [] : { ...one, text: remainder };
      this.#record(faults, found, entry);
      const statement = one.mention && found.statements?.[at];
      if (statement === undefined) return one;
      if (at > 0 && this.#stated.some((other) => isSameFact(statement, other))) return [];
      this.#stated.push(statement);
      return one;
    });
    this.#record(describes, found, entry);
    return { ...found, texts };
  }

  /** Adds nothing, and returns false, if one of the faults would still lack a description in one of the lanes. */
  #addCauses(faults: readonly FaultId[], lanes: readonly string[], entry: SummaryEntry): boolean {
    const missing = faults.filter((fault) => !this.describes(fault, lanes));
    const accounts = missing.map((fault) =>
      this.#accountsOf(fault).filter((one) => sharesLane(one, lanesFor(fault, lanes))),
    );
    const isCovered = (fault: FaultId, at: number): boolean =>
      coverLanes([...this.#placesOf(fault), ...accounts[at]!], lanesFor(fault, lanes));
    if (!missing.every(isCovered)) return false;
    for (const cause of accounts.flat())
      if (this.#unplaced.has(cause) && !this.#fold(cause)) entry.causes.push(this.#place(cause, entry));
    return true;
  }
}

/**
 * Some causes, such as an absence, have no finding of their own. Returns an equally severe finding that mentions the
 * cause, so that it can come first. It must mention no fault that has a finding, or it would hide that finding's step.
 */
function findStatingCause({ resultOf, verdict }: Found, all: readonly Found[]): Found[] {
  if (resultOf === undefined) return [];
  const hasFinding = (fault: FaultId): boolean => all.some(({ describes }) => describes?.includes(fault));
  const statesCause = ({ texts }: Found): boolean => {
    const faults = texts.flatMap(({ mention }) => mention?.faults ?? []);
    return faults.includes(resultOf.fault) && !faults.some(hasFinding);
  };
  return all.filter((one) => one.verdict === verdict && statesCause(one)).slice(0, 1);
}

/** A fleet's process reports on its host in the default lane, so the cause of such a finding may be in any lane. */
function isOfLanes({ subject }: Found): boolean {
  return subject.kind === 'lane' || subject.kind === 'group';
}

/** The lanes in which the fault needs a description. Empty if one in any lane will do. */
function lanesFor(fault: FaultId, lanes: readonly string[]): readonly string[] {
  return isSharedByLanes(fault) ? [] : lanes;
}

/** A process reports a refused start only once, for all its lanes. */
function isOfAllLanes({ code }: Scope): boolean {
  return code === 'START_BLOCKED';
}

function coverLanes(scopes: readonly Scope[], lanes: readonly string[]): boolean {
  const covered = new Set(scopes.flatMap((one) => one.lanes));
  return scopes.some(isOfAllLanes) || (scopes.length > 0 && lanes.every((lane) => covered.has(lane)));
}

function sharesLane(scope: Scope, lanes: readonly string[]): boolean {
  const own = new Set(scope.lanes);
  return lanes.length === 0 || isOfAllLanes(scope) || lanes.some((lane) => own.has(lane));
}
