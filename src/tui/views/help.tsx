import type { ReactNode } from 'react';
import { Details, type Fact } from '../components/details.js';
import { useWatch } from '../hooks/use-watch.js';

const KEYS: Fact[] = [
  ['Enter, Esc', 'open the selected row; go back'],
  ['j k g G, Tab', 'down, up, first, last (or the arrow keys); next panel'],
  [':', 'go to a height, key, lane or context, as in :141 or :lane eu'],
  ['/, s', 'filter the table; change its sort order'],
  ['f, d', 'all findings; diff the blocks at a divergent height'],
  ['< >, / n', 'at a height: the one below or above; find text, find it again'],
  ['0 to 8', 'overview, lease, chain, nodes, sequencers, blocks, events, lanes, callers'],
  ['l, h', 'chart the load; chart commit latency, block rate and lag'],
  ['y, a', 'copy the next step (+2: its finding lists two more); run it'],
  ['S, C, R', 'stepdown or cordon on a sequencer; repair on a node or a height'],
  ['A, B', 'at a height with a conflict: repair, and keep that version'],
  ['[ ]', 'previous or next lane of --lane a,b'],
  ['m', 'set a mark; press again to see what has changed since'],
  ['Space, + - r', 'freeze the screen; poll more often, less often, or now'],
  ['o', 'save the current state to a JSON file in this directory'],
  ['q, Ctrl-Z', 'quit; suspend (Ctrl-L redraws)'],
  [
    'BLOCKS',
    'equal letters are the same block, and A is the best copy; . no block, - trimmed, _ hole, ! damaged, ? unknown',
  ],
  ['9?, >5s', 'the last known value; began before this watch'],
];

export function Help(): ReactNode {
  const mode: Fact = useWatch().state.allowsActions
    ? ['actions', 'Only a, S, C, R and the choice of a version change the cluster. They ask first.']
    : ['read-only', 'No key changes the cluster without --allow-actions.'];
  return <Details title="KEYS" facts={[mode, ...KEYS]} />;
}
