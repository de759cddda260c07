import { expect, test } from 'vitest';
import { sequencerUrl } from '../../../../src/cli/support/flags/sequencer-url.js';

const TOKEN = { token: 't', tls: {} };

test.each([
  ['http://10.0.0.5:7070', TOKEN, 'http://10.0.0.5:7070'],
  ['10.0.0.5:7070', { tls: {} }, 'http://10.0.0.5:7070'],
  ['seq-a:7070', { token: 't', tls: { ca: 'pem' } }, 'https://seq-a:7070'],
  ['localhost:7070', TOKEN, 'http://localhost:7070'],
  ['[::1]:7070', TOKEN, 'http://[::1]:7070'],
  ['0.0.0.0:7070', TOKEN, 'http://127.0.0.1:7070'],
  [':7070', TOKEN, 'http://127.0.0.1:7070'],
  ['7070', TOKEN, 'http://127.0.0.1:7070'],
])('--http %s with %j is %s', (address, access, url) => expect(sequencerUrl(address, access)).toBe(url));

test.each(['10.0.0.5:7070', 'seq-a:7070', '127.0.0.1.example:7070', 'seq-a', 'localhost:99999'])(
  '--http %s with a token is refused',
  (address) => expect(() => sequencerUrl(address, TOKEN)).toThrow(expect.objectContaining({ code: 'USAGE' })),
);
