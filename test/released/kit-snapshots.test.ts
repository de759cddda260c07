// @module-tag slow
// Today's kits cannot save their state, under today's sequencer and under one that does not know `snapshot-failed`.
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/releases.mjs';
import { freePort } from '../../src/lab/free-port.js';
import { kitProgram, PYTHON } from '../support/children/kit.js';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../support/live-sequencers.js';
import { eventually, until } from '../support/patience.js';
import { ask } from '../support/children/replicas.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

/** After the item `bad`, the state has a set, which JSON cannot represent. */
const SOURCES = {
  js: `serve({ initial: () => ({}), apply: (state, { text }) => void (state.last = text === 'bad' ? new Set() : text) });`,
  py: `serve(initial=lambda lane: {}, apply=lambda state, item, _: state.update(last=set() if item.text == "bad" else item.text))`,
};

async function startLane(program: string, language: keyof typeof SOURCES) {
  const home = newHome();
  const bin = join(program, 'bin/run.js');
  const address = `127.0.0.1:${await freePort()}`;
  const [r1, r2, r3] = await Promise.all([redis(), redis(), redis()]);
  const nodes = [...flagsOf({ r1, r2, r3 }), '--node-timeout', '2s'];
  expect((await runSeq(home, ['cluster', 'init', ...nodes], { bin })).code).toBe(0);
  const own = ['--id', 'a', '--store', join(home, 'a'), '--http', address, '--eager', '--ttl', '20s', '--apply'];
  const { child, lines } = startSequencer(home, [...nodes, ...own, '--', ...kitProgram(language, SOURCES[language])], {
    bin,
  });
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
  test.each([
    ['this release', 'nothing', true],
    ['bec69701', 'unknown', false],
  ])('under %s → none is kept, changed: %s, the term goes on: %s', async (release, changed, keepsTerm) => {
    const { url, hasLostTerm } = await startLane(keepsTerm ? root : builtRelease(release), language);
    await submit(url, 'bad');
    const { error } = await ask('snapshot', '--http', url);
    expect(error).toMatchObject({ code: 'SNAPSHOT_FAILED', changed, why: expect.stringContaining('JSON') });
    await submit(url, 'good');
    expect(await (await fetch(`${url}/v1/snapshots`)).json()).toEqual({ snapshots: [] });
    expect((await ask('snapshot', '--http', url)).ok).toBe(true);
    await eventually(() => expect(hasLostTerm()).toBe(!keepsTerm));
  });
});
