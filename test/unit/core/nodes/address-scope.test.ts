// Which addresses a sequencer uses. The node `listed` is in its list, and its store remembers `old`.
import { expect, test, vi } from 'vitest';
import type { NodePort } from '../../../../src/core/ports/ports.js';
import { AddressScope } from '../../../../src/core/nodes/discovery/address-scope.js';

function scopeBeside(isConfined: boolean, admission: string, cluster: string, member: string) {
  const line = vi.fn();
  const scope = new AddressScope(['listed'], { isConfined, cluster: 'c', urls: ['old'] }, { line });
  const config = `1.0 dedup-ms=1 dedup-items=1 max-block=1024 | r1=n@listed r2=n@${member}`;
  const value = { admission, cluster, config, sequencers: [{ url: 'http://leader' }] };
  const open = (url: string) => {
    const port = {
      id: 'r2',
      url,
      call: async () => ({ outcome: 'accepted', value }),
      moveTo: (to: string) => void (port.url = to),
    };
    return scope.restrict(port as unknown as NodePort);
  };
  return { open, logged: () => line.mock.calls.map(([, , fields]) => fields as unknown) };
}

const inspect = (port: NodePort) => port.call({ script: 'inspect' }, 100);

test.each([
  ['an original store beside a dump', false, 'restarted', 'c.1', 'old', true, 'http://leader'],
  ['a copy beside a dump', true, 'restarted', 'c.1', 'old', false, ''],
  ['a copy beside another cluster', true, 'admitted', 'x.1', 'old', false, ''],
  ['a copy beside its cluster', true, 'admitted', 'c.1', 'old', true, 'http://leader'],
  ['a copy beside a drill that was recovered meanwhile', true, 'admitted', 'c.2', 'new', false, 'http://leader'],
])('address scope: %s', async (_, isConfined, admission, cluster, member, usesOld, leaderUrl) => {
  const { open } = scopeBeside(isConfined, admission, cluster, member);
  const listed = open('listed');
  const old = open('old');
  expect(await inspect(listed)).toMatchObject({ value: { sequencers: [{ url: leaderUrl }] } });
  expect((await inspect(old)).outcome).toBe(usesOld ? 'accepted' : 'unknown');
  listed.moveTo!('old');
  expect(listed.url).toBe(usesOld ? 'old' : 'listed');
});

test('address scope: unlisted addresses are used repeatedly → each is logged once, with its source', async () => {
  const { open, logged } = scopeBeside(false, 'admitted', 'c.1', 'new');
  await inspect(open('listed'));
  for (const url of ['old', 'new', 'old', 'new']) open(url);
  expect(logged()).toMatchObject([
    { event: 'address', url: 'old', used: true, source: expect.stringContaining('store') },
    { event: 'address', url: 'new', used: true, source: expect.stringContaining('listed') },
  ]);
});
