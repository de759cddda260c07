// The one kind of finding, and the verdict that findings add up to. Everything that judges answers in these forms: a
// lane, a set of lanes, a stream, a check, the fuel dialect. Pure.
import type { NextStep } from './steps.js';

export type Verdict = 'OK' | 'WARN' | 'CRIT' | 'UNKNOWN';

/** Of two verdicts the higher one is reported. */
export const VERDICT_RANK: Record<Verdict, number> = { OK: 0, WARN: 1, UNKNOWN: 2, CRIT: 3 };

/** One thing that is wrong. */
export interface Finding<Code extends string = string> {
  verdict: Exclude<Verdict, 'OK'>;
  code: Code;
  reason: string;
  /** The nodes that it is about. [] for the whole cluster. */
  nodes: string[];
  /** Exact commands, best first. */
  next: readonly NextStep[];
}

/** What a finding is about. The id of a backup is that of the sequencer that writes it. */
export interface Subject {
  kind: 'node' | 'sequencer' | 'lane' | 'backup' | 'caller' | 'group' | 'store';
  id: string;
}

/** `callers`: they wait or fail now. `margin`: they are served, but the next fault would do more harm. */
export type Impact = 'callers' | 'margin';

/** The answer to a question: its worst finding, or OK. */
export interface Assessment<Code extends string = string> {
  verdict: Verdict;
  reason: string;
  reasonCode: Code | 'OK';
  next: readonly NextStep[];
}

export function ok(reason: string): Assessment<never> {
  return { verdict: 'OK', reason, reasonCode: 'OK', next: [] };
}

export function assessmentOf<Code extends string>({ verdict, reason, code, next }: Finding<Code>): Assessment<Code> {
  return { verdict, reason, reasonCode: code, next };
}

/** The finding behind a judgement, or none for OK. */
export function findingsOf(judged: Assessment | null): Finding[] {
  if (judged === null || judged.verdict === 'OK') return [];
  return [{ verdict: judged.verdict, code: judged.reasonCode, reason: judged.reason, nodes: [], next: judged.next }];
}

export function isWorse(one: { verdict: Verdict }, other: { verdict: Verdict }): boolean {
  return VERDICT_RANK[one.verdict] > VERDICT_RANK[other.verdict];
}

/** Sorts the findings worst first; equally bad ones keep their order. `allIsWell` is the reason when there is none. */
export function assessFindings<Code extends string>(
  found: readonly Finding<Code>[],
  allIsWell: string,
): Assessment<Code> & { findings: Finding<Code>[] } {
  const findings = [...found].sort((a, b) => VERDICT_RANK[b.verdict] - VERDICT_RANK[a.verdict]);
  const { verdict, reason, reasonCode, next } = findings[0] === undefined ? ok(allIsWell) : assessmentOf(findings[0]);
  return { verdict, reason, reasonCode, next, findings };
}
