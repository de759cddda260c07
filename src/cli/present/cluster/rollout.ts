// What `seq rollout` asks and answers.
import { commandLine } from '../../../core/errors/step-lines.js';
import type { NextStep } from '../../../core/errors/steps.js';
import type { RolloutKind } from '../../../core/format/node-records/rollout-record.js';
import { commandFor, hasPlaceholder } from '../../../core/rollout/command-line.js';
import { laneNames, type Plan, type Target } from '../../../core/rollout/plan.js';
import type { RolloutProgress } from '../../../core/rollout/rollout.js';
import { printable } from '../../../core/text/printable.js';
import { withoutPasswords } from '../../../core/text/url-password.js';
import type { ResultOf } from '../result.js';

/** Shown before the question. */
export function planLines(plan: Plan, words: readonly string[]): string[] {
  const steps = plan.targets.map((one, at) => `  ${at + 1}. ${one.id} (${one.role}): ${commandText(words, one)}`);
  const warnings = planWarnings(plan, words).map((text) => `warning: ${text}`);
  return [`The ${plan.kind} restart one at a time:`, ...steps, ...warnings].map((line) => printable(line));
}

function planWarnings(plan: Plan, words: readonly string[]): string[] {
  const isSameCommand = plan.targets.length > 1 && !hasPlaceholder(words);
  return [
    ...outageTexts(plan),
    ...plan.warnings,
    ...(plan.deadLanes.length > 0 ? [`no sequencer can lead ${laneNames(plan.deadLanes)} now`] : []),
    ...(isSameCommand ? ['the command has neither {id} nor {host}, so it is the same for every target'] : []),
  ];
}

export function outageTexts({ kind, targets }: Plan): string[] {
  const causes = targets.filter(({ outageLanes }) => outageLanes.length > 0);
  if (causes.length === 0) return [];
  if (kind === 'sequencers')
    return causes.map(
      ({ id, outageLanes }) => `${id} has no standby, so its restart means an outage of ${laneNames(outageLanes)}`,
    );
  const lanes = laneNames([...new Set(causes.flatMap(({ outageLanes }) => outageLanes))]);
  return [`there is no spare node, so a restart means an outage of ${lanes} until the cluster is recovered`];
}

export function planResult(plan: Plan, words: readonly string[], next: NextStep): ResultOf<'rollout'> {
  const { kind, targets } = plan;
  const columns = [{ key: 'step' }, { key: 'id' }, { key: 'role' }, { key: 'command', prose: true }];
  const rows = targets.map((one, at) => ({
    step: at + 1,
    id: one.id,
    role: one.role,
    command: commandText(words, one),
  }));
  return {
    data: { of: kind, dryRun: true, targets, done: [], left: targets.map(({ id }) => id) },
    tables: [{ columns, rows }],
    warnings: planWarnings(plan, words),
    next: [next],
  };
}

export function rolloutResult({ kind, targets }: Plan, { done, left, warnings }: RolloutProgress): ResultOf<'rollout'> {
  return {
    warnings,
    data: { of: kind, dryRun: false, targets, done, left },
    facts: [
      ['done', done.join(', ') || 'none'],
      ['left', left.join(', ') || 'none'],
    ],
  };
}

export function abandonResult(
  kind: RolloutKind,
  { left, uncordoned, dryRun }: { left: readonly string[]; uncordoned: readonly string[]; dryRun: boolean },
): ResultOf<'rollout'> {
  return {
    data: { of: kind, dryRun, targets: [], done: [], left: [...left] },
    facts: [
      ['left', left.join(', ') || 'none'],
      [dryRun ? 'would uncordon' : 'uncordoned', uncordoned.join(', ') || 'none'],
    ],
  };
}

function commandText(words: readonly string[], target: Target): string {
  return withoutPasswords(commandLine(commandFor(words, target)).text);
}
