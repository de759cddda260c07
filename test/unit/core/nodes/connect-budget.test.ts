// How long a command waits for its connections with the default timeouts, in virtual time.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ConnectBudget, type ConnectOptions } from '../../../../src/core/nodes/connect-budget.js';
import { systemClock as clock } from '../../../../src/core/base/system-clock.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A number is the time that a connect takes. */
type Server = number | 'refuses' | 'hangs';

function connectTo(server: Server): Promise<boolean> {
  return new Promise((resolve) => {
    if (server === 'refuses') resolve(false);
    else if (server !== 'hangs') setTimeout(resolve, server, true);
  });
}

test.each<[Server[], Partial<ConnectOptions>, first: number, again: number]>([
  [[5, 5, 5], {}, 5, 5],
  [[5, 5, 'refuses'], {}, 5, 5],
  [[5, 5, 'hangs'], {}, 200, 5],
  [[5, 5, 150], {}, 150, 150],
  [[600, 700, 900], {}, 900, 900],
  [[5, 'refuses', 900], {}, 900, 900],
  [[5, 5, 900], { needsAllNodes: true }, 900, 900],
  [[5, 'hangs', 'hangs'], {}, 2000, 5],
  [[5, 'hangs', 'hangs'], { commandTimeoutMs: 1000 }, 200, 5],
])('connect: %j %j → %i ms, and %i ms when the nodes are opened again', async (servers, options, ...expected) => {
  const defaults = { clock, nodeTimeoutMs: 100, commandTimeoutMs: 10_000, needsAllNodes: false };
  const budget = new ConnectBudget({ ...defaults, ...options });
  const nodes = servers.map((server, index) => ({ url: `r${index}`, connect: () => connectTo(server) }));
  for (const expectedMs of expected) {
    const startedAt = Date.now();
    const waited = budget.connect(nodes).then(() => Date.now() - startedAt);
    await vi.runAllTimersAsync();
    expect(await waited).toBe(expectedMs);
  }
});
