// `kill -9` at random moments of a backup, a restore and a trim loses nothing. KILLS is the number of kills of
// each kind.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readCatalog } from '../../src/core/backup/catalog/catalog.js';
import { headOf } from '../../src/core/backup/catalog/holdings.js';
import { folderTarget } from '../../src/adapters/backup/folder-target.js';
import { verifyBackup } from '../../src/core/backup/verify/verify.js';
import { compileProgram } from '../support/compile.js';
import { CHURN, blocksFrom } from '../support/store/churn-chain.js';
import { openStore } from '../support/store/open-store.js';
import { scaled } from '../support/scale.js';

const KILLS = scaled(20, 2);
const LIMIT_MS = 60_000 + KILLS * 10_000;
const BLOCKS = 1500;
/** The job `trim` prints a line for every five blocks. */
const LINES_UNTIL_TRIMMED = (2 * CHURN.keepBlocks) / 5;
const base = mkdtempSync(join(tmpdir(), 'seq-kills-'));
const at = (name: string): string => join(base, name);
let program: string;

/** Runs a job of the program. With `withinMs`, it is killed at a random moment after it has printed `afterLines`. */
async function run(
  args: string[],
  withinMs?: number,
  afterLines = 1,
): Promise<{ killed: boolean; ms: number; said: string[] }> {
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  const begun = new Promise<void>((resolve) =>
    child.stdout.on('data', (text) => {
      output += text;
      if (output.split('\n').length > afterLines) resolve();
    }),
  );
  const closed = once(child, 'close');
  await Promise.race([begun, closed]);
  const begunAt = performance.now();
  if (withinMs !== undefined) void setTimeout(Math.random() * withinMs).then(() => child.kill('SIGKILL'));
  const [code, signal] = await closed;
  expect(signal ?? code).toBeOneOf([0, 'SIGKILL']);
  return { killed: signal !== null, ms: performance.now() - begunAt, said: output.split('\n').slice(1, -1) };
}

/** Every block from the first to the head is sound and linked, and every key of the window is remembered. */
async function expectWhole(dir: string): Promise<{ first: number; head: number }> {
  const store = await openStore({ dir, ...CHURN });
  try {
    const first = store.first();
    const { height: head } = store.head();
    for (let height = first; height < head; height++)
      expect(store.get(height + 1)!.parent).toBe(store.get(height)!.hash);
    for (let height = Math.max(1, head - CHURN.keepItems + 1); height <= head; height++)
      expect(store.receipt(`k${height}`)).toMatchObject({ height });
    return { first, head };
  } finally {
    await store.close();
  }
}

beforeAll(async () => {
  program = compileProgram('test/support/store/churn-program.ts');
  const store = await openStore({ dir: at('store'), ...CHURN });
  await Promise.all(blocksFrom(store.head(), BLOCKS).map((block) => store.append(block)));
  await store.close();
}, LIMIT_MS);
afterAll(() => [base, program].forEach((path) => rmSync(path, { recursive: true, force: true })));

test(
  'kill -9: of a backup → what is there is sound, and the next run completes it',
  async () => {
    const job = ['backup', at('store'), at('killed')];
    const { ms } = await run(job);
    const target = folderTarget(at('killed'));
    const soundUpTo = async (): Promise<number> => {
      const catalog = await readCatalog(target);
      expect(await verifyBackup(catalog, { signal: new AbortController().signal, progress() {} })).toEqual([]);
      return catalog.chains[0] ? headOf(catalog.chains[0]) : 0;
    };
    for (let kills = 0; kills < KILLS;) {
      if ((await soundUpTo()) === BLOCKS) rmSync(at('killed'), { recursive: true });
      if ((await run(job, ms)).killed) kills++;
    }
    await run(job);
    expect(await soundUpTo()).toBe(BLOCKS);
  },
  LIMIT_MS,
);

test(
  'kill -9: of a restore → there is no store or a whole one, and the next run makes it',
  async () => {
    await run(['backup', at('store'), at('backup')]);
    const job = ['restore', at('restored'), at('backup')];
    const { ms } = await run(job);
    const isThere = (): boolean => existsSync(join(at('restored'), 'lanes.mdb'));
    for (let kills = 0; kills < KILLS;) {
      if (isThere()) {
        expect(await expectWhole(at('restored'))).toEqual({ first: 1, head: BLOCKS });
        rmSync(at('restored'), { recursive: true });
      }
      if ((await run(job, ms)).killed) kills++;
    }
    if (!isThere()) await run(job);
    expect(await expectWhole(at('restored'))).toEqual({ first: 1, head: BLOCKS });
  },
  LIMIT_MS,
);

test(
  'kill -9: of a store that appends and trims → it opens with every synced block that was to be kept',
  async () => {
    let first = 1;
    for (let kills = 0; kills < KILLS; kills++) {
      // On a busy machine, opening the store takes all of the 400 ms. So every other kill waits for the first trims.
      const { said } = await run(['trim', at('trimmed')], 400, kills % 2 === 0 ? LINES_UNTIL_TRIMMED : 1);
      const held = await expectWhole(at('trimmed'));
      expect(held.head).toBeGreaterThanOrEqual(Number(said.at(-1) ?? 0));
      expect(held.first).toBeGreaterThanOrEqual(first);
      expect(held.first).toBeLessThanOrEqual(Math.max(1, held.head - CHURN.keepBlocks + 1));
      ({ first } = held);
    }
    expect(first).toBeGreaterThan(1);
  },
  LIMIT_MS,
);
