// `--node a,b,c` and SEQ_NODE: where a comma separates nodes, and where it belongs to one address.
import { expect, test } from 'vitest';
import { surroundings } from '../../../../src/cli/cluster/settings.js';
import { contextFromFlags } from '../../../../src/cli/config/context-edit.js';
import { withoutSecrets } from '../../../../src/cli/support/flags/node-url.js';

const ENV = { XDG_CONFIG_HOME: '/nonexistent' };
const READERS = {
  flag: async (text: string) => (await surroundings({ node: [text] }, ENV)).clusterSettings().nodes,
  variable: async (text: string) => (await surroundings({}, { ...ENV, SEQ_NODE: text })).clusterSettings().nodes,
  context: async (text: string) => contextFromFlags('prod', undefined, { node: [text] }).nodes,
};

test.each([
  ['a,b,c', 'redis://a:6379 redis://b:6379 redis://c:6379'],
  ['r1=h:1,r2=h:2,', 'r1=redis://h:1 r2=redis://h:2'],
  ['h:1, h:2', 'redis://h:1 redis://h:2'],
  ['redis://h:1,h:2,rediss://h:3/4', 'redis://h:1 redis://h:2 rediss://h:3/4'],
  ['[::1]:1,[::1]:2', 'redis://[::1]:1 redis://[::1]:2'],
  ['redis://default@h:1,redis://default@h:2', 'redis://h:1 redis://h:2'],
  ['sentinel://s:1,s:2/m', 'sentinel://s:1,s:2/m'],
  [
    'a=sentinel://s:1,s:2/m,b=sentinel://s:1,s:2/n/3,h:1',
    'a=sentinel://s:1,s:2/m b=sentinel://s:1,s:2/n/3 redis://h:1',
  ],
  ['unix:/tmp/a,b.sock', 'unix:/tmp/a,b.sock'],
  ['/tmp/a.sock,r2=unix:/tmp/b?db=1,/tmp/c,h:1', 'unix:/tmp/a.sock r2=unix:/tmp/b?db=1 unix:/tmp/c redis://h:1'],
])('%s', async (text, nodes) => {
  for (const read of Object.values(READERS))
    expect((await read(text)).map(({ id, url }) => (id ? `${id}=${url}` : url)).join(' ')).toBe(nodes);
  expect(withoutSecrets(text)).toBe(text);
});

test.each([
  ['redis://u@h:1,redis://u@h:2', 'u'],
  ['redis://a,b@h:1,redis://a,b@h:2', 'a,b'],
])('%s with a password → both nodes have the user %s', async (text, user) => {
  const { nodes } = (await surroundings({ node: [text] }, { ...ENV, SEQ_PASSWORD: 'p' })).clusterSettings();
  const stored = contextFromFlags('prod', undefined, { node: [text], 'password-env': 'P' }).nodes;
  expect([...nodes, ...stored].map(({ username }) => username)).toEqual(Array(4).fill(user));
});

test.each(['redis://sesame@h:1', 'h:1,r2=rediss://sesame@h:2', 'sentinel://sesame@s:1/m'])(
  '%s without a password → it is refused, and the word is not shown',
  async (text) => {
    for (const read of Object.values(READERS)) {
      const error = await read(text).catch((thrown) => thrown);
      expect(error.code).toBe('BAD_NODE_URL');
      expect(`${error.message} ${JSON.stringify(error)}`).not.toContain('sesame');
    }
  },
);

test.each([
  'redis://u:open,sesame@h:1',
  'h:1,redis://:open,sesame@h:2',
  'redis://u:open/,sesame@h:1,h:2',
  'redis://u:open,r2=sesame@h:1',
  'redis://h:1?password=open,sesame',
  'unix:/s?password=open,/sesame',
])('%s is refused, and no part of the password is shown', async (text) => {
  for (const read of Object.values(READERS)) {
    const error = await read(text).catch((thrown) => thrown);
    expect(error.code).toBe('BAD_NODE_URL');
    expect(`${error.message} ${withoutSecrets(text)}`).not.toMatch(/open|sesame/);
  }
});

test.each([
  [',', 'BAD_NODE_URL'],
  ['h:1,h:x', 'BAD_NODE_URL'],
  ['h:1,redis://H:1', 'DUPLICATE_NODE'],
])('--node %s → %s', async (text, code) => {
  await expect(READERS.flag(text)).rejects.toMatchObject({ code });
});
