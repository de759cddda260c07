// @module-tag slow
// Operators keep the ACL rule that their first release printed, so today's sequencers must work under each of them.
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { releasedBin, RELEASES } from '../../scripts/releases.mjs';
import { plainClient } from '../lua/fixture.js';
import { startRedis } from '../support/servers/redis-server.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';
import { answerOf, PATIENT, routesOf } from './stage.js';

const env = { SEQ_USERNAME: 'seq', SEQ_PASSWORD: 'secret' };

test('under every released rule → a lane and a fleet commit, and a standby takes over', async () => {
  const server = await startRedis();
  const admin = plainClient(server);
  onTestFinished(() => (admin.disconnect(), server.stop()));
  const node = ['--node', `r1=${server.url}`];
  const rules = new Map<string, string>();
  for (const release of RELEASES) {
    const { stdout } = await runSeq(newHome(), ['doctor', '--acl', ...node, ...PATIENT], { bin: releasedBin(release) });
    rules.set(/ACL SETUSER seq (.*)/.exec(stdout)![1]!.trim(), release);
  }
  for (const [rule, release] of rules) {
    const home = newHome();
    await admin.flushall();
    await admin.call('ACL', 'SETUSER', 'seq', 'reset', ...rule.replace('PASSWORD', env.SEQ_PASSWORD).split(' '));
    // A release without lanes has no channels for them in its rule.
    const hasLanes = rule.includes('&seq:*:hints');
    for (const command of ['cluster init', ...(hasLanes ? ['lane add x'] : [])]) {
      const { code, stderr } = await runSeq(home, [...command.split(' '), ...node, ...PATIENT], { env });
      expect(code, `${release}: ${stderr}`).toBe(0);
    }
    for (const lane of hasLanes ? [null, 'x'] : [null]) {
      const sequencers = ['a', 'b'].map((name) => {
        const id = `${name}${lane ?? ''}`;
        const own = ['--id', id, '--store', join(home, id), '--http', '127.0.0.1:0', '--node-timeout', '1s'];
        const flags = [...own, '--ttl', '4s', ...node, ...(lane === null ? [] : ['--lanes', lane])];
        const sequencer = startSequencer(home, flags, { env });
        onTestFinished(() => void sequencer.child.kill('SIGKILL'));
        return sequencer;
      });
      for (const sequencer of sequencers) {
        await answerOf(`${routesOf(await sequencer.url(), lane)}/submit`, { method: 'POST', body: release });
        expect(await sequencer.stop(), release).toBe(0);
      }
    }
  }
});
