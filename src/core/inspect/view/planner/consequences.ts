// Arranges the findings for a terminal, so that each fault is described once. Programs get every finding. Pure.
import type { ClusterFinding, ClusterNotice } from './cluster-report.js';
import type { FaultId } from '../text/fault-id.js';
import { factKey } from '../text/statements.js';

type Found = ClusterNotice & Partial<ClusterFinding>;

/** One paragraph. Its findings lack the mentions of faults that are described elsewhere. */
export interface SummaryEntry {
  found: Found;
  /** Less urgent findings, which take the place of its mentions. */
  causes: Found[];
  /** The findings of other subjects that report the same error. */
  alike: Found[];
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
    return coverLanes(this.#placesOf(fault), lanes);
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
    const { resultOf, texts } = found;
    const causes = [...(resultOf ? [resultOf.fault] : []), ...texts.flatMap(({ mention }) => mention?.faults ?? [])];
    const lanes = lanesOfCauses(found);
    this.#unplaced.delete(found);
    for (const cause of causes.flatMap((fault) => this.#accountsOf(fault)))
      if (this.#unplaced.has(cause)) this.#fold(cause);
    const isExplained = causes.length > 0 && causes.every((fault) => this.describes(fault, lanes));
    const place = isExplained
      ? this.#placesOf(causes[0]!).find((one) => coverLanes([one], lanes.slice(0, 1)))
      : errorOf(found).flatMap((fault) => this.#placesOf(fault))[0];
    const entry = place?.entry;
    if (entry === undefined) {
      this.#unplaced.add(found);
      return false;
    }
    const headline = texts.map(({ text, mention }) => mention?.remainder ?? text).find(Boolean);
    const result = resultOf ? resultOf.text : headline;
    if (!isExplained) entry.alike.push(found);
    else if (result) entry.results.push(result);
    this.#record(found.describes ?? [], found, entry);
    return true;
  }

  /** Returns the finding without its mentions of what is described above, or by the causes that it adds to `entry`. */
  #place(found: Found, entry: SummaryEntry): Found {
    const { describes = [], resultOf, statements } = found;
    this.#unplaced.delete(found);
    this.#record(errorOf(found), found, entry);
    if (resultOf) this.#addCauses([resultOf.fault], lanesOfCauses(found), entry);
    // The statements of a root cause come first, and they stay or go together.
    let isCauseDescribed: boolean | undefined;
    const texts = found.texts.flatMap((one, at) => {
      if (one.mention === undefined) return one;
      const { faults, remainder } = one.mention;
      // Other lanes may have the same statement. A headline stays, because it has the names of its lanes.
      const text: FaultId = `text ${factKey(statements![at]!)}`;
      const addCauses = (): boolean => this.#addCauses(faults, lanesOfCauses(found, one.isShared), entry);
      const isDescribed = at < (found.cause?.statements.length ?? 0) ? (isCauseDescribed ??= addCauses()) : addCauses();
      if (isDescribed) return remainder === '' ? [] : { ...one, text: remainder };
      const isRepeat = at > 0 && this.describes(text);
      this.#record([...faults, text], found, entry);
      return isRepeat ? [] : one;
    });
    this.#record(describes, found, entry);
    return { ...found, texts };
  }

  /** Adds nothing, and returns false, if one of the faults would still lack a description in one of the lanes. */
  #addCauses(faults: readonly FaultId[], lanes: readonly string[], entry: SummaryEntry): boolean {
    const missing = faults.filter((fault) => !this.describes(fault, lanes));
    const accounts = missing.map((fault) => this.#accountsOf(fault).filter((one) => sharesLane(one, lanes)));
    const isCovered = (fault: FaultId, at: number): boolean =>
      coverLanes([...this.#placesOf(fault), ...accounts[at]!], lanes);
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

function errorOf({ sharedError }: Found): FaultId[] {
  return sharedError === undefined ? [] : [`text ${sharedError}`];
}

/**
 * The lanes in which its causes need a description. Empty if any lane will do: a node serves all lanes, and a fleet's
 * process reports on its host in the default lane. `isShared`: the statement holds in all lanes of the finding.
 */
function lanesOfCauses({ subject, resultOf, lane, lanes }: Found, isShared = true): readonly string[] {
  if (resultOf?.lane !== undefined) return resultOf.lane === null ? [] : [resultOf.lane];
  if (subject.kind !== 'lane' && subject.kind !== 'group') return [];
  return isShared ? lanes : [lane!];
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
