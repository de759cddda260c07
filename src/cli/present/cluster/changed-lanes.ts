// The plans of a change for the lanes of `--lanes`, and its outcome. Pure.
import { EXIT, type ExitCode } from '../../../core/errors/errors.js';
import { asDryRun, withFlags } from '../../../core/errors/given-step.js';
import type { GivenStep, NextStep } from '../../../core/errors/steps.js';
import { countsText } from '../../../core/inspect/survey/whole.js';
import { countText, namesText } from '../../../core/text/names-text.js';
import type { Fact, ResultOf } from '../result.js';
import type { LaneAnswer } from './each-lane.js';

type LanesResult = ResultOf<'lanes'>;

export interface ChangeEnding {
  /** The exit code if some lanes were changed and others failed. Most error codes promise that nothing was changed. */
  partialExit: ExitCode;
  /** The steps after a change that succeeded in every lane. */
  afterwards: readonly NextStep[];
}

/** What the operator reads before confirming. Lanes with the same steps share a line, with the reasons of one. */
export function plannedLanesLines(lanes: readonly LaneAnswer[], digest: string): string[] {
  const textOf = ({ plan, isRoutine }: LaneAnswer): string =>
    plan?.text ?? (isRoutine ? 'nothing to do' : 'cannot be changed now');
  const lines = [...Map.groupBy(lanes, textOf)].flatMap(([text, alike]) => {
    const { name, plan, isRoutine, reason } = alike[0]!;
    const reasons = plan?.reasons ?? (plan || isRoutine ? [] : [reason]);
    return [
      `  ${namesText(alike.map(({ name }) => name))}: ${text}`,
      ...reasons.map((why) => `    ${alike.length > 1 ? `in ${name}, ` : ''}${why}`),
    ];
  });
  return [...lines, ...legendOf(lanes), `plan digest: ${digestText(digest)}`];
}

function legendOf(lanes: readonly LaneAnswer[]): string[] {
  return [...new Set(lanes.flatMap(({ plan }) => plan?.legend ?? []))];
}

/** `command` carries the plans out. The steps of each lane, with its own digest, stay in its entry. */
export function plannedLanesResult(
  result: LanesResult,
  lanes: readonly LaneAnswer[],
  digest: string,
  command: GivenStep,
): LanesResult {
  const planned = lanes.filter(({ plan }) => plan !== undefined);
  if (planned.length === 0) return result;
  const steps = [...Map.groupBy(planned, ({ plan }) => plan!.text)].map(([text, alike]) => ({
    lanes: namesText(alike.map(({ name }) => name)),
    steps: text,
  }));
  const { next = [] } = result;
  const others = next.filter(({ kind }) => kind !== 'given');
  // Scripts expect the command for the one damaged lane.
  const isCovered = planned.length === 1 && others.length < next.length;
  return {
    ...result,
    data: { ...result.data, digest },
    facts: [['digest', digest, ['plan digest', digestText(digest)]]],
    tables: [
      ...(result.tables ?? []),
      {
        audience: 'people',
        columns: [{ key: 'lanes', prose: true }, { key: 'steps' }],
        rows: steps,
        legend: legendOf(planned),
      },
    ],
    next: isCovered ? next : [withFlags(command, { confirm: digest.slice(0, 8) }), ...others],
  };
}

/** `digest`: of the plans that were confirmed, if there were any. `command`: the change, without its confirmation. */
export function changedLanesResult(
  result: LanesResult,
  digest: string | undefined,
  { partialExit, afterwards }: ChangeEnding,
  command: GivenStep,
): LanesResult {
  const { lanes, counts } = result.data;
  const changed = lanes.filter((lane) => lane.changed === 'some').length;
  const failed = lanes.filter(({ exit }) => exit !== EXIT.ok);
  const facts: Fact[] = [
    ['changed', changed, ['changed', countText(changed, 'lane')]],
    ['failed', failed.length, failed.length === 0 ? null : ['failed', countText(failed.length, 'lane')]],
  ];
  const shown = { ...result, data: { ...result.data, digest }, facts };
  // The lane with the worst verdict may have needed no change, for example if it only lacks a leader.
  const [first] = failed;
  if (first !== undefined) {
    shown.verdict = { ...result.verdict!, reason: `${countsText(counts)}; ${first.name}: ${first.reason}` };
    shown.next = failed.length === 1 ? first.next : [asDryRun(command), ...first.next];
  }
  if (changed === 0) return shown;
  if (result.exit !== EXIT.ok) return { ...shown, exit: partialExit };
  return { ...shown, next: [...(result.next ?? []), ...afterwards] };
}

function digestText(digest: string): string {
  return `${digest.slice(0, 16)} (a hash of the plans of all lanes, for --confirm)`;
}
