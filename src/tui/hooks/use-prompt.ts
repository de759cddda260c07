// The keys of the prompt `:`. It stays open until its jump has succeeded, so that a typing error can be corrected.
import { useInput } from 'ink';
import { useEffect } from 'react';
import { resolveJump } from '../jump.js';
import { appendToPrompt, type Prompt } from '../model/state.js';
import { errorText } from '../text.js';
import { keyName, useKeys } from './use-keys.js';
import { useWatch } from './use-watch.js';

export function usePrompt(): void {
  const { state, dispatch, effects } = useWatch();
  const { prompt } = state;
  const setPrompt = (next: Prompt | null): void => dispatch({ type: 'prompt', prompt: next });

  useKeys({ ':': () => setPrompt({ text: '' }) });
  useInput((input, key) => {
    if (prompt === null) return;
    const name = keyName(input, key);
    if (name === 'escape') setPrompt(null);
    else if (prompt.isBusy) return;
    else if (name === 'return') setPrompt({ text: prompt.text, isBusy: true });
    else if (name === 'backspace' || name === 'delete') setPrompt({ text: [...prompt.text].slice(0, -1).join('') });
    // After a refusal, `:` starts again, as it would if the prompt had closed.
    else if ((key.ctrl && input === 'u') || (name === ':' && prompt.refusal)) setPrompt({ text: '' });
    else if ([...name].length === 1) setPrompt(appendToPrompt(prompt, name));
  });

  useEffect(() => {
    if (!prompt?.isBusy || !effects) return;
    const cancel = new AbortController();
    void resolveJump(prompt.text, { state, targets: effects, signal: cancel.signal })
      .catch((error: unknown) => ({ refusal: errorText(error) }))
      .then((jump) => {
        if (cancel.signal.aborted) return;
        if ('refusal' in jump) return setPrompt({ text: prompt.text, refusal: jump.refusal });
        setPrompt(null);
        for (const action of jump.actions) dispatch(action);
      });
    return () => cancel.abort();
  }, [prompt]);
}
