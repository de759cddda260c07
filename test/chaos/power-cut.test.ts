// After which power cuts does a chaos run demand that the cluster waits for a store that stays away?
import { expect, test, vi } from 'vitest';
import { POWER_CUT } from '../../src/lab/chaos/faults/power-cut.js';
import { Power } from '../../src/lab/chaos/power.js';

/** Cuts the power at each list of the lanes' heights. Returns whether the last cut checks the wait. */
async function checksWait(heightsAtCuts: number[][], wipedServers: number): Promise<boolean> {
  const servers = ['r1', 'r2', 'r3'].map((name) => ({ name }));
  const dead = new Set();
  const cluster = {
    servers,
    nodes: servers,
    sequencers: [{ name: 'seq-a' }, { name: 'seq-b' }],
    state: (name: string) => (dead.has(name) ? 'dead' : 'running'),
    kill: async (name: string) => dead.add(name),
    startProcess: async (name: string) => dead.delete(name),
    removeData: () => {},
    logFile: () => '/dev/null',
    dataDirectory: (name: string) => name,
  };
  let heights: number[] = [];
  const lanes = heightsAtCuts[0]!.map((_, at) => ({ name: String(at), record: { add: () => {}, now: () => 0 } }));
  const openStore = () => ({
    chainOf: (lane: string) => ({
      head: () => ({ height: heights[Number(lane)] }),
      range: () => [{ height: heights[Number(lane)], epoch: 1 }],
    }),
    close: async () => {},
  });
  const power = new Power(cluster as never, lanes as never, openStore as never);
  const check = vi.spyOn(power, 'checkWaitsFor').mockResolvedValue();
  const setting = { cluster, power, intact: { lose: () => () => {} }, logPipes: new Map(), ttlMs: 1000 };
  for (heights of heightsAtCuts) {
    check.mockClear();
    // The first chance keeps a sequencer away, and the others wipe a server each.
    const chances = [true, ...servers.map((_, at) => at < wipedServers)];
    const prng = { pick: (from: unknown[]) => from[0], chance: () => chances.shift(), between: () => 0 };
    await (await POWER_CUT.begin(setting as never, 'everything', prng as never)).heal();
  }
  return check.mock.calls.length === 1;
}

// prettier-ignore
test.each([
  ['is the first', [[0]], 0, true],
  ['follows a block', [[5], [6]], 0, true],
  ['follows a block in every lane', [[5, 2], [6, 3]], 0, true],
  ['may interrupt a recovery, and every server loses the answers', [[5], [5]], 3, true],
  ['may interrupt a recovery, and one server keeps the answers', [[5], [5]], 2, false],
  ['may interrupt the recovery of one lane', [[5, 2], [6, 2]], 0, false],
  ['follows a block after an interrupted recovery', [[5], [5], [6]], 0, true],
])('chaos power cut: it %s (heights %j, %i servers wiped) → the wait is checked: %s', async (_, heights, wiped, is) => {
  expect(await checksWait(heights, wiped)).toBe(is);
});
