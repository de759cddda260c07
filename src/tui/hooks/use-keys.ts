import { useInput, type Key } from 'ink';
import { isTyping } from '../model/state.js';
import { useWatch } from './use-watch.js';

const NAMED_KEYS = [
  'upArrow',
  'downArrow',
  'leftArrow',
  'rightArrow',
  'pageUp',
  'pageDown',
  'home',
  'end',
  'return',
  'escape',
  'tab',
  'backspace',
  'delete',
] as const;

/** Ink's name for a special key, or else the character. '' for a combination with Ctrl. */
export function keyName(input: string, key: Key): string {
  if (key.tab && key.shift) return 'shiftTab';
  if (input === '\n') return 'return';
  return NAMED_KEYS.find((name) => key[name]) ?? (key.ctrl ? '' : input);
}

/** Binds keys, as in `{ 'j|downArrow': next }`. The bindings rest while a filter or the prompt is being typed. */
export function useKeys(bindings: Record<string, () => unknown>, isActive = true): void {
  const { state } = useWatch();
  useInput((input, key) => {
    if (!isActive || isTyping(state)) return;
    const name = keyName(input, key);
    for (const [names, handle] of Object.entries(bindings)) if (names.split('|').includes(name)) handle();
  });
}
