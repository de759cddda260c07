// @module-tag slow
// What `status` says about a sequencer that runs, but has lost its access to the nodes or its store's directory.
import { rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sequencerAsker } from '../../../../src/cli/compose/ask-sequencer.js';
import {
  afterTest,
  client,
  endAllAfterEach,
  flagsOf,
  initialise,
  Link,
  redis,
  start,
  type Nodes,
} from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function status(nodes: Nodes, env = {}) {
  const args = ['status', ...flagsOf(nodes), '--node-timeout', '2s', '-o', 'json'];
  return JSON.parse((await runSeq(newHome(), args, { env })).stdout).data;
}

test('the password of the nodes changes → status has the error of the sequencer, and starts it only once it is gone', async () => {
  const nodes = { r1: await redis() };
  await initialise(nodes);
  const sequencer = await start('a', nodes);
  await eventually(async () => expect((await status(nodes)).sequencers).toMatchObject([{ role: 'leader' }]));
  const admin = client(nodes.r1);
  await admin.config('SET', 'requirepass', 'rotated');
  await admin.call('CLIENT', 'KILL', 'TYPE', 'normal');
  const env = { SEQ_PASSWORD: 'rotated' };
  await eventually(async () => {
    const { reasonCode, reason, next } = await status(nodes, env);
    expect([reasonCode, reason]).toEqual(['NO_LEADER', expect.stringMatching(/a still runs .*NOAUTH/)]);
    expect(next.join()).not.toContain('seq run');
  });
  sequencer.child.kill('SIGKILL');
  await eventually(async () => {
    const { reason, advice, next } = await status(nodes, env);
    expect([reason, JSON.stringify([advice, next])]).toEqual([
      expect.not.stringContaining('runs'),
      expect.stringContaining('--again'),
    ]);
  });
});

test('a standby is partitioned from the nodes → status says that it still runs', async () => {
  const nodes = { r1: await redis() };
  await initialise(nodes);
  const leader = await start('a', nodes);
  await eventually(async () => expect(await leader.leads()).toBe(true));
  const link = await Link.to(nodes.r1);
  await start('b', { r1: link });
  await eventually(async () => expect((await status(nodes)).sequencers).toMatchObject([{}, { ready: true }]));
  link.cut();
  await eventually(async () =>
    expect(await status(nodes)).toMatchObject({
      reasonCode: 'NO_STANDBY',
      reason: expect.stringMatching(/b still runs/),
    }),
  );
});

test('the only sequencer is paused, and later killed → status advises resuming it only while it exists', async () => {
  const nodes = { r1: await redis() };
  await initialise(nodes);
  const sequencer = await start('a', nodes);
  await eventually(async () => expect(await sequencer.leads()).toBe(true));
  const firstAdvice = (pattern: RegExp) =>
    eventually(async () => {
      const { reasonCode, advice } = await status(nodes);
      expect([reasonCode, advice[0]]).toEqual(['NO_LEADER', expect.stringMatching(pattern)]);
    });
  sequencer.child.kill('SIGSTOP');
  await firstAdvice(/^resume a .*--again/);
  sequencer.child.kill('SIGKILL');
  await firstAdvice(/^start a .*--again/);
});

test('another program has the address of a silent sequencer → it gets one request, without the token', async () => {
  const authorizations: (string | undefined)[] = [];
  const server = createServer((request, response) => {
    authorizations.push(request.headers.authorization);
    response.writeHead(401).end('no');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  afterTest(() => server.close());
  const ask = sequencerAsker(
    async () => ({ token: 'secret', tls: {} }),
    () => new AbortController().signal,
  );
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect([await ask(url, 'x'), await ask(url, 'y'), authorizations]).toEqual([undefined, undefined, [undefined]]);
});

test('a store is deleted, and the roster changes afterwards → its sequencer keeps running, and later gets no --again', async () => {
  const nodes = { r1: await redis() };
  await initialise(nodes, ['--auto-recover']);
  const store = join(newHome(), 'store');
  const sequencer = await start('a', nodes, [], store);
  const registered = (count: number) =>
    eventually(async () =>
      expect((await status(nodes)).powerCut.why).toMatch(count === 1 ? /only registered/ : /all 2 registered/),
    );
  await registered(1);
  rmSync(store, { recursive: true });
  await start('b', nodes);
  await registered(2);
  await eventually(async () => expect(await sequencer.submit('later')).toBeDefined());
  await eventually(async () => expect((await status(nodes)).reasonCode).toBe('STORE_DELETED'));
  expect(sequencer.ended()).toBeNull();
  sequencer.child.kill('SIGTERM');
  await eventually(async () => {
    const { reason, advice } = await status(nodes);
    expect(reason).toMatch(/a was shut down .* deleted or moved/);
    expect([advice[0], advice.join()]).toEqual([
      expect.stringContaining('run --id a'),
      expect.not.stringContaining('--again'),
    ]);
  });
});
