// What `seq cordon` asks and answers.
import { namesText } from '../../../core/text/names-text.js';
import { seq, type GivenStep } from '../../../core/errors/steps.js';
import type { CordonResult } from '../../../core/change/cordon/cordon.js';
import type { ResultOf } from '../result.js';

export function cordonEffect(plan: CordonResult): string[] {
  return [
    ...(plan.lanes.length > 0 ? [`${plan.id} hands over ${handoverText(plan)}.`] : []),
    `Until the cordon is undone, ${plan.id} leads only when no other sequencer can.`,
    ...plan.warnings,
  ];
}

export function cordonResult(result: CordonResult, command: GivenStep): ResultOf<'cordon'> {
  const { warnings, ...data } = result;
  const { id, cordoned, changed, dryRun } = result;
  const verb = cordoned ? 'cordon' : 'uncordon';
  // A repeated cordon can still replace the reason, and so take over the cordon of a rollout.
  const subject = changed ? id : `${id} (it was ${cordoned ? 'cordoned already' : 'not cordoned'})`;
  const facts: [string, string][] = [[dryRun ? `would ${verb}` : `${verb}ed`, subject]];
  if (cordoned) facts.push([dryRun ? 'would hand over' : 'handed over', handoverText(result)]);
  const after = cordoned ? ({ ...seq('cordon', id, { undo: true }), isOwnUndo: true } as const) : seq('status');
  return { data, warnings, facts, next: [dryRun ? command : after] };
}

function handoverText({ id, lanes, successors }: CordonResult): string {
  if (lanes.length === 0) return `nothing, because ${id} leads no lane`;
  const leaders = [...new Set(lanes.flatMap(({ to }) => to ?? []))].sort();
  const names = namesText(lanes.map(({ lane }) => lane || 'the default lane'));
  return `${names} to ${leaders.join(', ') || successors.join(' or ')}`;
}
