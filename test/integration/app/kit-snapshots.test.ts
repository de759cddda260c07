// @module-tag slow
// A kit that cannot save its state reports that to a real sequencer, which keeps its term.
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { freePort } from '../../../src/lab/free-port.js';
import { kitProgram, PYTHON } from '../../support/children/kit.js';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../../support/live-sequencers.js';
import { until } from '../../support/patience.js';
import { ask } from '../../support/children/replicas.js';
import { startSequencer } from '../../support/sequencer-process.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';

endAllAfterEach();

/** After the item `bad`, the state has a set, which JSON cannot represent. */
const SOURCES = {
  js: `serve({ initial: () => ({}), apply: (state, { text }) => void (state.last = text === 'bad' ? new Set() : text) });`,
  py: `serve(initial=lambda lane: {}, apply=lambda state, item, _: state.update(last=set() if item.text == "bad" else item.text))`,
};

async function startLane(language: keyof typeof SOURCES) {
  const home = newHome();
  const address = `127.0.0.1:${await freePort()}`;
  const [r1, r2, r3] = await Promise.all([redis(), redis(), redis()]);
  const nodes = [...flagsOf({ r1, r2, r3 }), '--node-timeout', '2s'];
  expect((await runSeq(home, ['cluster', 'init', ...nodes])).code).toBe(0);
  const own = ['--id', 'a', '--store', join(home, 'a'), '--http', address, '--eager', '--ttl', '20s', '--apply'];
  const { child, lines } = startSequencer(home, [...nodes, ...own, '--', ...kitProgram(language, SOURCES[language])]);
  afterTest(() => child.kill('SIGKILL'));
  const hasLostTerm = (): boolean => lines().some(({ event, from }) => event === 'role' && from === 'leader');
  return { url: `http://${address}`, hasLostTerm };
}

function submit(url: string, key: string): Promise<unknown> {
  return until(`a receipt for ${key}`, async () => {
    const request = { method: 'POST', body: key, headers: { 'idempotency-key': key } };
    const response = await fetch(`${url}/v1/submit?wait=result`, request).catch(() => undefined);
    return response?.ok ? response.json() : undefined;
  });
}

describe.each(PYTHON ? (['js', 'py'] as const) : (['js'] as const))('a failed snapshot of the %s kit', (language) => {
  test('none is kept, and the term goes on', async () => {
    const { url, hasLostTerm } = await startLane(language);
    await submit(url, 'bad');
    const { error } = await ask('snapshot', '--http', url);
    expect(error).toMatchObject({ code: 'SNAPSHOT_FAILED', changed: 'nothing', why: expect.stringContaining('JSON') });
    await submit(url, 'good');
    expect(await (await fetch(`${url}/v1/snapshots`)).json()).toEqual({ snapshots: [] });
    expect((await ask('snapshot', '--http', url)).ok).toBe(true);
    expect(hasLostTerm()).toBe(false);
  });
});
