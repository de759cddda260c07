// Chaos for minutes, with a seed of this commit: plain; five nodes with TLS and children; a fleet of 100 lanes;
// groups with moves and power cuts; state machines with results and reads.
import { expect, test } from 'vitest';
import { runChaosCommand, seedOfCommit } from '../support/stories/chaos.js';
import { scaled, scaledTimeout } from '../support/scale.js';

const durationOf = (minutes: number): string => `${scaled(60 * minutes, 30)}s`;

test.each([
  [durationOf(10), '3', []],
  [durationOf(2), '5', ['--tls', '--producer', 'exec', '--ttl', '1s']],
  [durationOf(5), '3', ['--lanes', '100', '--no-auto-recover']],
  [durationOf(5), '3', ['--lanes', '10', '--groups', '2', '--apply']],
  [durationOf(3), '3', ['--apply', '--ttl', '1s']],
])(
  'chaos: %s of every fault, %s nodes %j → no anomaly',
  async (duration, nodes, more) => {
    const seed = seedOfCommit() + Number(nodes);
    process.stdout.write(`chaos seed ${seed}\n`);
    const { ran, document } = await runChaosCommand(
      ['--duration', duration, '--nodes', nodes, '--seed', String(seed), ...more],
      scaledTimeout(1_500_000),
    );
    expect(ran.code).toBe(0);
    expect(document.data.rounds).toBeGreaterThan(scaled(3, 0));
    const { results, answers } = document.data.counts;
    expect(results! > 0 && answers! > 0).toBe(more.some((flag) => flag === '--apply'));
  },
  scaledTimeout(1_600_000),
);
