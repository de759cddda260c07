// Focus among the panels of a view. Ink moves it on Tab, and the page remembers it for when the operator comes back.
import { useFocus, useFocusManager, useInput } from 'ink';
import { createContext, useContext, useEffect, useLayoutEffect, useRef, type ReactNode } from 'react';
import { useWatch } from '../hooks/use-watch.js';
import { isTyping } from '../model/state.js';

const Group = createContext<{ focusedId: string; mounted: Set<string> } | null>(null);
/** A panel that is alone in its view always has the focus. */
const HasFocus = createContext(true);

export function useHasFocus(): boolean {
  return useContext(HasFocus);
}

export function useIsInFocusGroup(): boolean {
  return useContext(Group) !== null;
}

export function FocusGroup({ initial, children }: { initial: string; children: ReactNode }): ReactNode {
  const { state, page, dispatch } = useWatch();
  const mounted = useRef(new Set<string>()).current;
  const focusedId = page.focus ?? initial;
  // A resize or a reading may remove the focused panel.
  useLayoutEffect(() => {
    if (focusedId !== initial && !mounted.has(focusedId)) dispatch({ type: 'focus', id: initial });
  });
  return (
    <Group value={{ focusedId, mounted }}>
      <HasFocus value={false}>{children}</HasFocus>
      <InkFocus id={focusedId} isLocked={isTyping(state)} />
    </Group>
  );
}

/** Tells Ink from where Tab moves on. It is a leaf, so that Ink's own updates render no panel again. */
function InkFocus({ id, isLocked }: { id: string; isLocked: boolean }): null {
  const { focus, enableFocus, disableFocus } = useFocusManager();
  useEffect(() => focus(id), [focus, id]);
  useEffect(() => (isLocked ? disableFocus() : enableFocus()), [isLocked, enableFocus, disableFocus]);
  // Ink drops the focus on Esc, which here only goes back.
  useInput((_, key) => key.escape && focus(id));
  return null;
}

export function Focusable({ id, children }: { id: string; children: ReactNode }): ReactNode {
  const { dispatch } = useWatch();
  const { focusedId, mounted } = useContext(Group)!;
  const { isFocused } = useFocus({ id });
  const wasFocused = useRef(isFocused);
  useLayoutEffect(() => {
    if (isFocused && !wasFocused.current && id !== focusedId) dispatch({ type: 'focus', id });
    wasFocused.current = isFocused;
  }, [isFocused]);
  useLayoutEffect(() => {
    mounted.add(id);
    return () => void mounted.delete(id);
  }, [mounted, id]);
  return <HasFocus value={id === focusedId}>{children}</HasFocus>;
}
