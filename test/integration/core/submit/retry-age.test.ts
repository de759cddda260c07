// @module-tag slow
// Everything that sends an item again states the age of its first attempt, and stops when the key may be forgotten.
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { continueSteps } from '../../../../src/cli/submit/continue-steps.js';
import { areKeysRemembered } from '../../../../src/cli/submit/repeated-lines.js';
import type { BatchOrder, DedupWindow, Item, SubmitOutcome } from '../../../../src/core/ports/ports.js';
import { stepTexts } from '../../../../src/core/errors/step-lines.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import { checkRetryAge } from '../../../../src/core/lane/lead/retry-age.js';
import { NOTHING_DONE } from '../../../../src/core/submit/checkpoint.js';
import { SequencerClient } from '../../../../src/index.js';
import { keyed } from '../../../support/states/blocks.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpProxy } from '../../../support/network/http-proxy.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { bin, environment, newHome, runSeq } from '../../../support/spawn-seq.js';

const HOUR_MS = 3_600_000;
const TOO_OLD = { code: 'OUTCOME_UNKNOWN', retryable: false };

class ForgetfulSequencer extends FakeSequencer {
  readonly offers: { keys: string; ageMs: number | undefined }[] = [];
  window: DedupWindow | undefined;

  forget(lengthMs: number): void {
    this.keys.clear();
    this.window = { height: this.height, timestamp: 0, cause: 'count', lengthMs };
  }

  override commit(items: Item[]): SubmitOutcome[] {
    const added = items.filter(({ key }) => !this.keys.has(key!));
    const outcomes = super.commit(items);
    // The fake's blocks hold no keys.
    if (added.length > 0 && this.blocks.pop()) this.push(encodeItems(added));
    return outcomes;
  }

  dedupWindow(): DedupWindow | undefined {
    return this.window;
  }

  override async submitInOrder(items: Item[], { retryAgeMs: ageMs, after }: BatchOrder): Promise<SubmitOutcome[]> {
    if (after !== undefined)
      return items.map(() => ({ outcome: 'refused', reason: 'not-leader', why: 'one at a time' }));
    this.offers.push({ keys: items.map(({ key }) => key).join(' '), ageMs });
    const tooOld = ageMs === undefined ? undefined : checkRetryAge(ageMs, this.window);
    return tooOld ? items.map(() => tooOld) : this.submit(items);
  }
}

async function serve(api: FakeSequencer): Promise<string> {
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ api, listen, maxBlockBytes: 1 << 20, bounds: { closeMs: 100 } });
  onTestFinished(() => server.close());
  return server.url;
}

/** A leader behind a proxy, and a follower that forwards through that proxy. */
async function startLane() {
  const leader = new ForgetfulSequencer();
  const proxy = await startHttpProxy(await serve(leader));
  onTestFinished(() => proxy.close());
  const follower = new FakeSequencer('seq-b');
  follower.state = { role: 'follower', leader: { id: leader.id, epoch: 7, url: proxy.url } };
  const loseNextResponse = (meanwhile?: () => void): void => {
    proxy.spoil = ({ method }) => {
      if (method !== 'POST') return;
      proxy.spoil = () => undefined;
      meanwhile?.();
      throw new Error('the link is cut');
    };
  };
  return { leader, proxy, loseNextResponse, urls: { leader: proxy.url, follower: await serve(follower) } };
}

function connect(url: string): SequencerClient {
  const client = new SequencerClient({ urls: [url] });
  onTestFinished(() => client.close());
  return client;
}

async function post(url: string, headers: Record<string, string> = {}): Promise<unknown[]> {
  const response = await fetch(`${url}/v1/submit`, {
    method: 'POST',
    body: 'x',
    headers: { 'idempotency-key': 'k', ...headers },
  });
  return [response.status, await response.json()];
}

test.each(['leader', 'follower'] as const)(
  'client at the %s: receipt lost, key forgotten → only that call fails',
  async (role) => {
    const { leader, urls, loseNextResponse } = await startLane();
    const client = connect(urls[role]);
    loseNextResponse(() => leader.forget(0));
    await expect(client.submit(['a', 'b'].map((key) => ({ key, data: 'x' })))).rejects.toMatchObject({
      ...TOO_OLD,
      changed: 'unknown',
      next: expect.arrayContaining(['seq trace a --search']),
    });
    await client.submit({ key: 'c', data: 'x' });
    expect(leader.offers.map(({ keys, ageMs }) => [keys, ageMs !== undefined])).toEqual([
      ['a b', false],
      ['a b', true],
      ['c', false],
    ]);
    expect(leader.items.map(({ key }) => key)).toEqual(['a', 'b', 'c']);
  },
);

test('client: an old retry, a recent one and a fresh call wait together → only the old one fails', async () => {
  const { leader, urls } = await startLane();
  leader.forget(HOUR_MS);
  const client = connect(urls.leader);
  const outcomes = await Promise.allSettled([
    client.submit({ key: 'recent', data: 'x' }, { firstSentAt: new Date() }),
    client.submit({ key: 'old', data: 'x' }, { firstSentAt: Date.now() - 2 * HOUR_MS }),
    client.submit({ key: 'fresh', data: 'x' }),
    client.submit({ key: 'invalid', data: 'x' }, { firstSentAt: NaN }),
  ]);
  expect(outcomes).toMatchObject([
    { status: 'fulfilled' },
    { reason: TOO_OLD },
    { status: 'fulfilled' },
    { reason: { code: 'USAGE' } },
  ]);
  expect(leader.offers.map(({ keys }) => keys)).toEqual(['recent old', 'recent', 'fresh']);
});

test('client: a failed call is repeated without firstSentAt → it states its age, until it is told to look', async () => {
  const { leader, urls, loseNextResponse } = await startLane();
  const client = connect(urls.leader);
  const item = { key: 'a', data: 'x' };
  const aborter = new AbortController();
  loseNextResponse(() => aborter.abort());
  await expect(client.submit(item, { signal: aborter.signal })).rejects.toMatchObject({ changed: 'unknown' });
  leader.forget(0);
  await expect(client.submit(item)).rejects.toMatchObject(TOO_OLD);
  expect(leader.items).toHaveLength(1);
  await client.submit(item);
  expect(leader.offers.at(-1)).toEqual({ keys: 'a', ageMs: undefined });
});

test('client: firstSentAt has ten digits → it is Unix seconds', async () => {
  const { leader, urls } = await startLane();
  leader.forget(HOUR_MS);
  const client = connect(urls.leader);
  const submit = (key: string, ageMs: number) =>
    client.submit({ key, data: 'x' }, { firstSentAt: Math.floor((Date.now() - ageMs) / 1000) });
  await submit('recent', 0);
  await expect(submit('old', 2 * HOUR_MS)).rejects.toMatchObject(TOO_OLD);
});

test('client: an attempt that was certainly refused → its retry is fresh', async () => {
  const { leader, urls, proxy } = await startLane();
  leader.forget(0);
  let posts = 0;
  proxy.instead = ({ method }) => (method === 'POST' && ++posts === 1 ? { status: 404 } : undefined);
  await connect(urls.leader).submit({ key: 'a', data: 'x' });
  expect([posts, leader.offers]).toEqual([2, [{ keys: 'a', ageMs: undefined }]]);
});

test('follower: a retry → it adds its own wait, and hands back the refusal without another attempt', async () => {
  const { leader, urls, proxy } = await startLane();
  leader.forget(1000);
  expect(await post(urls.follower, { 'seq-retry-age': '5000' })).toMatchObject([
    504,
    { error: { ...TOO_OLD, dedupWindowMs: 1000 } },
  ]);
  expect(proxy.passed.map(({ headers }) => Number(headers['seq-retry-age']) > 5000)).toEqual([true]);
  for (const age of ['-1', '1.5', '5s', '9'.repeat(16)])
    expect(await post(urls.follower, { 'seq-retry-age': age })).toMatchObject([400, { error: { code: 'MALFORMED' } }]);
});

test('follower: a lost response, then BUSY → the outcome stays unknown', async () => {
  const { leader, urls, loseNextResponse } = await startLane();
  loseNextResponse(() => (leader.intercept = () => [{ outcome: 'refused', reason: 'busy', why: 'full' }]));
  expect(await post(urls.follower)).toMatchObject([504, { error: { code: 'OUTCOME_UNKNOWN', retryable: true } }]);
});

test.each([
  [undefined, undefined],
  [1500, '1.5'],
])('metrics: a window of %s ms → %s', async (lengthMs, expected) => {
  const leader = new ForgetfulSequencer();
  if (lengthMs !== undefined) leader.forget(lengthMs);
  const text = await (await fetch(`${await serve(leader)}/metrics`)).text();
  expect(/^seq_dedup_window_seconds\S* (.*)/m.exec(text)?.[1]).toBe(expected);
});

test.each([
  ['lost', 80, 80],
  ['refused', 75, 0],
])('submit: a request is %s, the keys are forgotten → exit %i, and %i with --resume', async (fate, first, resumed) => {
  const { leader, urls, proxy, loseNextResponse } = await startLane();
  const home = newHome();
  writeFileSync(join(home, 'lines'), 'a\nb\n');
  const submit = ['submit', join(home, 'lines'), '--http', urls.leader, '--key-prefix', 'p', '-o', 'json'];
  const refuse = (): void => void (proxy.instead = ({ method }) => (method === 'POST' ? { status: 404 } : undefined));
  if (fate === 'lost') loseNextResponse(refuse);
  else refuse();
  expect(await runSeq(home, [...submit, '--give-up', '100ms'])).toMatchObject({ code: first });
  proxy.instead = () => undefined;
  leader.forget(0);
  const { code, stdout, stderr } = await runSeq(home, [...submit, '--resume']);
  expect([code, leader.items.length]).toEqual([resumed, 2]);
  expect((stdout + stderr).includes(`seq trace p:1 --search --http ${urls.leader}`)).toBe(fate === 'lost');
});

test('submit --resume is refused → its advice submits the rest of the file, once', async () => {
  const { leader, urls, proxy, loseNextResponse } = await startLane();
  const home = newHome();
  const path = join(home, 'my lines');
  writeFileSync(path, 'a\nb\n');
  const submit = ['submit', path, '--http', urls.leader, '-o', 'json'];
  loseNextResponse(() => (proxy.instead = ({ method }) => (method === 'POST' ? { status: 404 } : undefined)));
  await runSeq(home, [...submit, '--give-up', '100ms']);
  proxy.instead = () => undefined;
  leader.forget(0);
  writeFileSync(path, 'a\nb\nc\nd\n');
  const { code, stdout } = await runSeq(home, [...submit, '--resume']);
  expect(code).toBe(80);
  const pipeline = /tail -n \+NEXT [^"]*/.exec(stdout)?.[0] ?? 'false';
  const script = `seq() { "${process.execPath}" "${bin}" "$@"; }; ${pipeline.replace('NEXT', '3')}`;
  for (let run = 0; run < 2; run++) {
    await promisify(execFile)('sh', ['-c', script], { env: environment(home) });
    expect(leader.items.map(({ text }) => text).join('')).toBe('abcd');
    leader.forget(0);
  }
});

test('submit --resume is refused, and the cluster is known → a pipeline finds the last key on that cluster', () => {
  const checkpoint = { ...NOTHING_DONE, items: 3, last: { height: 7, index: 0, epoch: 1 } };
  const job = { source: { path: '', size: null }, keyPrefix: 'p', lastCheckpoint: () => checkpoint };
  expect(stepTexts(continueSteps(job, {}, { cluster: { c: 'lab' }, lane: 'x' }))).toContainEqual(
    expect.stringContaining(`--from 7 -o ndjson --fields key -c lab --lane x | grep -F '"p:' | tail -n 1`),
  );
});

test.each([
  ['a file', ['lines']],
  ['a file with a key prefix', ['lines', '--key-prefix', 'p']],
  ['a pipe with a key prefix', ['--key-prefix', 'p']],
])('submit: %s again, beyond the window → 76, and --resume adds nothing', async (_, args) => {
  const leader = new ForgetfulSequencer();
  const home = newHome();
  writeFileSync(join(home, 'lines'), 'a\n');
  const submit = [
    'submit',
    ...args.map((arg) => (arg === 'lines' ? join(home, arg) : arg)),
    '--http',
    await serve(leader),
  ];
  const exitOf = async (...flags: string[]) => (await runSeq(home, [...submit, ...flags], { input: 'a\n' })).code;
  await exitOf();
  leader.forget(0);
  expect([await exitOf(), await exitOf('--resume'), leader.items.length]).toEqual([76, 0, 1]);
});

/** Submits `text`, and leaves the state of a run of 0.7.0 that has received the receipts of `acknowledged` only. */
async function submitAsOlderRelease(acknowledged: string, text: string) {
  const leader = new ForgetfulSequencer();
  const home = newHome();
  const path = join(home, 'lines');
  const args = ['submit', path, '--http', await serve(leader), '--key-prefix', 'p', '--resume'];
  const submit = async (content: string): Promise<number | null> => {
    writeFileSync(path, content);
    return (await runSeq(home, args)).code;
  };
  await submit(acknowledged);
  const folder = join(home, 'state', 'seq', 'submit');
  const statePath = join(folder, readdirSync(folder)[0]!);
  const state = {
    ...(JSON.parse(readFileSync(statePath, 'utf8')) as object),
    size: text.length,
    unconfirmed: undefined,
  };
  await submit(text);
  writeFileSync(statePath, JSON.stringify(state));
  return { leader, submit, statePath, home, args, path };
}

test.each([
  ['no receipt', '', 2 * HOUR_MS],
  ['a receipt', 'a\n', 2 * HOUR_MS],
  ['a receipt, in a state file that was written later', 'a\n', 0],
])('submit --resume of an older release with %s, beyond the window → 80 each time', async (_, acknowledged, ageMs) => {
  const { leader, submit, statePath } = await submitAsOlderRelease(acknowledged, 'a\nb\n');
  const writtenAt = new Date(Date.now() - ageMs);
  utimesSync(statePath, writtenAt, writtenAt);
  leader.forget(HOUR_MS);
  expect([await submit('a\nb\nc\n'), await submit('a\nb\nc\n'), leader.items.length]).toEqual([80, 80, 2]);
});

test.each([
  ['no receipt', '', 'a\nb\nc\n'],
  ['a receipt', 'a\n', 'a\nb\nc\n'],
  ['every receipt', 'a\nb\n', 'a\nb\n'],
])('submit --resume of an older release with %s, inside the window → later lines are new', async (_, before, text) => {
  const { leader, submit } = await submitAsOlderRelease(before, 'a\nb\n');
  leader.window = { height: 0, timestamp: 0, cause: 'count', lengthMs: HOUR_MS };
  expect(await submit(text)).toBe(0);
  leader.forget(0);
  expect([await submit('a\nb\nc\nd\n'), leader.items.map((item) => item.text).join('')]).toEqual([0, 'abcd']);
});

test('submit --resume of a file that an older release had finished, beyond the window and the store → it warns, and adds the new lines', async () => {
  const { leader, home, args, path } = await submitAsOlderRelease('a\nb\n', 'a\nb\n');
  leader.forget(HOUR_MS);
  leader.state = { firstHeight: leader.height + 1 };
  writeFileSync(path, 'a\nb\nc\n');
  const { code, stderr } = await runSeq(home, args);
  expect([code, leader.items.map((item) => item.text).join('')]).toEqual([0, 'abc']);
  expect(stderr).toContain('after line 2');
});

const CRLF = (lines: string) => [...lines].map((line) => `${line}\r\n`).join('');
// Three bytes for each character in UTF-8, so the converted text is longer than the file.
const WIDE = (lines: string) =>
  Buffer.from(
    `\ufeff${[...lines].map((line) => `${line}${'語'.repeat(lines[0] === line ? 99 : 1)}\n`).join('')}`,
    'utf16le',
  );
const LF = (lines: string) => CRLF(lines).replaceAll('\r', '');

test.each([
  // The input, the lines with receipts and the committed ones, whether blocks can be read; the exit code, the chain, a warning.
  ['--text', CRLF, 'ab', 'ab', true, 0, 'abc', false],
  ['--text', CRLF, 'ab', 'ab', false, 0, 'abc', true],
  ['--text, resumed once', CRLF, 'a', 'ab', true, 80, 'ab', false],
  ['--text', CRLF, 'a', 'ab', false, 80, 'ab', false],
  ['--text', WIDE, 'ab', 'ab', true, 0, 'abc', false],
  ['--text', WIDE, 'a', 'ab', false, 80, 'ab', false],
  ['a pipe', LF, 'ab', 'ab', true, 0, 'abc', false],
  ['a pipe', LF, '', '', true, 0, 'abc', false],
  ['a pipe', LF, 'a', 'ab', true, 80, 'ab', false],
  ['a pipe', LF, '', 'a', true, 80, 'a', false],
  ['a pipe', LF, 'ab', 'ab', false, 0, 'abc', true],
])('submit --resume of an older release, %s (%#), beyond the window', async (...row) => {
  const [kind, form, acknowledged, committed, isReadable, ...expected] = row;
  const leader = new ForgetfulSequencer();
  const home = newHome();
  const args = ['submit', '--http', await serve(leader), '--key-prefix', 'p', '--resume'];
  const submit = (lines: string) => {
    if (kind === 'a pipe') return runSeq(home, args, { input: form(lines) as string });
    writeFileSync(join(home, 'lines'), form(lines));
    return runSeq(home, [...args, '--text', join(home, 'lines')]);
  };
  await submit(acknowledged);
  const folder = join(home, 'state', 'seq', 'submit');
  const statePath = join(folder, readdirSync(folder)[0]!);
  const state = JSON.parse(readFileSync(statePath, 'utf8'));
  await submit(committed);
  const size = kind === 'a pipe' ? null : form(kind === '--text' ? committed : acknowledged).length;
  writeFileSync(statePath, JSON.stringify({ ...state, size, unconfirmed: undefined }));
  leader.forget(HOUR_MS);
  if (!isReadable) leader.state = { firstHeight: leader.height + 1 };
  const { code, stderr } = await submit('abc');
  const chain = leader.items.map(({ text }) => text[0]).join('');
  expect([code, chain, stderr.includes('a second time')], stderr).toEqual(expected);
});

test('submit --resume of an older release, whose own lines overrun the window → it finishes', async () => {
  const { leader, submit } = await submitAsOlderRelease('a\n', 'a\nb\n');
  leader.intercept = () => void (leader.window = { height: 1, timestamp: 0, cause: 'count', lengthMs: 0 });
  expect([await submit(`a\nb\n${'x\n'.repeat(12_000)}`), leader.items.length]).toEqual([0, 12_002]);
});

test.each([
  // Block 10 was evicted 1 s ago.
  ['a rerun inside the window', [11, 12], [], false],
  ['a rerun whose first lines are forgotten', [10, 12], [], true],
  ['a rerun after an old attempt without receipts', [], [{ lastItem: 1, sentAtWallMs: 0 }], true],
  ['a rerun after a run that sent nothing', [], [], false],
])('submit: the keys of %s', (_name, heights, unconfirmed, areForgotten) => {
  const [first = null] = heights.map((height) => ({ height, index: 0, epoch: 1 }));
  const areRemembered = areKeysRemembered({ first, unconfirmed }, { evictedHeight: 10, lengthMs: 1000 }, 5000);
  expect(areRemembered).toBe(!areForgotten);
});

test('trace: a forgotten key → not called missing, and --search finds it unless its block is trimmed', async () => {
  const leader = new ForgetfulSequencer();
  for (let height = 1; height <= 200; height++)
    leader.push(encodeItems([{ data: Buffer.from('x') }, ...keyed(`k${height}`)]));
  leader.forget(5000);
  const url = await serve(leader);
  const trace = async (...args: string[]) => {
    const { code, stdout } = await runSeq(newHome(), ['trace', ...args, '--http', url, '-o', 'json']);
    return { code, ...(JSON.parse(stdout) as { data: object }).data };
  };
  const absent = { code: 1, state: 'absent', dedupWindowMs: 5000 };
  expect(await trace('k8')).toMatchObject({
    ...absent,
    mayBeForgotten: true,
    next: [`seq trace k8 --search --http ${url}`],
  });
  expect(await trace('k8', '--search')).toMatchObject({ code: 0, item: { height: '8', index: 1 } });
  expect(await trace('other', '--search')).toMatchObject({ ...absent, mayBeForgotten: false });
  leader.floor = leader.blocks.splice(0, 8).length;
  expect(await trace('k8', '--search')).toMatchObject({ ...absent, mayBeForgotten: true });
});

test('trace --search: a key that was used again after it was forgotten → its newest item', async () => {
  const leader = new ForgetfulSequencer();
  for (const key of ['a', 'b', 'a', 'c']) leader.push(encodeItems(keyed(key)));
  leader.forget(5000);
  const { stdout } = await runSeq(newHome(), ['trace', 'a', '--search', '--http', await serve(leader), '-o', 'json']);
  expect(JSON.parse(stdout)).toMatchObject({ data: { item: { height: '3' } } });
});
