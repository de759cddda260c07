// A request to the leader is valid in one term. These commands make theirs just as that term ends, and would wait for an
// hour for its answer. In virtual time.
import { describe, expect, test } from 'vitest';
import { askReplacement } from '../../../src/core/change/membership/readmit-damaged.js';
import { applyRepair } from '../../../src/core/change/repair/repair.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster } from '../../support/memory/virtual-cluster.js';

const HOUR_MS = 3_600_000;
const ignore = () => {};

class Site extends VirtualCluster {
  async settle<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until(() => isSettled, 20_000, 'the end of the command');
    return work;
  }

  /** The leader is cut off from the nodes for longer than its lease. */
  cutLeader = () => {
    const { nodes } = this.leader()!;
    for (const node of nodes) node.setCut(true);
    this.clock.after(2 * this.timing.ttlMs, () => nodes.forEach((node) => node.setCut(false)));
  };

  /** The options of a command. Its first request comes too late for the leader. */
  command(more = {}) {
    const { servers, clock } = this;
    let isCut = false;
    const changing = () => {
      if (!isCut) this.cutLeader();
      isCut = true;
    };
    const nodes = servers.map((server) =>
      Object.assign(new MemoryNode(server, IDENTITY, clock), {
        readAudit: async () => ({ outcome: 'accepted' as const, incarnation: '', value: [...server.state.audit] }),
      }),
    );
    return {
      nodes, clock, expectedCluster: IDENTITY.cluster, signal: new AbortController().signal,
      limitMs: 50, timeoutMs: HOUR_MS, random: seededRandom(1), operator: { by: 'test', command: '', host: 'test' },
      reason: '', expect: {}, dryRun: false, confirm: async () => {}, changing, step: ignore, ...more,
    }; // prettier-ignore
  }

  rebuild(wanted: string[], more = {}) {
    return this.settle(askReplacement({ ...this.command(more), lane: IDENTITY.lane, wanted, why: 'a test' }));
  }

  incarnations() {
    return this.servers.map(({ state }) => state.record!.incarnation);
  }
}

async function start(ids: string[], { readmit = true, nodes = 3 } = {}) {
  const site = new Site({ nodes });
  for (const id of ids) {
    site.start(id, undefined, { readmit });
    await site.clock.advance(800);
  }
  return site;
}

describe.each([
  ['the same sequencer', ['a']],
  ['another sequencer', ['a', 'b']],
])('%s leads the next term', (_, ids) => {
  test.each([
    { nodes: 3, rebuilt: [false, false, true] },
    { nodes: 5, rebuilt: [false, false, false, true, true] },
  ])('node admit --damaged with $nodes nodes → only the named ones are rebuilt', async ({ nodes, rebuilt }) => {
    const site = await start(ids, { nodes });
    const before = site.incarnations();
    await site.rebuild(site.servers.filter((_, at) => rebuilt[at]).map(({ id }) => id));
    expect(site.incarnations().map((now, at) => now !== before[at])).toEqual(rebuilt);
    expect(site.leader()!.id).toBe(ids.at(-1));
  });

  test('node admit --damaged under --no-readmit → its refusal', async () => {
    const site = await start(ids, { readmit: false });
    await expect(site.rebuild([site.servers[2]!.id])).rejects.toMatchObject({
      code: 'REQUEST_REFUSED',
      changed: 'nothing',
      message: `${ids.at(-1)} refused: this leader was started with --no-readmit`,
    });
  });

  test('node admit --damaged --expect-epoch → the next term is not asked', async () => {
    const site = await start(ids);
    const before = site.incarnations();
    const more = { expect: { epoch: site.leader()!.sequencer.status().epoch }, timeoutMs: 10_000 };
    await expect(site.rebuild([site.servers[2]!.id], more)).rejects.toMatchObject({ code: 'REQUEST_UNANSWERED' });
    expect(site.incarnations()).toEqual(before);
  });

  test('repair apply → it stops waiting, and withdraws its request', async () => {
    const site = await start(ids);
    site.servers[2]!.state.entries.splice(1, 1);
    const more = { lane: IDENTITY.lane, host: 'test', choose: [], progress: ignore, unchanged: ignore };
    await expect(site.settle(applyRepair({ ...site.command(), ...more }))).rejects.toMatchObject({
      code: 'REPAIR_UNANSWERED',
      retryable: true,
    });
    expect(site.servers.map(({ state }) => state.request)).toEqual([null, null, null]);
  });
});
