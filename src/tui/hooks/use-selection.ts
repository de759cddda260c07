import { useLayoutEffect } from 'react';
import { useHasFocus, useIsInFocusGroup } from '../components/focus.js';
import { useWatch, type Selection } from './use-watch.js';

/** Publishes the selection to the footer. It is compared by value, because each change costs a second frame. */
export function useSelection(selection: Selection): void {
  const { select } = useWatch();
  const isActive = useHasFocus();
  const hasSiblings = useIsInFocusGroup();
  useLayoutEffect(() => {
    if (!isActive) return;
    select({ ...selection, hasSiblings });
    return () => select({});
  }, [select, isActive && JSON.stringify(selection)]);
}
