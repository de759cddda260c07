// vitest runs this before each test file. Whatever a test reads from a sequencer with `fetch` and `text()` or `json()` is
// checked against the closed form of its declaration. openapi.ts has a stricter `fetch`, which also checks live feeds.
import { afterEach, expect } from 'vitest';

/** These run earlier releases, whose bodies may lack fields. */
const RUNS_RELEASES = /\/test\/(released|long)\//;

// Several files may run in one process, and each must replace the wrapper of the one before.
const plainFetch = (globalThis.fetch as { plain?: typeof fetch }).plain ?? globalThis.fetch;
/** Checked after the test, so that neither its timing nor its handling of errors is affected. */
const unchecked: { method: string; response: Response; text: string }[] = [];
/** Tests of load read thousands of responses, which all come from the same code. */
const MAX_CHECKED_RESPONSES = 500;
const MAX_CHECKED_CHARACTERS = 64 * 1024;

const checkedFetch: typeof fetch = async (input, init) => {
  const response = await plainFetch(input, init);
  if (!response.headers.has('seq-id')) return response;
  const method = init?.method ?? (input instanceof Request ? input.method : 'GET');
  const readText = response.text.bind(response);
  const text = async (): Promise<string> => {
    const read = await readText();
    if (unchecked.length < MAX_CHECKED_RESPONSES && read.length <= MAX_CHECKED_CHARACTERS)
      unchecked.push({ method, response, text: read });
    return read;
  };
  const json = async (): Promise<unknown> => JSON.parse(await text());
  return Object.assign(response, { text, json });
};
globalThis.fetch = Object.assign(checkedFetch, { plain: plainFetch });

afterEach(async ({ task }) => {
  const responses = unchecked.splice(0);
  if (responses.length === 0 || RUNS_RELEASES.test(task.file.filepath)) return;
  const { bodyProblems } = await import('./openapi.js');
  expect(responses.flatMap(({ method, response, text }) => bodyProblems(method, response, text))).toEqual([]);
});
