// What the backup commands answer.
import {
  firstOf,
  gapsIn,
  headOf,
  neverSaved,
  type Catalog,
  type NotedChain,
} from '../../core/adapters/backup/catalog.js';
import { describeDamage, laneName, type Damage } from '../../core/adapters/backup/errors.js';
import type { SavedChain } from '../../core/adapters/backup/save.js';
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

/** `asOfMs`: the backup has every block that the source had then. */
export function presentSaved(target: string, lanes: SavedChain[], asOfMs: number): Result {
  const added = sum(lanes.map(({ addedBlocks }) => addedBlocks));
  const columns = [LANE, number('height'), number('addedBlocks', 'ADDED BLOCKS'), number('addedBytes', 'ADDED BYTES')];
  return {
    data: { target, asOf: new Date(asOfMs), lanes },
    verdict: ok(`${target} holds ${count(lanes.length, 'lane')} of the source; ${count(added, 'block')} added`),
    tables: [{ columns, rows: lanes.map((lane) => named({ ...lane })) }],
  };
}

function lanesOf({ chains }: Catalog): {
  lane: string;
  cluster: string | null;
  firstHeight: Height;
  height: Height;
  missingBlocks: number;
  files: number;
  bytes: number;
}[] {
  return chains.map(({ lane, note, segments, begins }) => ({
    lane,
    cluster: note ? `${note.cluster}.${note.generation}` : null,
    firstHeight: firstOf({ segments, begins }),
    height: headOf({ segments }),
    missingBlocks: sum(
      gapsIn(segments, firstOf({ segments, begins }), headOf({ segments })).map(({ from, to }) => to - from + 1),
    ),
    files: segments.length,
    bytes: sum(segments.map(({ bytes }) => bytes)),
  }));
}

/** A backup that begins above block 1 has no gap. One that was continued above a gap has. */
function gapWarnings({ chains }: Catalog): string[] {
  return chains.flatMap((chain) =>
    neverSaved(chain, headOf(chain))
      .filter(({ from }) => from > 1)
      .map(({ from, to }) => `blocks ${from} to ${to} of ${laneName(chain.lane)} were trimmed before they were saved`),
  );
}

const FIRST = number('firstHeight', 'FIRST');
const HELD = [
  LANE,
  { key: 'cluster' },
  FIRST,
  number('height'),
  number('missingBlocks', 'MISSING'),
  number('files'),
  number('bytes'),
];

export function presentCatalog(target: string, catalog: Catalog): Result {
  const lanes = lanesOf(catalog);
  return {
    data: { target, lanes },
    tables: [{ columns: HELD, rows: lanes.map(named) }],
    warnings: [...catalog.damagedNotes.map(describeDamage), ...gapWarnings(catalog)],
  };
}

export function presentVerified(target: string, catalog: Catalog, found: Damage[]): Result {
  const lanes = lanesOf(catalog);
  const damages = found.map(({ lane, range, file, why }) => ({
    lane,
    heightFrom: range?.from ?? null,
    heightTo: range?.to ?? null,
    file,
    why,
  }));
  const data = { target, lanes, damages };
  if (found.length === 0) {
    const blocks = count(sum(lanes.map(({ firstHeight, height }) => height - firstHeight + 1)), 'block');
    return {
      data,
      verdict: ok(`every hash and link of ${blocks} holds`),
      warnings: gapWarnings(catalog),
      next: [advice('compare HEIGHT with seq status: a backup does not show that its newest files were removed')],
      tables: [{ columns: HELD, rows: lanes.map(named) }],
    };
  }
  const more = found.length > 1 ? `; and ${found.length - 1} more` : '';
  const columns = [
    LANE,
    number('heightFrom', 'FROM'),
    number('heightTo', 'TO'),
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
  restored: { chain: NotedChain; first: Height; height: Height }[],
): Result {
  const lanes = restored.map(({ chain: { lane, note }, first, height }) => ({
    lane,
    cluster: `${note.cluster}.${note.generation}`,
    firstHeight: first,
    height,
  }));
  return {
    data: { target, store, lanes },
    verdict: ok(`${store} is a store of ${count(lanes.length, 'lane')}`),
    tables: [{ columns: [LANE, { key: 'cluster' }, FIRST, number('height')], rows: lanes.map(named) }],
    next: [
      advice('if the cluster still runs, start a sequencer with this --store: it fetches the newer blocks'),
      advice('after the loss of all nodes and stores, give this --store to seq cluster recover (docs/BACKUP.md)'),
    ],
  };
}
