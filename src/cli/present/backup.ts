// What the backup commands answer.
import type { Catalog } from '../../core/backup/catalog/catalog.js';
import {
  backupCure,
  describeDamage,
  describeDamages,
  describeShortOfKeys,
  holeCure,
  laneName,
} from '../../core/backup/errors.js';
import type { Damage } from '../../core/backup/errors.js';
import {
  absencesOf,
  childUnserved,
  describeHole,
  firstOf,
  headOf,
  heldOf,
  holesOf,
  mayHaveChild,
  missingOf,
  trimmedGaps,
  type BackedChain,
} from '../../core/backup/catalog/holdings.js';
import { sizeOf } from '../../core/backup/ranges.js';
import { doubtsOf, lacksKeys, type PlannedLane } from '../../core/backup/restore/restore-plan.js';
import type { SavedRound } from '../../core/backup/save/save.js';
import { surplusOf } from '../../core/backup/catalog/surplus.js';
import { namesText } from '../../core/text/names-text.js';
import { systemctl } from '../../core/errors/launch.js';
import { unitOfStore } from '../../core/errors/service-steps.js';
import { advice, blank, seq, type NextStep } from '../../core/errors/steps.js';
import { EXIT } from '../../core/errors/errors.js';
import { formatSize } from '../../core/text/units.js';
import type { Data } from '../output/outputs.js';
import { allKeys } from './all-keys.js';
import type { Column, Display, ResultOf } from './result.js';
import { problemsOfHoles } from '../../core/verify/backup-copies.js';
import type { Problem } from '../../core/verify/lane-copy.js';
import { assessOutcome, conclude, EXIT_OF_OUTCOME } from '../../core/verify/outcome.js';

export const LANE: Column = { key: 'lane' };
export const number = (key: string, label?: string): Column => ({ key, align: 'right', ...(label && { label }) });
export const named = <Row extends { lane: string }>(row: Row): Row => ({ ...row, lane: row.lane || 'default' });
export const sum = (numbers: number[]): number => numbers.reduce((all, one) => all + one, 0);
export const count = (number: number, what: string): string => `${number} ${what}${number === 1 ? '' : 's'}`;
export const ok = (reason: string): Display['verdict'] => ({ verdict: 'OK', reason, reasonCode: 'OK' });

/** The damage that a writer knows of without reading the backup. */
interface KnownDamage {
  /** Damaged files that are still in the target. */
  files: string[];
  /** What a check has found, unless a later one has found it cured. */
  remembered?: string | undefined;
  /** The number of older files whose size proves nothing. */
  unchecked?: number;
}

export function presentSaved(
  target: string,
  round: SavedRound,
  known: KnownDamage = { files: [] },
): ResultOf<'backup.create'> {
  const { lanes, snapshots, missing, holes, newHoles = [], asOfMs } = round;
  const failures = round.failures.map(({ lane, error }) => ({
    lane,
    code: error.code,
    why: `${laneName(lane)} was not backed up: ${error.message} (${error.why})`,
  }));
  const contents = round.contents.map(({ lane, held, prunedBelow, begunAtMs }) => ({
    lane,
    held: held.map(({ from, to }) => ({ heightFrom: from, heightTo: to })),
    prunedBelow,
    begunAt: Number.isFinite(begunAtMs) ? new Date(begunAtMs) : null,
  }));
  const blocks = count(sum(lanes.map(({ addedBlocks }) => addedBlocks)), 'block');
  const added = snapshots.length === 0 ? blocks : `${blocks} and ${count(snapshots.length, 'snapshot')}`;
  const columns = [LANE, number('height'), number('addedBlocks', 'ADDED BLOCKS'), number('addedBytes', 'ADDED BYTES')];
  const held = `${target} has ${count(lanes.length, 'lane')} from the source; ${added} added`;
  const lacks = missing.length === 0 ? [] : [`neither the backup nor the source has ${describeDamages(missing)}`];
  const gaps = round.notBackfilled.map(({ lane, from, to }) => `blocks ${from} to ${to} of ${laneName(lane)}`);
  if (gaps.length > 0) lacks.push(`the backup lacks ${namesText(gaps)}, because the source's backfill is suspended`);
  const damagedFiles = known.files.map((file) => `${file} is damaged; move it out of ${target}`);
  const result = {
    data: {
      target,
      asOf: new Date(asOfMs),
      lanes,
      contents,
      snapshots,
      failures,
      hasPurgedData: round.hasPurgedData,
      missing: allKeys(missing.map(damageData)),
    },
    warnings: [...round.warnings, ...failures.slice(1).map(({ why }) => why), ...lacks, ...damagedFiles],
    verdict: ok(held),
    tables: [{ columns, rows: lanes.map((lane) => named({ ...lane })) }],
    exit: newHoles.length > 0 ? EXIT.no : EXIT.ok,
  };
  if (failures[0] === undefined && holes.length > 0 && missing.length === 0) {
    const [hole, ...others] = newHoles.length > 0 ? newHoles : holes;
    const more = others.length > 0 ? `; and ${count(others.length, 'more hole')}` : '';
    const reason = `${describeHole(hole!.lane, hole!)}${more}; ${held}`;
    return { ...result, verdict: { verdict: 'WARN', reason, reasonCode: 'CHAIN_GAP' }, next: holeCure(target) };
  }
  if (failures[0] === undefined && lacks.length === 0) return { ...result, ...assessKnownDamage(target, held, known) };
  if (failures[0] === undefined && missing.length === 0)
    return {
      ...result,
      verdict: { verdict: 'WARN', reason: `${held}; older blocks are missing`, reasonCode: 'BACKFILL_SUSPENDED' },
      next: [advice('keep any store that has the older blocks, and back it up to this target too')],
    };
  const lost = missing.every(({ snapshot }) => snapshot !== undefined) ? 'a snapshot is' : 'older blocks are';
  if (failures[0] === undefined)
    return {
      ...result,
      verdict: { verdict: 'WARN', reason: `${held}; ${lost} missing`, reasonCode: 'BACKUP_DAMAGED' },
      next: [seq('backup verify', target)],
    };
  return {
    ...result,
    verdict: { verdict: 'CRIT', reason: `${failures[0].why}; ${held}`, reasonCode: failures[0].code },
    next: [...round.failures[0]!.error.steps],
    exit: EXIT.no,
  };
}

function assessKnownDamage(
  target: string,
  held: string,
  { files, remembered, unchecked = 0 }: KnownDamage,
): Pick<Display, 'verdict' | 'next'> {
  if (files.length === 0 && remembered === undefined) {
    if (unchecked === 0) return { verdict: ok(held) };
    const limit = `${count(unchecked, 'older file')} could be checked only by name, for lack of a recorded size`;
    return { verdict: ok(`${held}; ${limit}`), next: [seq('backup verify', target)] };
  }
  const [why, step] =
    files.length > 0
      ? [
          `it still has ${count(files.length, 'damaged file')}`,
          'move the damaged files out of the backup, then verify it',
        ]
      : [
          `it has not been found intact since a check reported this damage: ${remembered}`,
          'verify it to confirm the cure',
        ];
  return {
    verdict: { verdict: 'WARN', reason: `${held}; ${why}`, reasonCode: 'BACKUP_DAMAGED' },
    next: [advice(step), seq('backup verify', target)],
  };
}

const damageData = ({ lane, of, range, snapshot, file, why }: Damage) => ({
  lane,
  heightFrom: range?.from ?? null,
  heightTo: range?.to ?? null,
  ...(snapshot !== undefined && { snapshotHeight: snapshot }),
  ...(of !== undefined && { of }),
  file,
  why,
});

function damageRow(damage: ReturnType<typeof damageData>): typeof damage {
  if (damage.of === 'round') return { ...damage, lane: '*' };
  return named(damage.of === 'history' ? { ...damage, why: `history records: ${damage.why}` } : damage);
}

const summaryOf = (chain: BackedChain) => ({
  lane: chain.lane,
  cluster: chain.note ? `${chain.note.cluster}.${chain.note.generation}` : null,
  heightFrom: firstOf(chain),
  height: headOf(chain),
  missingBlocks: sizeOf(missingOf(chain)),
  files: chain.files,
  bytes: chain.bytes,
});

const lanesOf = ({ chains }: Catalog) =>
  chains.map((chain) => ({
    ...summaryOf(chain),
    // They may be very many, and a table shows only the newest.
    get snapshots() {
      return [...chain.snapshots.newestFirst()];
    },
  }));

/** The lanes share the files of rounds, so these are counted apart. */
function wholeOf({ log }: Catalog): { data: Pick<Data<'backup.ls'>, 'layout' | 'rounds'>; facts: [string, string][] } {
  const { files = 0, bytes = 0 } = log?.surveyed ?? {};
  return {
    data: { layout: log ? 2 : 1, rounds: { files, bytes } },
    facts: log ? [['rounds', `${count(files, 'file')} shared by all lanes (${formatSize(bytes)})`]] : [],
  };
}

const heldRows = ({ chains }: Catalog) =>
  chains.map((chain) => named({ ...summaryOf(chain), snapshotHeight: chain.snapshots.newest?.height }));

function describeSurplus({ chains }: Catalog): string[] {
  const [chain, ...others] = chains.filter((one) => surplusOf(one).length > 0);
  if (chain === undefined) return [];
  const ranges = surplusOf(chain);
  const more = others.length === 0 ? '' : `; the same applies to ${count(others.length, 'other lane')}`;
  return [
    `${laneName(chain.lane)} still has ${count(sizeOf(ranges), 'pruned block')}, starting at block ` +
      `${ranges[0]!.from}; --to-height and --to-time can still restore them, and only a prune with --keep ` +
      `removes them${more}`,
  ];
}

function warningsOf(catalog: Catalog): string[] {
  const lost = sizeOf(catalog.log?.surveyed.holes ?? []);
  const rounds =
    lost === 0
      ? []
      : [
          `the files of ${count(lost, 'round')} (incremental backups) were deleted from this backup, and ` +
            'not by seq backup prune',
        ];
  const children = catalog.chains.flatMap(childUnserved);
  return [
    ...rounds,
    ...children,
    ...describeSurplus(catalog),
    ...doubtsOf(catalog, { isWanted: (lane) => lane === (catalog.lane ?? lane) }),
  ];
}

export const FIRST = number('heightFrom', 'FIRST');
const SNAPSHOT = number('snapshotHeight', 'SNAPSHOT');
const HELD = [
  LANE,
  { key: 'cluster' },
  FIRST,
  number('height'),
  number('missingBlocks', 'MISSING'),
  number('files'),
  number('bytes'),
  SNAPSHOT,
];

export function presentCatalog(target: string, catalog: Catalog): ResultOf<'backup.ls'> {
  const lanes = lanesOf(catalog);
  const { data, facts } = wholeOf(catalog);
  const absent = catalog.chains.flatMap(absencesOf);
  return {
    data: { target, ...data, lanes },
    facts,
    tables: [{ columns: HELD, rows: heldRows(catalog) }],
    warnings: [
      ...catalog.damages.map(describeDamage),
      ...(absent.length === 0 ? [] : [describeDamages(absent)]),
      ...catalog.chains.flatMap((chain) => trimmedGaps(chain)),
      ...warningsOf(catalog),
    ],
  };
}

/** No prune gives up a whole lane, one without a note, or a block that a child without snapshots may need. */
function untilOf({ chains }: Catalog, damages: readonly Damage[]): string {
  if (chains.some(({ note }) => note === undefined)) return '';
  const byLane = new Map(chains.map((chain) => [chain.lane, chain]));
  const lasting = damages.find(({ lane, of, range }) => {
    const chain = byLane.get(lane);
    return of === 'lane' || (chain && range && mayHaveChild(chain) && chain.snapshots.length === 0);
  });
  if (lasting === undefined) return ' until seq backup prune --keep deletes the blocks of that period';
  const why =
    lasting.of === 'lane'
      ? ''
      : `, because pruning keeps every block of ${laneName(lasting.lane)} in case the lane's child ` +
        'process needs those blocks';
  return `${why}; to get a complete backup, use a new target`;
}

const NEVER_SAVED = 'these blocks were trimmed before they were backed up';
const COMPARE_HEIGHT = advice(
  'compare the HEIGHT column with seq status, because verification cannot detect that the newest files were deleted',
);

export function presentVerified(target: string, catalog: Catalog, found: Damage[]): ResultOf<'backup.verify'> {
  const lanes = lanesOf(catalog);
  const whole = wholeOf(catalog);
  const holes = catalog.chains.flatMap((chain) =>
    holesOf(chain).map((range): Damage => ({ lane: chain.lane, range, file: null, why: NEVER_SAVED })),
  );
  const damages = [...found, ...holes].map(damageData);
  const ofFiles = found.slice(0, 1).map((first): Problem => {
    const next = [
      ...backupCure(target, found),
      advice(`blocks that are no longer in any store stay missing from the backup${untilOf(catalog, found)}`),
      advice('if all stores are lost, seq backup restore reports what it can still restore'),
    ];
    return { result: 'damaged', code: 'BACKUP_DAMAGED', height: null, why: describeDamage(first), next };
  });
  const outcome = conclude(
    [...ofFiles, ...catalog.chains.flatMap((chain) => problemsOfHoles(target, chain))],
    { blocks: sum(catalog.chains.map((chain) => sizeOf(heldOf(chain)))) },
    {
      why: 'nothing was verified, because the backup has no block',
      next: [seq('backup create', target, { store: blank('DIR') })],
    },
  );
  const saved = sum(catalog.chains.map(({ snapshots }) => snapshots.length));
  const { next, ...verdict } = assessOutcome(
    outcome,
    ({ blocks }) =>
      `verified every hash and link of ` +
      `${count(blocks, 'block')}${saved === 0 ? '' : ` and ${count(saved, 'snapshot')}`}`,
  );
  const result = {
    data: { target, ...whole.data, lanes, damages: allKeys(damages) },
    warnings: warningsOf(catalog),
    exit: EXIT_OF_OUTCOME[outcome.result],
  };
  if (outcome.result !== 'damaged') {
    const tables = [{ columns: HELD, rows: heldRows(catalog) }];
    return {
      ...result,
      verdict,
      facts: whole.facts,
      next: outcome.result === 'intact' ? [COMPARE_HEIGHT] : next,
      tables,
    };
  }
  const more = damages.length > 1 ? `; and ${damages.length - 1} more` : '';
  const columns = [
    LANE,
    number('heightFrom', 'FROM'),
    number('heightTo', 'TO'),
    SNAPSHOT,
    { key: 'why', prose: true },
    { key: 'file', wide: true },
  ];
  const tables = [{ columns, rows: damages.map(damageRow) }];
  return { ...result, verdict: { ...verdict, reason: `${verdict.reason}${more}` }, tables, next };
}

export function presentRestored(target: string, store: string, restored: PlannedLane[]): ResultOf<'backup.restore'> {
  const lanes = restored.map(({ chain: { lane, note }, first, height, snapshot }) => ({
    lane,
    cluster: `${note.cluster}.${note.generation}`,
    heightFrom: first,
    height,
    snapshotHeight: snapshot?.height ?? null,
  }));
  const unit = unitOfStore(store);
  const start: NextStep = unit
    ? {
        kind: 'advice',
        text: 'if the cluster is still running, run on this host',
        command: systemctl('start', { unit }),
      }
    : advice('if the cluster is still running, start a sequencer with this --store; it fetches the newer blocks');
  const done = `restored ${count(lanes.length, 'lane')} into ${store}`;
  const holes = restored.flatMap(({ chain: { lane }, first, hole }) =>
    hole ? `${describeHole(lane, hole)}, so the store begins at block ${first}` : [],
  );
  const olderBlocks = advice(
    'to get the blocks below the hole, restore them into another directory',
    seq('backup restore', target, { store: blank('DIR'), 'to-height': blank('HEIGHT') }),
  );
  return {
    data: { target, store, lanes },
    warnings: [
      ...holes.slice(1),
      ...restored.filter(lacksKeys).map((one) => describeShortOfKeys({ ...one, lane: one.chain.lane })),
    ],
    verdict:
      holes.length > 0 ? { verdict: 'WARN', reason: `${done}, but ${holes[0]}`, reasonCode: 'CHAIN_GAP' } : ok(done),
    exit: holes.length > 0 ? EXIT.no : EXIT.ok,
    tables: [{ columns: [LANE, { key: 'cluster' }, FIRST, number('height'), SNAPSHOT], rows: lanes.map(named) }],
    next: [
      start,
      advice('if all nodes and stores are lost, pass this --store to seq cluster recover (docs/RECOVERY.md)'),
      ...(holes.length > 0 ? [olderBlocks] : []),
    ],
  };
}
