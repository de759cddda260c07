// Which item does somebody mean who asks what happened to it?
import { blank, seq } from '../../core/errors/steps.js';
import { keyProblem } from '../../core/format/chain/items.js';
import { usageError } from '../support/terminal/failure.js';
import type { WantedItem } from '../../core/format/http/trace.js';

/** Throws a usage error unless the item is named in exactly one way. */
export function wantedItem(key: string | undefined, height: number | undefined, index = 0): WantedItem {
  if ((key === undefined) === (height === undefined))
    throw usageError(
      key === undefined
        ? 'specify the item by its key or its height'
        : 'specify the item by its key or its height, not both',
      [seq('trace', blank('KEY')), seq('trace', { height: 'H', index: 'I' })],
    );
  if (key === undefined) return { height: height!, index };
  const problem = keyProblem(key);
  if (problem !== null) throw usageError(`invalid key: ${problem}`, [seq('trace', blank('KEY'))]);
  return { key };
}
