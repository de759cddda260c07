// @module-tag slow
// The page of one height in `seq watch`, and the prompt that leads to it.
import { afterEach, expect, test, vi } from 'vitest';
import { comparisonLines } from '../../../src/core/compare/comparison-lines.js';
import type { BlockVersion, HeightComparison } from '../../../src/core/compare/types.js';
import { currentPage, type WatchSetup } from '../../../src/tui/model/state.js';
import { fleet } from '../../support/states/fleet-overview.js';
import { HEALTHY, WatchScreen } from '../../support/terminal/watch-screen.js';
import { hash } from '../../support/terminal/watch-states.js';

// Loads React as it is shipped. Its development build takes twice the time.
vi.hoisted(() => vi.stubEnv('NODE_ENV', 'production'));
vi.unstubAllEnvs();

const ESC = '\u001b';
const PAGE_DOWN = `${ESC}[6~`;
const DIVERGED = 'x9@3 x9@3 y9@2e3';
let screen: WatchScreen;
afterEach(() => screen.close());

/** B has lost, and none of its 60 items is in the chain. */
function comparisonAt(height: number): HeightComparison {
  const version = (name: string, letter: string, state: BlockVersion['state']): BlockVersion => ({
    name, state, height, hash: hash(letter, height), parent: '', timestamp: 1, writer: 'seq-a', size: 10, itemCount: 60,
    holders: [{ name: `r${name}`, place: 'stream', epoch: 3, note: '' }], data: new Uint8Array(),
  }); // prettier-ignore
  const items = Array.from({ length: 60 }, (_, index) => ({ index, key: `pay-${index}`, fate: 'absent' as const }));
  const counts = { committed: 0, 'key-reused': 0, absent: 60, undecided: 0, unknown: 0 };
  const loser = { ...version('B', 'y', 'uncommitted'), fates: { searched: null, counts, items } };
  return { height, committed: 'A', versions: [version('A', 'x', 'committed'), loser], unread: [] };
}

function open(words = HEALTHY, setup?: Partial<WatchSetup>): WatchScreen {
  screen = new WatchScreen(setup).probe(words);
  screen.compare = comparisonAt;
  return screen;
}

/** The second call waits for what the keys have requested. */
const press = (keys: string): Promise<string> => screen.press(keys).then(() => screen.press());

test('paging at 80x24 shows every line of the comparison in full', async () => {
  open(DIVERGED);
  const frames = [await press('d')];
  expect(frames[0]).toMatch(/HEIGHT 9 \(lines 1-\d+ of \d+ v\).*R repair +j PgDn scroll/s);
  for (let page = 0; page < 6; page += 1) frames.push(await press(PAGE_DOWN));
  const lines = comparisonLines(comparisonAt(9), { width: 76, maxItems: 60 }).map(({ text }) => text);
  expect(lines.filter((line) => !frames.join().includes(line))).toEqual([]);
  expect(await press('gjjk')).toContain('lines 2-');
  expect(await press('G')).toContain(`-${lines.length} of ${lines.length})`);
});

test.each([
  ['d/pay-44\r', /1 found.*pay-44/s],
  ['d/pay-5\rn', /11 found.*pay-50/s],
  ['d/nothing\r', /not found.*Block 9/s],
  ['d<<>', /overview > height 8.*Block 8/s],
  [`d<<${ESC}`, /NODES/],
])('the keys %j → %s', async (keys, expected) => {
  open(DIVERGED);
  expect(await press(keys)).toMatch(expected);
});

test('payloads are read again after a repair or the key r, and not at every poll', async () => {
  open(DIVERGED);
  await press('d');
  await screen.probe(DIVERGED).press();
  const count = (): number => screen.calls.filter((call) => call === 'compare 9').length;
  expect(count()).toBe(1);
  for (const head of [9, 10, 11]) await screen.probe(`x${head}@3 x${head}@3 x${head}@3`).press();
  expect(count()).toBe(2);
  await press('r');
  expect(count()).toBe(3);
});

test('the blocks cannot be read → the page says why, and the watch goes on', async () => {
  open(DIVERGED).compare = () => {
    throw new Error('no node responds');
  };
  expect(await press('d')).toMatch(/no node responds; press r/);
});

test.each([
  [DIVERGED, 'RAB', ['seq repair -c lab']],
  ['x10@3 y10@3 x9@3', 'B', [`seq repair --choose-block ${hash('y', 10).slice(0, 16)} -c lab`]],
])('the nodes show %s, and the keys are %s → %j', async (words, keys, commands) => {
  open(words, { allowsActions: true });
  await press('d');
  await press(keys);
  expect(screen.calls.filter((call) => call.startsWith('seq'))).toEqual(commands);
});

test.each([
  ['3', { view: 'height', height: 3 }, /Block 3 has/],
  ['height 3', { view: 'height', height: 3 }, /Block 3 has/],
  ['pay-30', { view: 'height', height: 7 }, /1 found.*pay-30.*pay-30 is committed as item 30 of block 7/s],
  ['eu', { view: 'overview', scope: 'eu' }, /\[lab:eu\]/],
  ['lane eu', { view: 'overview', scope: 'eu' }, /\[lab:eu\]/],
  ['_default', { view: 'overview', scope: '' }, /NODES/],
  ['', { view: 'overview' }, /q quit/],
  ['0', { view: 'overview' }, /0 is not a height.*:0_/s],
  ['99999999999999999999', { view: 'overview' }, /is not a height/],
  ['key 3', { view: 'overview' }, /3 is absent.*:key 3_/s],
  ['key eu', { view: 'overview' }, /eu is absent/],
  ['lane us', { view: 'overview' }, /no responding node holds a lane us/],
  ['ctx test', { view: 'overview' }, /there is no context test; the config file has lab, prod/],
  ['qaR\t', { view: 'overview' }, /qaR is absent/],
])('the prompt gets %j → %j', async (text, page, expected) => {
  open();
  expect(await press(`:${text}\r`)).toMatch(expected);
  expect(currentPage(screen.store.state)).toMatchObject(page);
  expect(screen.calls.filter((call) => !call.startsWith('compare'))).toEqual([]);
});

test.each(['prod', 'context prod'])('the prompt gets %j → that context is opened', async (text) => {
  open();
  await press(`:${text}\r`);
  expect(screen.calls).toEqual(['context prod']);
});

test('the prompt takes a paste and a correction, and Esc closes it', async () => {
  open();
  await press(':');
  screen.store.dispatch({ type: 'paste', text: 'pay-31' });
  expect(await press('\r')).toContain('pay-31 is absent');
  expect(await press('\u007f0\r')).toContain('HEIGHT 7');
  expect(await press(`:x${ESC}`)).not.toContain('Esc cancel');
});

test('in a fleet, a height needs a lane, and one lane replaces another', async () => {
  open(HEALTHY, { roots: [null] }).survey(fleet(3));
  expect(await press(':5\r')).toContain('go to a lane first');
  await press(':tile-0001\r');
  await press(':tile-0002\r');
  expect(screen.store.state.stack.map(({ scope }) => scope)).toEqual([null, 'tile-0002']);
});
