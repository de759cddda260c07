// @module-tag slow
// Operators keep their ACL rule through an upgrade, so this build must work under that of the previous release.
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PREVIOUS, releasedBin } from '../../scripts/releases.mjs';
import { plainClient } from '../lua/fixture.js';
import { startRedis } from '../support/servers/redis-server.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';
import { answerOf, PATIENT, routesOf } from './stage.js';

const env = { SEQ_USERNAME: 'seq', SEQ_PASSWORD: 'secret' };

test('under the released rule → a lane and a fleet commit, and a standby takes over', async () => {
  const server = await startRedis();
  const admin = plainClient(server);
  onTestFinished(() => (admin.disconnect(), server.stop()));
  const node = ['--node', `r1=${server.url}`];
  const home = newHome();
  const { stdout } = await runSeq(home, ['doctor', '--acl', ...node, ...PATIENT], { bin: releasedBin(PREVIOUS) });
  const rule = /ACL SETUSER seq (.*)/.exec(stdout)![1]!.trim();
  await admin.call('ACL', 'SETUSER', 'seq', 'reset', ...rule.replace('PASSWORD', env.SEQ_PASSWORD).split(' '));
  for (const command of ['cluster init', 'lane add x']) {
    const { code, stderr } = await runSeq(home, [...command.split(' '), ...node, ...PATIENT], { env });
    expect(code, stderr).toBe(0);
  }
  for (const lane of [null, 'x']) {
    const sequencers = ['a', 'b'].map((id) => {
      const own = ['--id', id, '--store', join(home, id), '--http', '127.0.0.1:0', '--node-timeout', '1s'];
      const flags = [
        ...own,
        '--http-anonymous',
        '--ttl',
        '4s',
        ...node,
        ...(lane === null ? [] : ['--lanes', lane, '--intended', 'lanes']),
      ];
      const sequencer = startSequencer(home, flags, { env });
      onTestFinished(() => void sequencer.child.kill('SIGKILL'));
      return sequencer;
    });
    for (const sequencer of sequencers) {
      await answerOf(`${routesOf(await sequencer.url(), lane)}/submit`, { method: 'POST', body: 'item' });
      expect(await sequencer.stop()).toBe(0);
    }
  }
});
