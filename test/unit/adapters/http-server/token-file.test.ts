// The steps of a rotation follow each other without a pause, so a token file counts from the moment it is written.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { stepFields } from '../../../../src/core/errors/step-lines.js';
import type { SeqError } from '../../../../src/core/errors/errors.js';
import { directFiles } from '../../../../src/adapters/http-server/auth/direct-files.js';
import { TokenFile } from '../../../../src/adapters/http-server/auth/tokens.js';
import { watchTokens } from '../../../../src/adapters/http-server/auth/watch-tokens.js';

test('token file: a change counts at once; an empty file in between, as cp makes it, changes nothing', () => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'token');
  writeFileSync(path, 'token-of-old\n');
  const file = new TokenFile(path);
  const after = (text: string): string[] => {
    writeFileSync(path, text);
    return file.current().map(({ token }) => token);
  };
  expect(after('token-of-old\ntoken-of-new\n')).toEqual(['token-of-old', 'token-of-new']);
  expect(after('')).toEqual(['token-of-old', 'token-of-new']);
  expect(after('token-of-new\n')).toEqual(['token-of-new']);
});

test('token file: the next command makes a missing file, and never writes over one that exists', () => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'a token');
  const nextCommands = (): string[] => {
    try {
      new TokenFile(path);
      return [];
    } catch (error) {
      return stepFields((error as SeqError).steps).next;
    }
  };
  const run = (lines: string[]): unknown => lines.map((line) => spawnSync('sh', ['-c', line]).status === 0);
  const whenMissing = nextCommands();
  expect(run(whenMissing)).toEqual([true]);
  expect([nextCommands(), statSync(path).mode & 0o777]).toEqual([[], 0o600]);
  writeFileSync(path, 'short\n');
  expect([run(nextCommands()), run(whenMissing)]).toEqual([[true], [false]]);
  expect(readFileSync(path, 'utf8')).toBe('short\n');
});

test.each([
  ['a typo', 'token-of-all\n\ntoken-of-new raed:t-*\n', 'see line 3'],
  ['no content', '', 'the file needs at least one token'],
  ['a first token with scopes', 'token-of-all read\n', 'does not have full access'],
  ['no file', undefined, 'cannot be read'],
])('token file: %s while it runs → a warning each minute, until it is corrected', (_, text, said) => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const path = join(folder, 'token');
  writeFileSync(path, 'token-of-all\ntoken-of-old\n');
  const lines: string[] = [];
  onTestFinished(watchTokens(new TokenFile(path), { line: (level, message) => lines.push(`${level} ${message}`) }));
  const within = (seconds: number): string[] => {
    vi.advanceTimersByTime(1000 * seconds);
    return lines.splice(0);
  };
  expect(within(5)).toEqual([]);
  if (text === undefined) rmSync(path);
  else writeFileSync(path, text);
  const warning = expect.stringMatching(new RegExp(`^warn .*${said}`));
  const revoked = expect.stringMatching(/^warn .*has revoked tokens/);
  expect([within(1), within(1), within(60)]).toEqual([[], [warning], [revoked, warning]]);
  writeFileSync(path, 'short\n');
  expect(within(2)).toEqual([expect.stringContaining('see line 1')]);
  writeFileSync(path, 'token-of-all\n');
  expect(within(120)).toEqual([expect.stringMatching(/^info /)]);
});

test.each([
  [' submit,read', false],
  ['submit,read,metrics', false],
  [' read:t-*', false],
  [' submit:,read:', false],
  [' read:t-*, submit', false],
  [' submit,raed', false],
  ['${TENANT_TOKEN} read', false],
  ['{{tenant_token}}', false],
  ['$READER_TOKEN', false],
  ['$(READER_TOKEN) read', false],
  ['%READER_TOKEN%', false],
  ['READER_TOKEN=', false],
  ['undefined read', false],
  ['$ecretPassw0rd', true],
  ['MFRGGZDFMZTWQ2I=', true],
  ['q7_Zr8kPx2Lm9Aw=', true],
  ['reader-token read', true],
  ['submitter,1 submit', true],
  ['tenant:read:9f3a read:t-*', true],
])('token file: the second line %j → holds a token: %s', (line, isToken) => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'token');
  writeFileSync(path, 'token-of-all\n');
  const running = new TokenFile(path);
  writeFileSync(path, `token-of-all\n${line}\n`);
  expect(running.current()).toHaveLength(isToken ? 2 : 1);
  if (isToken) return;
  const refusal = { code: 'HTTP_TOKEN_FILE', exit: 78, message: expect.stringContaining('line 2 ') };
  expect(running.problem()).toMatchObject(refusal);
  expect(() => new TokenFile(path)).toThrow(expect.objectContaining(refusal));
});

test.each([
  ['token-of-all\n# a comment\n', []],
  ['token-of-all\nq7_Zr8kPx2Lm9Aw= read\n', [/^info .*2 tokens/]],
  ['token-of-new\n', [/^info .*1 token$/]],
  ['token-of-all\n\n$ecretPassw0rd\n<your-token> read\nt1-${SUFFIX}\n', [/^info .*4 tokens/, /^warn .*line 3, 4, 5\./]],
])('token file: changed to %j → logs %s', (text, expected) => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const path = join(folder, 'token');
  writeFileSync(path, 'token-of-all\n');
  const lines: string[] = [];
  onTestFinished(watchTokens(new TokenFile(path), { line: (level, message) => lines.push(`${level} ${message}`) }));
  writeFileSync(path, text);
  vi.advanceTimersByTime(10_000);
  expect(lines).toEqual(expected.map((line) => expect.stringMatching(line)));
});

test("token file: the manual's steps, on files without a final newline → both tokens stay apart", () => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = { token: 'token-of-old', 'token.old': 'token-of-old', 'token.new': 'token-of-new' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const section = readFileSync(new URL('../../../../docs/SECURITY.md', import.meta.url), 'utf8').split(
    '## The token',
  )[1]!;
  const after = [...section.matchAll(/```sh\n([^`]*)```/g)].map(([, script]) => {
    spawnSync('sh', ['-ec', script!.replaceAll('/etc/seq/', '').replace('systemctl reload seq-prod', '')], {
      cwd: folder,
    });
    return new TokenFile(join(folder, 'token')).current().map(({ token }) => token.slice(-3));
  });
  expect(after).toEqual([['old', 'new'], ['new', 'old'], ['new']]);
});

const LOADED = 'token-of-peers\ntoken-of-shop submit\ntoken-of-audit read:t-*\n';
const TYPO = 'token-of-typo raed\n';
/** The content, or else the code with which reading fails, and for how long it stays. */
type Write = [content: string | { code: string }, forMs: number];

test.each<[string, Write[], string[]]>([
  ['a line is replaced by a typo', [[`token-of-peers\ntoken-of-shop submit\n${TYPO}`, 3000]], ['peers', 'shop']],
  ['a token is added beside a typo', [[`token-of-new\n${LOADED}${TYPO}`, 3000]], ['peers', 'shop', 'audit']],
  ['a line is wrapped', [[LOADED.replace('audit read', 'audit\nread'), 3000]], ['peers', 'shop']],
  ['a line is commented out', [[LOADED.replace('token-of-shop', '# token-of-shop') + TYPO, 3000]], ['peers', 'audit']],
  ['a scope is added', [[LOADED.replace('submit', 'submit,read') + TYPO, 3000]], ['peers', 'audit']],
  ['the first line is deleted', [[LOADED.replace('token-of-peers', ''), 3000]], ['shop', 'audit']],
  [
    'only white space changes',
    [[LOADED.replaceAll(' ', '\t').replaceAll('\n', ' \r\n') + TYPO, 3000]],
    ['peers', 'shop', 'audit'],
  ],
  ['the file outgrows its limit', [[`token-of-peers\n#${'x'.repeat(2 ** 20)}`, 3000]], ['peers']],
  ['the file is emptied', [['', 3000]], []],
  ['the file is deleted', [[{ code: 'ENOENT' }, 3000]], []],
  ['the file may not be read', [[{ code: 'EACCES' }, 3000]], []],
  ['the disk fails', [[{ code: 'EIO' }, 60_000]], ['peers', 'shop', 'audit']],
  ['the file is empty for a second', [['', 1000]], ['peers', 'shop', 'audit']],
  [
    'an invalid file is rewritten',
    [
      [LOADED + TYPO, 9000],
      ['', 1000],
      [LOADED + TYPO, 9000],
    ],
    ['peers', 'shop', 'audit'],
  ],
  ['an invalid file keeps changing', [1, 2, 3, 4].map((n) => [`token-of-peers\n${TYPO.repeat(n)}`, 700]), ['peers']],
  [
    'a revoked line returns beside a typo',
    [
      ['', 3000],
      [LOADED + TYPO, 3000],
    ],
    [],
  ],
  [
    'the file is corrected',
    [
      ['', 3000],
      [LOADED, 100],
    ],
    ['peers', 'shop', 'audit'],
  ],
])('token file: %s → the accepted tokens', (_, writes, accepted) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let content: Write[0] = LOADED;
  let version = 0;
  const read = (): Buffer => {
    if (typeof content !== 'string') throw Object.assign(new Error('unreadable'), content);
    return Buffer.from(content);
  };
  const file = new TokenFile('tokens', { ...directFiles, version: () => String(version), size: () => 0, read });
  for (const [next, forMs] of writes) {
    content = next;
    version += 1;
    for (let ms = 0; ms < forMs; ms += 100) {
      file.current();
      vi.advanceTimersByTime(100);
    }
  }
  expect(file.current().map(({ token }) => token.slice('token-of-'.length))).toEqual(accepted);
  expect(file.peerToken()).toBe('token-of-peers');
});
