// What the backup commands answer.
import {
  firstOf,
  gapsIn,
  headOf,
  neverSaved,
  type Catalog,
  type NotedChain,
} from '../../core/adapters/backup/catalog.js';
import { describeDamage, describeShortOfKeys, laneName, type Damage } from '../../core/adapters/backup/errors.js';
import type { SavedRound } from '../../core/adapters/backup/save.js';
import type { BackedSnapshot, SavedSnapshots } from '../../core/adapters/backup/snapshots.js';
import { advice, blank, seq } from '../../core/base/steps.js';
import { EXIT } from '../../core/base/errors.js';
import type { Height } from '../../core/protocol/types.js';
import type { Column, Result } from './result.js';

const LANE: Column = { key: 'lane' };
const number = (key: string, label?: string): Column => ({ key, align: 'right', ...(label && { label }) });
const named = <Row extends { lane: string }>(row: Row): Row => ({ ...row, lane: row.lane || 'default' });
const sum = (numbers: number[]): number => numbers.reduce((all, one) => all + one, 0);
const count = (number: number, what: string): string => `${number} ${what}${number === 1 ? '' : 's'}`;
const ok = (reason: string): Result['verdict'] => ({ verdict: 'OK', reason, reasonCode: 'OK' });

/** `asOfMs`: the backup has every block that the source had then, except in the lanes that failed. */
export function presentSaved(target: string, round: SavedRound, asOfMs: number, saved: SavedSnapshots): Result {
  const [{ lanes, losses }, snapshots] = [round, saved.added];
  const failures = round.failures.map(({ lane, error }) => ({
    lane,
    code: error.code,
    why: `${laneName(lane)} is not saved: ${error.message}: ${error.why}`,
  }));
  const blocks = count(sum(lanes.map(({ addedBlocks }) => addedBlocks)), 'block');
  const added = snapshots.length === 0 ? blocks : `${blocks} and ${count(snapshots.length, 'snapshot')}`;
  const columns = [LANE, number('height'), number('addedBlocks', 'ADDED BLOCKS'), number('addedBytes', 'ADDED BYTES')];
  const held = `${target} holds ${count(lanes.length, 'lane')} of the source; ${added} added`;
  const result = {
    data: { target, asOf: new Date(asOfMs), lanes, snapshots, failures },
    warnings: [...losses, ...failures.slice(1).map(({ why }) => why), ...saved.warnings],
    verdict: ok(held),
    tables: [{ columns, rows: lanes.map((lane) => named({ ...lane })) }],
  };
  if (failures[0] === undefined) return result;
  return {
    ...result,
    verdict: { verdict: 'CRIT', reason: `${failures[0].why}; ${held}`, reasonCode: failures[0].code },
    next: [...round.failures[0]!.error.steps],
    exit: EXIT.no,
  };
}

/** `snapshots`: of each chain. */
function lanesOf(
  { chains }: Catalog,
  snapshots: BackedSnapshot[][],
): {
  lane: string;
  cluster: string | null;
  heightFrom: Height;
  height: Height;
  missingBlocks: number;
  files: number;
  bytes: number;
  snapshots: BackedSnapshot[];
}[] {
  return chains.map(({ lane, note, segments, begins }, index) => ({
    lane,
    cluster: note ? `${note.cluster}.${note.generation}` : null,
    heightFrom: firstOf({ segments, begins }),
    height: headOf({ segments }),
    missingBlocks: sum(
      gapsIn(segments, firstOf({ segments, begins }), headOf({ segments })).map(({ from, to }) => to - from + 1),
    ),
    files: segments.length,
    bytes: sum(segments.map(({ bytes }) => bytes)),
    snapshots: snapshots[index] ?? [],
  }));
}

const heldRows = (lanes: ReturnType<typeof lanesOf>) =>
  lanes.map(({ snapshots, ...lane }) => named({ ...lane, snapshotHeight: snapshots[0]?.height }));

/** A backup that begins above block 1 has no gap. One that was continued above a gap has. */
function gapWarnings({ chains }: Catalog): string[] {
  return chains.flatMap((chain) =>
    neverSaved(chain, headOf(chain))
      .filter(({ from }) => from > 1)
      .map(({ from, to }) => `blocks ${from} to ${to} of ${laneName(chain.lane)} were trimmed before they were saved`),
  );
}

const FIRST = number('heightFrom', 'FIRST');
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

export function presentCatalog(target: string, catalog: Catalog, snapshots: BackedSnapshot[][]): Result {
  const lanes = lanesOf(catalog, snapshots);
  return {
    data: { target, lanes },
    tables: [{ columns: HELD, rows: heldRows(lanes) }],
    warnings: [...catalog.damagedNotes.map(describeDamage), ...gapWarnings(catalog)],
  };
}

export function presentVerified(
  target: string,
  catalog: Catalog,
  found: Damage[],
  snapshots: BackedSnapshot[][] = [],
): Result {
  const lanes = lanesOf(catalog, snapshots);
  const damages = found.map(({ lane, range, snapshot, file, why }) => ({
    lane,
    heightFrom: range?.from ?? null,
    heightTo: range?.to ?? null,
    ...(snapshot !== undefined && { snapshotHeight: snapshot }),
    file,
    why,
  }));
  const data = { target, lanes, damages };
  if (found.length === 0) {
    const saved = snapshots.flat().length;
    const blocks = count(sum(lanes.map(({ heightFrom, height }) => height - heightFrom + 1)), 'block');
    return {
      data,
      verdict: ok(`every hash and link of ${blocks}${saved === 0 ? '' : ` and ${count(saved, 'snapshot')}`} holds`),
      warnings: gapWarnings(catalog),
      next: [advice('compare HEIGHT with seq status: a backup does not show that its newest files were removed')],
      tables: [{ columns: HELD, rows: heldRows(lanes) }],
    };
  }
  const more = found.length > 1 ? `; and ${found.length - 1} more` : '';
  const columns = [
    LANE,
    number('heightFrom', 'FROM'),
    number('heightTo', 'TO'),
    SNAPSHOT,
    { key: 'why', prose: true },
    { key: 'file', wide: true },
  ];
  return {
    data,
    verdict: { verdict: 'CRIT', reason: `${describeDamage(found[0]!)}${more}`, reasonCode: 'BACKUP_DAMAGED' },
    tables: [{ columns, rows: damages.map(named) }],
    next: [
      advice('move the damaged files out of the backup (-o wide names them); the next command writes what is missing'),
      seq('backup create', target, { store: blank('DIR') }),
    ],
    exit: EXIT.no,
  };
}

export function presentRestored(
  target: string,
  store: string,
  restored: {
    chain: NotedChain;
    first: Height;
    height: Height;
    keysWholeAt: Height;
    snapshot?: { height: Height } | undefined;
  }[],
): Result {
  const lanes = restored.map(({ chain: { lane, note }, first, height, snapshot }) => ({
    lane,
    cluster: `${note.cluster}.${note.generation}`,
    heightFrom: first,
    height,
    snapshotHeight: snapshot?.height ?? null,
  }));
  return {
    data: { target, store, lanes },
    warnings: restored
      .filter(({ height, keysWholeAt }) => height < keysWholeAt)
      .map((one) => describeShortOfKeys({ ...one, lane: one.chain.lane })),
    verdict: ok(`${store} is a store of ${count(lanes.length, 'lane')}`),
    tables: [{ columns: [LANE, { key: 'cluster' }, FIRST, number('height'), SNAPSHOT], rows: lanes.map(named) }],
    next: [
      advice('if the cluster still runs, start a sequencer with this --store: it fetches the newer blocks'),
      advice('after the loss of all nodes and stores, give this --store to seq cluster recover (docs/BACKUP.md)'),
    ],
  };
}
