// Refuses the restore of a backup that is damaged or lacks keys, and says what can still be restored. No store may be
// left to mend the backup from. Nothing is left out of a store unless the operator has asked for that.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { SeqError } from '../../errors/errors.js';
import { namesText } from '../../text/names-text.js';
import { advice, blank, seq, type NextStep, type StepFlags } from '../../errors/steps.js';
import type { Catalog } from '../catalog/catalog.js';
import { backupDamaged, keysMissing, laneName, type Damage } from '../errors.js';
import { firstOf, headOf } from '../catalog/holdings.js';
import { stepsWithoutNote } from '../catalog/lost-notes.js';
import { lacksKeys, type PlannedLane, type RestoreWish } from './restore-plan.js';
import { timeOfLatest } from '../read/search.js';

/** More damaged lanes than these are not left out by a printed command. */
const MOST_LEFT_OUT = 50;

export interface AskedRestore extends Omit<RestoreWish, 'isWanted'> {
  dir: string;
  /** Every lane without these two. */
  lane?: string | undefined;
  lanes?: string | undefined;
  acceptsMissingKeys?: boolean;
}

/** `planned`: the lanes in which a listing shows no damage. */
export function restoreRefused(
  catalog: Catalog,
  asked: AskedRestore,
  { planned, damages }: { planned: readonly PlannedLane[]; damages: Damage[] },
): SeqError {
  const { name } = catalog.target;
  const again = (changes: StepFlags): NextStep => seq('backup restore', name, flagsOf(asked), changes);
  const shared = damages.find(({ of }) => of === 'round');
  if (shared) {
    // Without the rounds, a lane needs blocks in files of its own, and a note that says whose they are.
    const hasLaneLeft = catalog.chains.some(({ note, filed }) => note !== undefined && filed.blocks.length > 0);
    if (catalog.log === undefined && !hasLaneLeft)
      return backupDamaged(name, damages, [
        advice('copy the backup again, because these files alone cannot be restored'),
      ]);
    const text =
      `if you have no intact copy, move ${shared.file} out of the target; ` + `a restore then lacks the newest blocks`;
    return backupDamaged(name, damages, [advice(text)]);
  }
  const next: NextStep[] = [];
  const damaged = new Set(damages.map(({ lane }) => lane));
  const sound = planned.filter(({ chain }) => !damaged.has(chain.lane));
  const ofBlocks = damages.filter(({ snapshot }) => snapshot === undefined);
  const heads = new Map(catalog.chains.map((chain) => [chain.lane, asked.toHeight ?? headOf(chain)]));
  const atHead = ofBlocks.filter(({ lane, range }) => range === null || range.to >= (heads.get(lane) ?? 0));
  const headless = new Set(atHead.map(({ lane }) => lane));
  const belowHead = ofBlocks.filter(({ lane }) => !headless.has(lane));
  const above = headless.size > MOST_LEFT_OUT ? undefined : heightAbove(asked, belowHead, heads.size);
  // The default lane alone is of little use where the others can be had from above their damage.
  if (sound.some(({ chain }) => chain.lane !== DEFAULT_LANE || (above === undefined && ofBlocks.length > 0)))
    next.push(onlySound(name, asked, { sound, leftOut: damaged }));
  if (above !== undefined)
    next.push(aboveDamage(headless), again({ ...without(asked, headless), 'from-height': above }));
  if (ofBlocks.length === 0)
    next.push(
      advice(
        'the command below uses an older snapshot; if there is none, the child process must get its ' +
          'state elsewhere',
      ),
      again({ 'accept-missing-snapshots': true }),
    );
  else if (
    above === undefined &&
    planned.some(({ chain, isWholeForChild }) => isWholeForChild && damaged.has(chain.lane))
  )
    next.push(
      advice(
        'the command below omits blocks that the child process needs to rebuild its state (it has no ' +
          'snapshot), so the application state must come from elsewhere',
      ),
      again({ 'accept-missing-snapshots': true }),
    );
  const firsts = new Map(catalog.chains.map((chain) => [chain.lane, firstOf(chain)]));
  if (damages.some(({ lane, range }) => range !== null && range.from > (firsts.get(lane) ?? 1)))
    next.push(advice('--to-time, or --to-height with --lane, restores the blocks before the damage'));
  // A lane's abandoned chain may lack its notes, too, and keeps nothing from being restored.
  const withoutNote = new Set(ofBlocks.filter(({ range, of }) => !range && !of).map(({ lane }) => lane));
  const unknown = catalog.chains.find(({ lane, note }) => note === undefined && withoutNote.has(lane));
  if (unknown === undefined) return backupDamaged(name, damages, next);
  // `verify` would say no more of such a lane, and would name `restore` again.
  return backupDamaged(name, damages, [...next, ...stepsWithoutNote(unknown)], { offersVerify: false });
}

/** `planned`: all lanes that were asked for. The steps keep them, or say which they leave out. */
export async function keysRefused(
  catalog: Catalog,
  asked: AskedRestore,
  planned: readonly PlannedLane[],
): Promise<SeqError> {
  const { name } = catalog.target;
  const short = planned.filter(lacksKeys);
  const sound = planned.filter((one) => !lacksKeys(one));
  const later = await laterEnd(catalog, asked, short);
  const next: NextStep[] = [
    later ? seq('backup restore', name, flagsOf(asked), later) : seq('backup create', name, { store: blank('DIR') }),
  ];
  if (later === undefined && sound.some(({ chain }) => chain.lane !== DEFAULT_LANE))
    next.push(
      advice('if no store has the damaged blocks, you can still restore the other lanes'),
      onlySound(name, asked, { sound, leftOut: new Set(short.map(({ chain }) => chain.lane)) }),
    );
  return keysMissing(
    name,
    short.map((one) => ({ ...one, lane: one.chain.lane })),
    next,
  );
}

/** The flag for the earliest end at which all these lanes are known to have their keys. */
async function laterEnd(
  catalog: Catalog,
  { toTimeMs }: AskedRestore,
  short: readonly PlannedLane[],
): Promise<StepFlags | undefined> {
  if (short.some(({ chain, keysWholeAt }) => keysWholeAt > headOf(chain))) return undefined;
  // A height was given, so it is a single lane.
  if (toTimeMs === undefined) return { 'to-height': short[0]!.keysWholeAt };
  const places = short.map(({ chain, keysWholeAt }) => ({ chain, height: keysWholeAt }));
  const time = await timeOfLatest(catalog, places);
  return time === undefined ? undefined : { 'to-time': time };
}

/** `headless`: the lanes that have no sound block above their damage. */
function aboveDamage(headless: ReadonlySet<string>): NextStep {
  const rest = 'restores only the blocks above the damage';
  if (headless.size === 0) return advice(`the command below ${rest}`);
  const lanes = namesText([...headless].map(laneName));
  return advice(`the command below restores no blocks of ${lanes}; in the other lanes it ${rest}`);
}

function onlySound(
  target: string,
  asked: AskedRestore,
  { sound, leftOut }: { sound: readonly PlannedLane[]; leftOut: ReadonlySet<string> },
): NextStep {
  if (leftOut.size <= MOST_LEFT_OUT) return seq('backup restore', target, flagsOf(asked), without(asked, leftOut));
  return advice(`--lanes restores the intact lanes, such as ${sound.at(-1)!.chain.lane || 'default'}`);
}

function without({ lanes = '*' }: AskedRestore, leftOut: ReadonlySet<string>): StepFlags {
  return leftOut.size === 0 ? {} : { lanes: [lanes, ...[...leftOut].map((lane) => `!${lane || 'default'}`)].join() };
}

function flagsOf(asked: AskedRestore): StepFlags {
  const { dir, lanes, fromHeight, toHeight, toTimeMs } = asked;
  return {
    store: dir,
    lanes,
    'from-height': fromHeight === Infinity ? 'head' : fromHeight,
    'to-height': toHeight,
    'to-time': toTimeMs === undefined ? undefined : new Date(toTimeMs).toISOString(),
    'accept-missing-keys': asked.acceptsMissingKeys,
    'accept-missing-snapshots': asked.acceptsMissingSnapshots,
  };
}

/** The `--from-height` that leaves out these damaged blocks. Each lane has its own heights. */
function heightAbove(asked: AskedRestore, damages: Damage[], lanes: number): number | 'head' | undefined {
  const height = damages.reduce((highest, { range }) => Math.max(highest, range!.to + 1), 0);
  if ((asked.fromHeight ?? 1) >= height) return undefined;
  return lanes === 1 ? height : 'head';
}
