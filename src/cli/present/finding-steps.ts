// Chooses the steps that are printed below each finding that follows the verdict. Pure.
import { stepLines, type Aim, type StepLine } from '../../core/base/step-lines.js';
import { isSeq } from '../../core/base/steps.js';
import { bestStep } from './best-step.js';
import type { AnyResult, ListedFinding } from './result.js';

/** No line appears twice. With `all`, a finding gets every step instead of its best one. */
export function stepsOfFindings(
  { findings = [], next = [], isSummary }: AnyResult,
  { aim, all }: { aim: Aim | undefined; all: boolean },
): { finding: ListedFinding; lines: StepLine[] }[] {
  const printed = new Set((isSummary ? bestStep(next, aim).lines : stepLines(next, aim)).map(({ text }) => text));
  return findings.map((finding) => {
    const own = finding.next.filter((step) => !(isSeq(step) && step.fallback));
    const steps = own.length > 0 ? own : finding.next;
    const lines = (all || finding.isWork ? stepLines(steps, aim) : bestStep(steps, aim).lines).filter(
      ({ text }) => !printed.has(text),
    );
    for (const { text } of lines) printed.add(text);
    // A notice may describe what an operator intends, so a script that runs every `next` must not undo it.
    const isOptional = finding.verdict === 'NOTICE';
    return { finding, lines: isOptional ? lines.map(({ text }) => ({ label: 'advice', text })) : lines };
  });
}
