// Chooses the lanes of a fleet that a scrape evaluates, and one example lane for each finding. Evaluating all of a
// large fleet at every scrape would take too much CPU time. Pure.
import type { Verdict } from '../../../core/errors/verdicts.js';
import type { LaneFindings } from '../../../core/inspect/view/planner/cluster-report.js';
import { impactOf } from '../../../core/inspect/view/service.js';

const LANES_IN_ROTATION = 32;
const LANES_PER_SYMPTOM = 4;
const MAX_SUSPECTS = 64;

/** A finding or a notice, with one of the lanes that have it. */
export interface ExportedFinding {
  code: string;
  /** Absent for a notice. */
  verdict?: Verdict;
  /** Absent for the lane of the process itself, which in a fleet is the default lane. */
  lane?: string;
  harmsCallers?: boolean;
}

export class LaneSample {
  #examples: string[] = [];
  #rotation = 0;

  /**
   * The previous examples come first, so that an alert keeps its labels while its cause lasts. `symptomOf` returns the
   * same text for lanes that look unhealthy in the same way, and '' for the others.
   */
  choose(lanes: readonly string[], symptomOf: (lane: string) => string): string[] {
    const bySymptom = new Map<string, string[]>();
    for (const lane of lanes) {
      const symptom = symptomOf(lane);
      const alike = bySymptom.get(symptom) ?? [];
      if (symptom !== '' && alike.length < LANES_PER_SYMPTOM) bySymptom.set(symptom, [...alike, lane]);
    }
    const suspects = [...bySymptom.values()].flat().slice(0, MAX_SUSPECTS);
    const from = this.#rotation < lanes.length ? this.#rotation : 0;
    this.#rotation = from + LANES_IN_ROTATION;
    const examples = this.#examples.filter((lane) => lanes.includes(lane));
    return [...new Set([...examples, ...suspects, ...lanes.slice(from, this.#rotation)])];
  }

  /** `evaluated` is in the order of `choose`. */
  keepExamples(evaluated: readonly LaneFindings[]): ExportedFinding[] {
    const examples = onePerCode(evaluated.flatMap(exportFindings));
    this.#examples = examples.flatMap(({ lane }) => lane ?? []);
    return examples;
  }
}

export function exportFindings({ lane, findings, notices = [] }: LaneFindings): ExportedFinding[] {
  const where = lane ? { lane } : {};
  return [
    ...findings.map((one) => ({ code: one.code, verdict: one.verdict, harmsCallers: impactOf(one) === 'callers' })),
    ...notices.map(({ code }) => ({ code })),
  ].map((one) => ({ ...one, ...where }));
}

/** Keeps the first finding of each code and verdict, or the first one that harms callers. */
export function onePerCode(findings: readonly ExportedFinding[]): ExportedFinding[] {
  const kept = new Map<string, ExportedFinding>();
  for (const one of findings) {
    const key = `${one.code} ${one.verdict}`;
    if (!kept.has(key) || (one.harmsCallers && !kept.get(key)!.harmsCallers)) kept.set(key, one);
  }
  return [...kept.values()];
}
