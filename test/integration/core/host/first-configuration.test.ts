// @module-tag slow
// Nodes without a configuration get one only from `seq cluster upgrade --adopt-nodes`. On real servers and processes.
import { expect, test } from 'vitest';
import { RedisNode } from '../../../../src/adapters/redis/node.js';
import { parseConfiguration } from '../../../../src/core/protocol/configuration.js';
import { ChainWriter } from '../../../support/store/chain-writer.js';
import {
  afterTest,
  endAllAfterEach,
  flagsOf,
  redis,
  start,
  view,
  type Nodes,
} from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const CLUSTER = 'c0ffee00beefcafe.1';

/** Five admitted nodes without a configuration, as version 0.1.0 left them. */
async function formerCluster(): Promise<Nodes> {
  const ids = ['r1', 'r2', 'r3', 'r4', 'r5'];
  const servers = await Promise.all(ids.map(() => redis()));
  const ports = servers.map(
    ({ url }, i) => new RedisNode({ id: ids[i]!, url, identity: { cluster: CLUSTER, lane: '' } }),
  );
  afterTest(() => Promise.all(ports.map((port) => port.close())));
  await new ChainWriter(ports, CLUSTER).bootstrap();
  return Object.fromEntries(ids.map((id, i) => [id, servers[i]!]));
}

/** What a command says, with its exit code. */
async function said(nodes: Nodes, ...words: string[]): Promise<string> {
  const wide = { env: { COLUMNS: '200' } };
  const ran = await runSeq(newHome(), [...words, ...flagsOf(nodes), '--node-timeout', '2s'], wide);
  return `${ran.code} ${ran.stdout}`;
}

async function codeOf(nodes: Nodes, ...words: string[]): Promise<string | undefined> {
  const ran = await runSeq(newHome(), [...words, ...flagsOf(nodes), '--node-timeout', '2s', '--json']);
  return /"code": ?"(\w+)"/.exec(ran.stdout + ran.stderr)?.[1];
}

const only = (nodes: Nodes, ...ids: string[]): Nodes => Object.fromEntries(ids.map((id) => [id, nodes[id]!]));
const SETTINGS = ['--dedup-window', '48h', '--dedup-items', '5000', '--max-block-bytes', '1MiB'];
const ADOPT = ['cluster', 'upgrade', '--yes', '--adopt-nodes', ...SETTINGS];
const configurations = (nodes: Nodes) =>
  Promise.all(Object.values(nodes).map(async (node) => (await view(node)).config.split(' ')[0]));

/** Version 0.0 lasts only until the leader has recorded its producer, so this waits for the version after it. */
const producerNoted = (nodes: Nodes) =>
  until('all nodes to note the producer', async () => {
    const all = await Promise.all(
      Object.values(nodes).map(async (one) => parseConfiguration((await view(one)).config)),
    );
    return all.every((one) => one?.settings.producer) ? all : undefined;
  });

test('nothing starts or changes until all nodes are adopted with their settings', async () => {
  const nodes = await formerCluster();
  const early = await start('a', only(nodes, 'r1', 'r2', 'r3'));
  await until('the refusal', async () => early.ended() ?? undefined);
  expect(early.log.join('\n')).toMatch(/FORMAT_TOO_LOW.*seq cluster upgrade/s);
  for (const words of ['resume', 'stepdown --yes', 'lane add tile'])
    expect(await codeOf(nodes, ...words.split(' ')), words).toBe('FORMAT_TOO_LOW');
  expect(await said(nodes, 'status')).toContain('seq cluster upgrade');
  expect(await codeOf(nodes, 'cluster', 'upgrade', '--yes')).toBe('EXPECTATION');
  expect(await codeOf(nodes, ...ADOPT.slice(0, -2))).toBe('EXPECTATION');
  expect(await configurations(nodes)).toEqual(['', '', '', '', '']);

  expect(await said(nodes, ...ADOPT)).toMatch(/^0 /);
  const c = await start('c', nodes);
  await until('c to lead', c.leads);
  const noted = await producerNoted(nodes);
  for (const one of noted) expect(one!.members.map(({ id }) => id)).toEqual(Object.keys(nodes));
  const again = await start('a', only(nodes, 'r1', 'r2', 'r3'));
  await until('a to be ready', async () => ((await again.get('/readyz')) === undefined ? undefined : true));
  c.child.kill('SIGKILL');
  await until('a to lead', again.leads);
  const receipt = await until('an item', () => again.submit('one chain'));
  await until('it on all five nodes', async () => {
    const heads = await Promise.all(Object.values(nodes).map(async (node) => (await view(node)).head));
    return heads.every((head) => head >= receipt.height) ? true : undefined;
  });
}, 240_000);

test('two lists that have no node in common are adopted → every verb that judges says so', async () => {
  const nodes = await formerCluster();
  const first = only(nodes, 'r1', 'r2', 'r3');
  const second = only(nodes, 'r4', 'r5');
  for (const list of [first, second]) expect(await said(list, ...ADOPT)).toMatch(/^0 /);
  const a = await start('a', first);
  const b = await start('b', second);
  await until('a to lead', a.leads);
  await until('b to lead', b.leads);
  // A reader takes the side with the higher version, and the larger side only once both have the same.
  await producerNoted(nodes);
  expect(await said(only(nodes, 'r1', 'r2', 'r3'), 'check', 'all'), 'nobody sees what nobody names').toMatch(/^0 /);
  const told = /b leads r4 and r5 with its own membership \(r4, r5\)/;
  const verbs = ['check leader', 'check all', 'status', 'history', 'watch --once', 'doctor --exit-code'];
  for (const words of verbs.map((verb) => verb.split(' '))) {
    const text = await said(nodes, ...words);
    expect(text.replace(/\s+/g, ' '), words.join(' ')).toMatch(told);
    expect(text, words.join(' ')).toContain('CRIT');
    if (/^(check|doctor)/.test(words[0]!)) expect(text, words.join(' ')).not.toMatch(/^0 /); // the others report
  }
  expect(await said(nodes, 'wait', '--for', 'healthy', '--timeout', '2s')).toMatch(/^1 /);
  b.child.kill('SIGTERM');
  await until('b to stop', async () => (b.ended() === 0 ? true : undefined));
  expect(await said(nodes, 'check', 'leader'), 'its locks are free').toMatch(/^0 /);
}, 240_000);
