// A recovery and a repair read the store of a running sequencer that needs a token.
import { expect, onTestFinished, test } from 'vitest';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TokenFile } from '../../../../src/adapters/http-server/auth/tokens.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { gather } from '../../../../src/core/change/recovery/gather.js';
import { askStores, refuseSilentStores } from '../../../../src/core/change/repair/store-copies.js';
import { peerArchive } from '../../../../src/core/read/tail-peer.js';
import { stepsToGainAccess } from '../../../../src/core/sequencer-api/access-denial.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { newHome } from '../../../support/spawn-seq.js';

const { signal } = new AbortController();

async function startFollower(): Promise<string> {
  const file = join(newHome(), 'tokens');
  writeFileSync(file, 'secret-peers\nsecret-shop submit\n');
  const tokens = new TokenFile(file);
  const api = Object.assign(new FakeSequencer(), { state: { role: 'follower' } });
  api.push(Buffer.from('x'));
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ api, listen, maxBlockBytes: 1 << 20, tokens: () => tokens.current() });
  onTestFinished(() => server.close());
  return server.url;
}

test.each([
  [undefined, 'token'],
  ['secret-typo', 'token'],
  ['secret-shop', 'token'],
  ['secret-peers', undefined],
] as const)('a command with the token %s → the denial %s', async (token, denial) => {
  const url = await startFollower();
  const asking = { nodes: [], readers: [], peers: [url], limitMs: 100, clock: systemClock, signal, http: { token } };
  expect((await gather(asking)).stores.map((one) => one.denial)).toEqual([denial]);

  const archive = peerArchive('seq-a', url, { token, limitMs: 2000 });
  const copies = await askStores([archive], { sequencers: [], absent: [] }, [1], signal);
  const refuse = (): string[] => refuseSilentStores(copies, 'undecided', {});
  if (denial === undefined) return expect(refuse()).toEqual([]);
  const steps = [...stepsToGainAccess([{ denial }]), { kind: 'advice', text: '--without-store seq-a' }];
  expect(refuse).toThrow(expect.objectContaining({ code: 'STORE_SILENT', steps }));
});

test('a posted head stands for a sequencer that denies access → the evidence keeps the denial', async () => {
  const url = await startFollower();
  const seat = { name: 'seq-a', host: 'there', dir: '/a', isRunning: true };
  const head = { cluster: 'test.1', height: 1, hash: 'a'.repeat(64), config: '', provenance: undefined };
  const known = [{ seat, url, posted: { lanes: [''], heads: new Map([['', head]]) } }];
  const { stores } = await gather({
    nodes: [],
    readers: [],
    peers: [],
    limitMs: 100,
    clock: systemClock,
    signal,
    known,
  });
  expect(stores).toMatchObject([{ id: 'seq-a', isHeadOnly: true, denial: 'token' }]);
});
