// Does one reading show a condition in every open lane (`seq wait --lanes`)? While the list of lanes is not
// certain, the condition is not met.
import { seq } from '../../base/steps.js';
import { meets, type Condition, type Round } from '../report/wait.js';
import type { LaneReader } from './reader.js';
import { judgeDrains, laneVerdict, worstFirst } from './whole.js';

export async function roundOfLanes(reader: LaneReader, condition: Condition): Promise<Round> {
  const { entries, doubt, silent } = await reader.list();
  const lanes = await reader.each(
    entries.filter(({ state }) => state === 'open'),
    ({ entry, view }) => ({ ...laneVerdict(entry.name, view), ...meets(view, condition) }),
  );
  if (doubt !== null) return { met: false, now: doubt.message, next: doubt.steps };
  if (lanes.length === 0) return { met: false, now: 'no open lane fits', next: [seq('lane ls')] };
  const unmet = lanes.filter(({ met }) => !met).sort(worstFirst);
  const count = `met in ${lanes.length - unmet.length} of ${lanes.length} lanes`;
  const [worst] = unmet;
  if (worst !== undefined) return { met: false, now: `${count}; ${worst.name}: ${worst.now}`, next: worst.next };
  const drains = condition.is === 'healthy' ? judgeDrains(await reader.processes()) : null;
  if (drains !== null) return { met: false, now: drains.reason, next: drains.next };
  // The list of lanes lives in the memory of the nodes, too.
  const [lacks] = condition.is === 'restart-safe' ? silent : [];
  if (lacks === undefined) return { met: true, now: count, next: [] };
  return {
    met: false,
    now: `${lacks.node} does not show the list of lanes: ${lacks.why}`,
    next: [seq('status')],
  };
}
