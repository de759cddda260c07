// @module-tag slow
// At exit Node calls fstat on its open standard descriptors, which blocks while the mount of a log file hangs.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { afterTest, endAllAfterEach, flagsOf, initialise, redis } from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome } from '../../../support/spawn-seq.js';

endAllAfterEach();

const RECORD_OPEN_FILES = `
const fs = require('node:fs');
const isFile = (fd) => { try { return fs.fstatSync(fd).isFile(); } catch { return false; } };
if (process.argv[2] === 'run' && require('node:worker_threads').isMainThread)
  process.on('exit', () => fs.writeFileSync('open.json', JSON.stringify([1, 2].filter(isFile))));
`;

test('SIGTERM → the log file has its last line, and is closed before the exit', { timeout: 120_000 }, async () => {
  const home = newHome();
  const read = (name: string) => readFileSync(join(home, name), 'utf8');
  writeFileSync(join(home, 'record.cjs'), RECORD_OPEN_FILES);
  const nodes = { r1: { url: `redis://127.0.0.1:${(await redis()).port}` } };
  await initialise(nodes);
  const flags = ['--id', 'a', '--store', 'a', '--http', '127.0.0.1:0', '--ttl', '5s', '--node-timeout', '1s'];
  const sequencer = startSequencer(home, [...flagsOf(nodes), ...flags], {
    env: { NODE_OPTIONS: `--require ${join(home, 'record.cjs')}` },
    before: ['sh', '-c', 'exec "$@" > a.log 2>&1', 'sh'],
  });
  afterTest(() => sequencer.child.kill('SIGKILL'));
  await eventually(async () => expect(read('a.log')).toContain('"to":"leader"'));
  expect(await sequencer.stop()).toBe(0);
  expect(JSON.parse(read('open.json'))).toEqual([]);
  expect(JSON.parse(read('a.log').trimEnd().split('\n').at(-1)!)).toMatchObject({ event: 'stopped' });
});
