// What `seq replay` found: how much it compared, and the first block that differs or that the child fails at.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { ReplayOutcome } from '../../core/ports/replayed.js';
import { EXIT } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import { advice, seq, type NextStep } from '../../core/errors/steps.js';
import { assessOutcome, conclude, EXIT_OF_OUTCOME } from '../../core/verify/outcome.js';
import { NOT_DETERMINISTIC } from '../../core/format/heartbeat/child-report.js';
import { decodeBlockData } from '../../core/format/chain/items.js';
import { differences } from '../../core/format/chain/state-history.js';
import type { Applied } from '../../core/ports/state-history.js';
import type { Display, ResultOf } from './result.js';

const KEYS_IN_JSON = 1000;
const KEYS_SHOWN = 20;
export const count = (number: number, what: string): string => `${number} ${what}${number === 1 ? '' : 's'}`;

export function presentReplay(replayed: ReplayOutcome, fromSnapshot: boolean): ResultOf<'replay'> {
  const { lane, version, openedAt, applied, compared, snapshot } = replayed;
  const hasBlocks = openedAt !== undefined && applied > openedAt;
  const data = {
    lane,
    version: version ?? null,
    snapshotHeight: snapshot ?? null,
    heightFrom: hasBlocks ? openedAt + 1 : null,
    heightTo: hasBlocks ? applied : null,
    compared,
    blocks: blocksOf(replayed),
    firstDifferent: undefined,
    failedAt: undefined,
    lanesPassed: undefined,
    lanes: undefined,
  };
  const facts: Display['facts'] = [
    ['lane', lane === DEFAULT_LANE ? 'default' : lane],
    ['version', version ?? 'not named'],
    ['snapshot', snapshot === undefined ? 'none' : `at block ${snapshot}`],
    ['got through', hasBlocks ? `blocks ${openedAt + 1} to ${applied}` : 'no block'],
    ['compared', comparedText(compared)],
  ];
  const warnings =
    fromSnapshot && snapshot === undefined && openedAt !== undefined ? [NO_SNAPSHOT[replayed.whyNoSnapshot]] : [];
  if (replayed.end === 'through') {
    const why = compared.blocks === 0 ? whyNothing(hasBlocks, replayed) : NO_ITEM_AFTER_SNAPSHOT;
    const earlier = replayed.onlyLoaded ? [advice(`to start before that snapshot, add --to ${snapshot}`)] : [];
    const passed = `the build passed: ${agreementText(compared, replayed.retained)}`;
    return { data, facts, warnings, ...concludeReplay(comparedBlocks(replayed), passed, { why, next: earlier }) };
  }
  const items = itemsOf(replayed.block);
  const keys: NonNullable<Display['facts']> = replayed.block ? [['keys', keysText(items)]] : [];
  const shared = { warnings, exit: EXIT.no };
  if (replayed.end === 'different') {
    const { height, block } = replayed;
    const parts = differences(replayed.recorded, replayed.replayed);
    const recorded = fieldsOf(replayed.recorded);
    const now = fieldsOf({ ...replayed.replayed, version });
    const ofBlock = version === replayed.recorded.version ? [NEW_LOGIC, NOT_DETERMINISTIC] : [NEW_LOGIC];
    if (replayed.hasLaterSnapshot === true) ofBlock.splice(1, 0, IF_DEPLOYED);
    const hints = block ? ofBlock : hintsAfterLoad(height, replayed);
    const what = parts.map((part) => (part === 'digest' ? 'digest' : 'results')).join(' and ');
    return {
      ...shared,
      data: { ...data, firstDifferent: { height, differs: parts, recorded, replayed: now, ...items } },
      verdict: {
        verdict: 'CRIT',
        reasonCode: 'REPLAY_DIFFERS',
        reason:
          `the build differs from the recorded ${what} ` +
          `${block ? 'at' : 'after loading the snapshot at'} block ${height}`,
      },
      facts: [...facts, ['recorded', textOf(recorded)], ['replayed', textOf(now)], ...keys],
      next: [...hints.map((hint) => advice(hint)), seq('explain', 'REPLAY_DIFFERS')],
    };
  }
  const { height, why, block } = replayed;
  const whileOpen = replayed.isSaving ? 'save' : 'idle';
  const doing = block ? 'block' : openedAt !== undefined ? whileOpen : snapshot === undefined ? 'start' : 'snapshot';
  const where = {
    block: `at block ${height}`,
    idle: `after block ${height}`,
    save: `after block ${height}, when it was asked for a test snapshot`,
    start: 'at its start',
    snapshot: `while it loaded the snapshot at block ${height}`,
  }[doing];
  return {
    ...shared,
    data: { ...data, failedAt: { height, doing, why, ...items } },
    verdict: { verdict: 'CRIT', reasonCode: 'REPLAY_FAILED', reason: `the child process failed ${where}: ${why}` },
    facts: [...facts, ...keys],
    next: [seq('explain', 'REPLAY_FAILED')],
  };
}

/** The digest of a loaded snapshot alone says nothing about how the build applies items. */
export function comparedBlocks({ compared, onlyLoaded }: ReplayOutcome): number {
  return onlyLoaded ? 0 : compared.blocks;
}

/** For a replay without a difference or a failure. `ifNothing` says why no block was compared. */
export function concludeReplay(
  blocks: number,
  passed: string,
  ifNothing: { why: string; next: NextStep[] },
): Pick<Display, 'verdict' | 'next' | 'exit'> {
  const next = [...ifNothing.next, advice("for an application's first deployment, add --allow-uncompared")];
  const outcome = conclude([], { blocks }, { why: `nothing was compared: ${ifNothing.why}`, next });
  const { next: steps, ...verdict } = assessOutcome(outcome, () => passed);
  return { verdict, next: steps, exit: EXIT_OF_OUTCOME[outcome.result] };
}

/** The verdict stays UNKNOWN, because the flag changes only what a script does next. */
export function allowUncompared(result: ResultOf<'replay'>): ResultOf<'replay'> {
  return result.exit === EXIT_OF_OUTCOME.unchecked ? { ...result, exit: EXIT.ok, next: [] } : result;
}

function hintsAfterLoad(height: number, { loadedAsSaved }: ReplayOutcome): string[] {
  const older = `a sequencer would skip this snapshot; --to ${height} tries an older one`;
  if (loadedAsSaved) return [OTHER_HISTORY, older];
  return [
    LOSSY,
    'do not deploy this build if the build that wrote the snapshot passes the same replay',
    `if the build that wrote the snapshot fails too, ${older}`,
  ];
}

export function blocksOf({ retained, openedAt, applied }: ReplayOutcome): { retained: number; replayed: number } {
  return { retained, replayed: Math.max(0, applied - (openedAt ?? applied)) };
}

export function comparedText({ digests, results }: ReplayOutcome['compared']): string {
  return `${count(digests, 'digest')}, and the results of ${count(results, 'block')}`;
}

/** The block of a loaded snapshot counts as compared, also when it is just below the retained ones. */
export function agreementText({ blocks }: ReplayOutcome['compared'], retained: number): string {
  return `${Math.min(blocks, retained)} of ${count(retained, 'retained block')} compared, all equal`;
}

function whyNothing(hasBlocks: boolean, { snapshot, applied }: ReplayOutcome): string {
  if (applied === 0) return 'the store or backup holds no block of this lane yet';
  if (hasBlocks) return 'no block has a state digest or result from both the original run and this replay';
  return snapshot === undefined
    ? 'the child process was sent no block, because the state that it keeps on its own already ' +
        'includes every block'
    : 'no block follows the snapshot, so the state that the child process loaded is unchecked';
}

const NEW_LOGIC =
  'do not deploy this build; make it switch to new logic only after a special item in the chain, ' +
  'so that old blocks replay unchanged (docs/APPLICATIONS.md)';
const IF_DEPLOYED =
  'if this build is already deployed, it may have started from a snapshot that an older build ' +
  'wrote; check that case with --from-snapshot';
const LOSSY = 'this build loses or changes data when it loads the snapshot, or the snapshot was saved incorrectly';
const OTHER_HISTORY =
  'this build loads the snapshot, but the loaded state differs from the recorded state history; a ' +
  'later run with --trust-state may have replaced that history';
export const NO_ITEM_AFTER_SNAPSHOT =
  'no item with a recorded outcome follows the snapshot, so the replay did not check how this build applies items';
const NO_SNAPSHOT = {
  'no-feature':
    'the child process was offered no snapshot, because its hello message does not list the feature "snapshot"',
  'none-fits': 'the child process got no snapshot, because the store or backup has no usable one',
  declined: 'the child process started without a snapshot, because it declined every one that was offered',
};

/** `keys` has null for an item without one. */
function itemsOf(block: CommittedBlock | undefined): { items: number; keys: (string | null)[] } {
  const content = block && decodeBlockData(block.data);
  const all = content?.format === 'items' ? content.items : content?.format === 'exec' ? content.taken : [];
  return { items: all.length, keys: all.slice(0, KEYS_IN_JSON).map(({ key }) => key ?? null) };
}

function keysText({ items, keys }: ReturnType<typeof itemsOf>): string {
  if (items === 0) return 'the block has no items';
  const shown = keys.slice(0, KEYS_SHOWN).map((key) => key ?? '(no key)');
  return items > KEYS_SHOWN ? `${shown.join(', ')}, and ${items - KEYS_SHOWN} more` : shown.join(', ');
}

function fieldsOf({ version, digest, results }: Applied): Record<'version' | 'digest' | 'results', string | null> {
  return { version: version ?? null, digest: digest ?? null, results: results ?? null };
}

function textOf({ version, digest, results }: ReturnType<typeof fieldsOf>): string {
  return `version ${version ?? 'not named'}, state digest ${digest ?? 'none'}, hash of results ${results ?? 'none'}`;
}
