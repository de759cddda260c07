// The keys that mean the same in every view.
import { useInput } from 'ink';
import { formatDuration } from '../../core/text/units.js';
import { MAX_FILTER_LENGTH } from '../model/state.js';
import { clockOf } from '../text.js';
import { keyName, useKeys } from './use-keys.js';
import { usePrompt } from './use-prompt.js';
import { useWatch } from './use-watch.js';

const INTERVALS_MS = [250, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000];

export function useGlobalKeys(): void {
  const { state, page, reading, dispatch, effects } = useWatch();
  const notify = (text: string): void => dispatch({ type: 'message', text });
  const currentMs = state.intervalMs ?? reading?.intervalMs ?? 1000;

  function setPace(intervalMs = currentMs): void {
    dispatch({ type: 'interval', intervalMs });
    notify(`polling every ${formatDuration(intervalMs)}`);
  }

  function clearFilterOrGoBack(): void {
    const title = Object.keys(page.tables).find((name) => page.tables[name]!.filter);
    dispatch(title === undefined ? { type: 'back' } : { type: 'table', title, change: { filter: '' } });
  }

  function markOrCompare(): void {
    if (!reading) return;
    if (page.view === 'since') dispatch({ type: 'back' });
    else if (state.marks.has(page.scope)) return dispatch({ type: 'open', route: { view: 'since' } });
    dispatch({ type: 'mark' });
    notify(`marked ${clockOf(reading.wall)}; press m again to see what has changed`);
  }

  function save(): void {
    if (!reading) return;
    effects?.save(reading).then(
      (path) => notify(`saved to ${path}`),
      (error: Error) => notify(`could not save the file: ${error.message}`),
    );
  }

  useKeys({
    q: () => effects?.quit(),
    r: () => effects?.refresh(),
    '?': () => dispatch(page.view === 'help' ? { type: 'back' } : { type: 'open', route: { view: 'help' } }),
    escape: clearFilterOrGoBack,
    '[|leftArrow': () => dispatch({ type: 'tab', by: -1 }),
    ']|rightArrow': () => dispatch({ type: 'tab', by: 1 }),
    ' ': () => dispatch({ type: 'freeze' }),
    '+|=': () => setPace(INTERVALS_MS.findLast((ms) => ms < currentMs)),
    '-': () => setPace(INTERVALS_MS.find((ms) => ms > currentMs)),
    m: markOrCompare,
    o: save,
  });
  useFilterInput();
  usePrompt();
}

/** This is not part of the table, which a resize may remove while its filter is being typed. */
function useFilterInput(): void {
  const { state, page, dispatch } = useWatch();
  useInput((input, key) => {
    const title = state.typing;
    if (title === null) return;
    const typed = [...(page.tables[title]?.filter ?? '')];
    const name = keyName(input, key);
    const setFilter = (characters: string[], isTyping: boolean): void =>
      dispatch({ type: 'table', title, change: { filter: characters.join(''), selected: undefined }, isTyping });
    if (name === 'return') setFilter(typed, false);
    else if (name === 'escape') setFilter([], false);
    else if (name === 'backspace' || name === 'delete') setFilter(typed.slice(0, -1), true);
    else if ([...name].length === 1) setFilter([...typed, name].slice(0, MAX_FILTER_LENGTH), true);
  });
}
