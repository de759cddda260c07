// `seq lane add|rm` → lines before the question, and Result. Pure. The names in `data` are a contract
// (schemas/lane.add.json, schemas/lane.rm.json).
import { withFlags } from '../../../core/errors/given-step.js';
import { seq, type GivenStep } from '../../../core/errors/steps.js';
import { type Added, type AddLanesDone } from '../../../core/change/lanes/add-lanes.js';
import { countText, namesText } from '../../../core/text/names-text.js';
import type { RemoveLanesDone, RemovePlan } from '../../../core/change/lanes/remove-lanes.js';
import { allKeys } from '../all-keys.js';
import type { ResultOf } from '../result.js';

const HOW: Record<Added, string> = {
  made: 'made and listed',
  found: 'already existed, and is now in the lane registry',
  listed: 'was listed before',
};

const NOT_THE_DEFAULT_LANE = 'a lane named default is not the default lane, which has no name and needs no --lane';

export function addedResult({ lanes, warnings }: AddLanesDone, dryRun: boolean, around: Around): ResultOf<'lane.add'> {
  const count = (how: Added): number => lanes.filter((lane) => lane.how === how).length;
  const would = dryRun ? 'would be ' : '';
  return {
    data: { lanes: allKeys(lanes), dryRun },
    warnings: [...warnings, ...(lanes.some(({ name }) => name === 'default') ? [NOT_THE_DEFAULT_LANE] : [])],
    facts: [
      ['made', `${would}${count('made')} of ${lanes.length} lanes`],
      ...(count('found') > 0 ? ([['found', `${would}${count('found')} (already created)`]] as [string, string][]) : []),
      ...(count('listed') > 0 ? ([['listed', `${count('listed')} already registered`]] as [string, string][]) : []),
    ],
    tables: [
      {
        columns: [{ key: 'lane' }, { key: 'how' }],
        rows: lanes.map(({ name, how }) => ({ lane: name, how: HOW[how] })),
      },
    ],
    items: allKeys(lanes),
    next: [dryRun ? around.command : seq(around.command.words.includes('--anew') ? 'status' : 'lane ls')],
  };
}

interface Around {
  /** As it was given, without --dry-run. */
  command: GivenStep;
}

const PURGE_EFFECTS = [
  "every store deletes the lanes' blocks, keys, history and snapshots",
  'the writer of each backup deletes the lanes from it; a point-in-time restore loses them, even to a time before ' +
    'the purge',
];

export function removeText({ lanes, purge }: RemovePlan): string {
  const subject = lanes.length === 1 ? 'lane' : `${lanes.length} lanes:`;
  return `${purge ? 'remove and purge' : 'remove'} ${subject} ${namesText(lanes.map(({ name }) => name))}`;
}

export function removeEffect({ lanes, purge }: RemovePlan): string[] {
  const blocks = lanes.reduce((sum, { height }) => sum + height, 0);
  const led = lanes.flatMap(({ name, leader }) => (leader === null ? [] : [`${name} by ${leader}`]));
  return [
    `  ${blocks} blocks are deleted from the nodes${purge ? '' : "; sequencers' stores keep their copies"}`,
    ...(purge ? PURGE_EFFECTS.map((effect) => `  ${effect}`) : []),
    '  the lane names cannot be reused',
    ...(led.length === 0
      ? []
      : [
          `  lanes that still have a leader: ${namesText(led)}; you must stop any sequencer that was ` +
            'started with --lane for one of these lanes',
        ]),
  ];
}

function purgeFacts(pendingStores: readonly string[]): [string, string][] {
  const pending = `not deleted yet by ${pendingStores.join(', ')}; repeat this command to check again`;
  return [
    ['stores', pendingStores.length === 0 ? 'deleted by every known store (retired ones keep their copies)' : pending],
    ['backups', 'the writer of each backup deletes the lanes from it'],
  ];
}

export function removedResult(
  { plan, removed, pendingStores, warnings }: RemoveLanesDone,
  around: Around,
): ResultOf<'lane.rm'> {
  const { lanes, digest, purge } = plan;
  return {
    data: {
      lanes: lanes.map(({ name, state, height, leader }) => ({ name, state, height, leader })),
      digest,
      removed: removed?.length ?? 0,
      dryRun: removed === null,
      purge: purge || undefined,
      pendingStores,
    },
    warnings: purge && removed === null ? [...PURGE_EFFECTS, ...warnings] : warnings,
    facts: [
      removed === null
        ? [purge ? 'would purge' : 'would remove', `${countText(lanes.length, 'lane')} (digest ${digest.slice(0, 8)})`]
        : [purge ? 'purged' : 'removed', countText(removed.length, 'lane')],
      ...(pendingStores ? purgeFacts(pendingStores) : []),
    ],
    tables: [
      {
        columns: [{ key: 'lane' }, { key: 'state' }, { key: 'height', align: 'right' }, { key: 'leader' }],
        rows: lanes.map(({ name, state, height, leader }) => ({
          lane: name,
          state: removed === null ? state : 'removed',
          // The nodes no longer know how many blocks the stores have of a removed lane.
          height: purge && state === 'removed' ? 'unknown' : height,
          leader: leader ?? '-',
        })),
      },
    ],
    next: [removed === null ? withFlags(around.command, { confirm: digest.slice(0, 8) }) : seq('lane ls')],
  };
}
