// @module-tag slow
// Config, token, password and lanes files in the forms in which editors save them.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TokenFile } from '../../../../src/adapters/http-server/auth/tokens.js';
import { addressOf } from '../../../../src/cli/cluster/address.js';
import { laneNames } from '../../../../src/cli/command/lane-names.js';
import { readConfig } from '../../../../src/cli/config/file.js';
import { endAllAfterEach, redis } from '../../../support/live-sequencers.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const utf16 = (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le');
const FORMS: [string, (text: string) => Buffer | string][] = [
  ['UTF-16 LE', utf16],
  ['UTF-16 BE', (text) => utf16(text).swap16()],
  ['UTF-8 with a byte-order mark', (text) => `\ufeff${text}`],
  ['CR LF', (text) => text.replaceAll('\n', '\r\n')],
  ['CR', (text) => text.replaceAll('\n', '\r')],
  ['CR, and a line that was appended', (text) => text.replace('\n', '\r')],
];

function saved(content: Buffer | string): string {
  const path = join(newHome(), 'file');
  writeFileSync(path, content);
  return path;
}

test.each(FORMS)('config, token and lanes files in %s → the same content', async (_, form) => {
  const config = '# café\ncurrent: prod\ncontexts:\n  prod:\n    nodes:\n      - url: redis://10.0.0.1:6379\n';
  expect(await readConfig(saved(form(config)))).toEqual(await readConfig(saved(config)));
  const tokens = new TokenFile(saved(form('# ours\nfirst-token\n# name: café\nsecond-token read\n'))).current();
  expect(tokens.map(({ token, scopes }) => `${token} ${scopes.length}`)).toEqual(['first-token 3', 'second-token 1']);
  expect(laneNames([], saved(form('# tenants\na\nb\n')))).toEqual(['a', 'b']);
});

test.each([
  ['UTF-16 LE', utf16('pässword\n'), 'pässword'],
  ['UTF-16 BE', utf16('pässword\n').swap16(), 'pässword'],
  // Redis may have these very bytes as its password.
  ['a CR at its end', 'password\r', 'password\r'],
  ['a byte-order mark of UTF-8', '\ufeffpassword\n', '\ufeffpassword'],
])('a password file with %s → its value', async (_, content, password) => {
  const node = { id: 'r1', url: 'redis://127.0.0.1:1', passwordFile: saved(content) };
  expect(await addressOf(node, 'r1', {})).toMatchObject({ password });
});

test('a password is rejected because of a CR → the error names the CR', async () => {
  const { url } = await redis(['--requirepass', 'password']);
  const env = { SEQ_PASSWORD_FILE: saved('password\r') };
  const { stdout } = await runSeq(newHome(), ['status', '--node', url, '--node-timeout', '5s', '-o', 'json'], { env });
  expect(JSON.parse(stdout).error).toMatchObject({ code: 'NODE_DENIED', message: expect.stringContaining('(CR)') });
});
