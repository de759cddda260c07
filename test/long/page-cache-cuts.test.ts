// Many power cuts that lose the page cache, and the control that shows that they would find a missing sync.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { journalPath } from '../../src/adapters/store/journal/checkpoint.js';
import { mayHang } from '../../src/lab/chaos/faults/hung-disk.js';
import type { Lab } from '../support/lab.js';
import { losePageCache } from '../support/store/page-cache-cuts.js';
import { scaled, scaledTimeout } from '../support/scale.js';

const CUTS = scaled(100);

/** The journal's syncs succeed, and do nothing. */
async function skipSyncs(lab: Lab, name: string): Promise<void> {
  const skip = ['-P', journalPath(lab.dataDirectory(name)), '-e', 'trace=fdatasync', '-e', 'inject=fdatasync:retval=0'];
  await once(spawn('strace', ['-f', '-o', '/dev/null', '-p', String(lab.pid(name)), ...skip]).stderr, 'data');
}

test(
  `page cache: lost ${CUTS} times → the store has the item of every receipt`,
  { timeout: scaledTimeout(1_800_000) },
  async (context) => {
    expect(await losePageCache(context, CUTS)).toEqual([]);
  },
);

test.skipIf(!mayHang())('page cache: the control, whose journal is not synced → receipts are lost', async (context) => {
  expect(await losePageCache(context, 3, skipSyncs)).not.toEqual([]);
});
