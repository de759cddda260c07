// @module-tag slow
// What a real fleet reports about its named lanes and its callers. test/long/alerts-agree.test.ts adds Prometheus.
import { expect, test } from 'vitest';
import { withLab } from '../../../support/lab.js';
import { eventually } from '../../../support/patience.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const LAB = { lanes: 2, sequencers: 1, ttlMs: 4000, env: { SEQ_NODE_TIMEOUT: '1s' } };
const home = newHome();

test('the metrics have the finding of a lane that no process runs, and status names a caller', () =>
  withLab(LAB, async (lab) => {
    await lab.ask(['lane', 'add', 'unserved'], 120_000);
    await eventually(async () => {
      const { body } = await lab.http('seq-a', 'GET', '/metrics');
      expect(body).toMatch(/^seq_lanes_evaluated\{.*\} 3$/m);
      expect(body).toMatch(/^seq_finding\{code="NO_LEADER",verdict="CRIT",lane="unserved"/m);
      expect(body).toMatch(/^seq_verdict\{verdict="CRIT".*\} 1$/m);
    });
    await eventually(async () => {
      await lab.http('seq-a', 'POST', '/lanes/tile-0001/v1/submit', { body: 'x' });
      const args = ['status', '--lanes', 'tile-*', '-o', 'wide', ...lab.nodeFlags.flatMap((node) => ['--node', node])];
      expect((await runSeq(home, args, { env: LAB.env })).stdout).toMatch(
        /^caller:\s+127\.0\.0\.1: [\d.]+ requests\/s/m,
      );
    });
  }));
