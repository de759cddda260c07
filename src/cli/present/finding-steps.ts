// Chooses the steps that are printed below each finding that follows the verdict. Pure.
import { stepLines, type Aim, type StepLine } from '../../core/errors/step-lines.js';
import { bestSteps, withoutFallback } from './best-step.js';
import type { AnyResult, ListedFinding } from './result.js';

/** No line appears twice. With `all`, a finding gets every step instead of its best one. */
export function stepsOfFindings(
  result: AnyResult,
  { aim, all }: { aim: Aim | undefined; all: boolean },
): { finding: ListedFinding; lines: StepLine[] }[] {
  const { findings = [], next = [], isSummary } = result;
  const printed = new Set((isSummary ? bestSteps(result, aim).lines : stepLines(next, aim)).map(({ text }) => text));
  return findings.map((finding) => {
    const own = withoutFallback(finding.next);
    const steps = own.length > 0 ? own : finding.next;
    const lines = (
      all || finding.isWork ? stepLines(steps, aim) : bestSteps({ ...finding, next: steps }, aim).lines
    ).filter(({ text }) => !printed.has(text));
    for (const { text } of lines) printed.add(text);
    // A notice may describe what an operator intends, so a script that runs every `next` must not undo it.
    const isOptional = finding.verdict === 'NOTICE';
    return { finding, lines: isOptional ? lines.map(({ text }) => ({ label: 'advice', text })) : lines };
  });
}
