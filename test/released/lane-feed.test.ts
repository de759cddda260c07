// @module-tag slow
// The clients and sequencers of the previous release and of this build share a consumer's cursors and checkpoint.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS, releasedBin } from '../../scripts/releases.mjs';
import { saveCursor } from '../../src/client/lane-feed.js';
import * as current from '../../src/index.js';
import { LONG_MS } from '../support/stories/fleet-operator.js';
import { afterTest, flagsOf, redis } from '../support/live-sequencers.js';
import { eventually } from '../support/patience.js';
import { startSequencer } from '../support/sequencer-process.js';
import { bin, newHome, runSeq } from '../support/spawn-seq.js';

test('each client at each sequencer → every item once, and no problem', { timeout: 2 * LONG_MS }, async () => {
  const released = (await import(join(builtRelease(PREVIOUS), 'dist/index.js'))) as typeof current;
  const home = newHome();
  const nodes = [...flagsOf({ r1: await redis(), r2: await redis(), r3: await redis() }), '--node-timeout', '2s'];
  await runSeq(home, ['cluster', 'init', ...nodes], { bin: releasedBin(PREVIOUS) });
  const tokens = join(home, 'tokens');
  writeFileSync(tokens, 'own-token submit,read,metrics,lanes:*\ntenant-token read:t-*\n', { mode: 0o600 });
  const start = (id: string, program: string): Promise<string> => {
    const flags = ['--id', id, '--lanes', '*', '--eager', '--ttl', '10s', '--http', '127.0.0.1:0'];
    const sequencer = startSequencer(newHome(), [...flags, '--http-token-file', tokens, ...nodes], { bin: program });
    afterTest(() => sequencer.child.kill('SIGKILL'));
    return sequencer.url();
  };
  const [oldUrl, newUrl] = await Promise.all([start('old', releasedBin(PREVIOUS)), start('new', bin)]);
  const writer = new current.SequencerClient({ urls: [newUrl], token: 'own-token', giveUpMs: LONG_MS });
  afterTest(() => writer.close());
  await writer.addLane('t-open');

  const cursors = new Map<string, string>();
  const turns = [
    [released, oldUrl],
    [released, newUrl],
    [current, oldUrl],
    [current, newUrl],
  ] as const;
  for (const [turn, [{ SequencerClient }, url]] of turns.entries()) {
    const lane = `t-${turn}`;
    await writer.addLane(lane);
    for (const name of [lane, 't-open']) await writer.lane(name).submit({ key: lane, data: 'x' });
    await writer.removeLane(lane);
    const seen: string[] = [];
    // This token narrows the pattern, so the sequencer sends a notice.
    const client = new SequencerClient({ urls: [url], token: 'tenant-token' });
    await eventually(async () => {
      for await (const event of client.followLanes('*', { cursors, follow: false })) {
        if (event.type !== 'problem') saveCursor(cursors, event);
        else if (event.retryable) continue;
        if (event.type !== 'checkpoint') seen.push(`${event.lane} ${event.type}`);
      }
      expect(seen.sort()).toEqual([`${lane} complete`, `${lane} item`, 't-open item']);
      expect([...cursors.keys()].sort()).toEqual(['*', 't-open']);
    });
  }

  const tenant = join(home, 'tenant');
  writeFileSync(tenant, 'tenant-token', { mode: 0o600 });
  const tail = ['stream', 'tail', '--lanes', '*', '--peer', newUrl, '--http-token-file', tenant, '-o', 'json'];
  const { stdout } = await runSeq(home, [...tail, ...nodes]);
  expect(JSON.parse(stdout)).toMatchObject({ error: null, warnings: [expect.stringContaining('t-*')] });
});
