// The model of `seq lock`: the shipped lease and a real sequencer on the in-memory nodes, in virtual time. A seed draws
// what each contender can reach, delays, deaths, restarts of nodes and changes of the members. The checks are I14 and
// I15 (docs/PROTOCOL.md section 13), and that a lock is granted again once the faults are over.
import type { Clock, NodePort, Random } from '../../src/core/ports/ports.js';
import { acquire, Lease } from '../../src/core/lock/lease.js';
import { LockNodes } from '../../src/core/lock/lock-nodes.js';
import { vouchForLocks } from '../../src/core/nodes/records/keep-locks.js';
import { pause } from '../../src/core/base/pause.js';
import { newest, type Configuration } from '../../src/core/protocol/configuration.js';
import { LONGEST_LOCK_MS } from '../../src/core/protocol/lock.js';
import type { NodeCall } from '../../src/core/protocol/types.js';
import { WALL_START } from '../support/memory/manual-clock.js';
import type { LockMutant } from '../support/memory/memory-locks.js';
import { memoryIdentity, MemoryNode, MemoryServer } from '../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster } from '../support/memory/virtual-cluster.js';

export interface LockSearch {
  /**
   * Fences begin far above the nodes' clocks, so that no clock can hide a forgotten one. A leader then vouches after
   * each change, because the rule promises nothing more.
   */
  withoutClocks: boolean;
  mutant?: LockMutant;
  /** Absent: the seed decides. */
  nodes?: number;
  leaderVouches?: false;
}

export interface LockOutcome {
  violations: string[];
  grants: number;
  changes: number;
}

const CHANGES = 8;
const CONTENDERS = 3;
const LIMIT_MS = 200;
const TIMING = { ttlMs: 6000, blockTimeMs: 1000, nodeTimeoutMs: 100, pollMs: 1000, pollJitterMs: 100 };

export async function exploreLocks(seed: number, search: LockSearch): Promise<LockOutcome> {
  const random = seededRandom(Math.imul(seed, 2_654_435_761));
  const world = new LockWorld(random, search);
  await world.until(() => world.leader() !== undefined, 10_000, 'a leader');
  const contenders = Array.from({ length: CONTENDERS }, (_, at) => world.contend(`c${at + 1}`));
  for (let change = 0; change < CHANGES && world.outcome.violations.length === 0; change++) {
    world.cutLinks();
    await world.clock.advance(random.unit() ** 3 * 20_000);
    await (random.unit() < 0.3 ? world.hideLease() : world.changeNodes());
  }
  await world.expectGrant();
  world.over.abort();
  await world.clock.advance(4 * LIMIT_MS + 5000);
  await Promise.all(contenders);
  return world.outcome;
}

/**
 * A path that the search meets only once in hundreds of seeds. A lease stands on a bare quorum, and these nodes are
 * removed one by one until the others are a quorum. Then a second contender asks.
 */
export async function removeNodesOfLease(nodes: number, mutant: LockMutant = {}): Promise<LockOutcome> {
  const world = new LockWorld(seededRandom(1), { withoutClocks: false, mutant, nodes, leaderVouches: false });
  await world.until(() => world.leader() !== undefined, 10_000, 'a leader');
  const quorum = world.servers.slice(0, world.quorum);
  for (const server of world.servers) world.cuts.add(`${quorum.includes(server) ? 'c2' : 'c1'} ${server.id}`);
  await Promise.all([world.tryLock('c1', LONGEST_LOCK_MS), world.clock.advance(7000)]);
  for (const server of quorum.slice(0, 2)) await world.changeNodes(server, 'remove');
  await Promise.all([world.tryLock('c2', LONGEST_LOCK_MS), world.clock.advance(10_000)]);
  return world.outcome;
}

/**
 * A holder's machine is paused together with its clock, for two leases. Says whether the holder knows of its loss one
 * renewal after it has woken, and long before its own clock would tell it.
 */
export async function pauseMachine(successor: 'holds' | 'has ended'): Promise<boolean> {
  const world = new LockWorld(seededRandom(1), { withoutClocks: false, nodes: 3 });
  const { clock } = world;
  await world.until(() => world.leader() !== undefined, 10_000, 'a leader');
  let pausedMs = 0;
  const own = {
    now: () => clock.now() - pausedMs,
    after: (ms: number, run: () => void) => clock.after(ms, run),
  } as Clock;
  const [lease] = await Promise.all([world.tryLock('c1', 20_000, own), clock.advance(1000)]);
  await clock.advance(40_000);
  const [next] = await Promise.all([world.tryLock('c2', 20_000), clock.advance(1000)]);
  if (successor === 'has ended') await Promise.all([next!.release(), clock.advance(1000)]);
  pausedMs = 41_000;
  void lease!.keep(world.over.signal, () => undefined);
  await clock.advance(5000);
  return own.now() >= lease!.deadlines.stopAt;
}

class LockWorld extends VirtualCluster {
  readonly outcome: LockOutcome = { violations: [], grants: 0, changes: 0 };
  readonly over = new AbortController();
  private readonly holders = new Set<Lease>();
  /** `contender node` */
  readonly cuts = new Set<string>();
  private lastFence = 0n;
  private requests = 0;

  constructor(
    private readonly random: Random,
    private readonly search: LockSearch,
  ) {
    super({ nodes: search.nodes ?? 3 + Math.floor(random.unit() * 3), timing: TIMING });
    for (const { state, mutant } of this.servers) {
      Object.assign(mutant, search.mutant);
      if (search.withoutClocks) state.locks = { fence: 10n ** 18n, busyUntilMs: 0, leases: new Map() };
    }
    this.start('a');
  }

  private get all(): MemoryServer[] {
    return [...this.servers, ...this.elsewhere.values()];
  }

  private get configuration(): Configuration {
    return newest(...this.all.map(({ state }) => state.record?.config ?? ''))!;
  }

  private get members(): MemoryServer[] {
    return this.all.filter(({ id }) => this.configuration.members.some((member) => member.id === id));
  }

  /** Waits for the lock for some seconds. */
  async tryLock(who: string, ttlMs: number, clock: Clock = this.clock): Promise<Lease | null> {
    const { random } = this;
    const { signal } = this.over;
    const nodes = new LockNodes({
      nodes: this.members.map((server) => this.portOf(who, server)),
      configuration: this.configuration,
      openMember: async ({ id }) =>
        this.portOf(
          who,
          this.all.find((server) => server.id === id)!,
        ),
      readmit: async () => undefined,
      onReleased: () => () => undefined,
      limitMs: LIMIT_MS,
      clock,
    });
    const waiting = { waitMs: 5000, signal, isFinal: () => false };
    const lease = await acquire({ name: 'job', who, ttlMs, nodes, clock, random }, waiting).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    if (!(lease instanceof Lease)) return null;
    this.granted(lease);
    return lease;
  }

  /** Takes the lock again and again. A holder works for a while, and then releases the lock or dies. */
  async contend(who: string): Promise<void> {
    const { clock, random } = this;
    const { signal } = this.over;
    while (!signal.aborted) {
      const lease = await this.tryLock(who, this.oneOf([2000, 20_000, LONGEST_LOCK_MS]));
      if (lease === null) continue;
      const done = new AbortController();
      clock.after(random.unit() ** 2 * 30_000, () => done.abort());
      await lease.keep(AbortSignal.any([done.signal, signal]), () => undefined);
      if (done.signal.aborted && random.unit() < 0.8) {
        this.holders.delete(lease);
        await lease.release();
      }
      await pause(clock, random.unit() * 3000, signal);
    }
  }

  /** Each contender misses a few nodes, so that leases and fences stand on bare quorums. */
  cutLinks(): void {
    for (let at = 1; at <= CONTENDERS; at++) {
      if (this.random.unit() < 0.5) continue;
      const share = this.oneOf([0, 0.35, 0.35, 1]);
      for (const { id } of this.all) this.cuts[this.random.unit() < share ? 'add' : 'delete'](`c${at} ${id}`);
    }
  }

  /** The worst case: unseen by every contender, nodes that know the lease go. Then the contenders see only the others. */
  async hideLease(): Promise<void> {
    const knows = ({ state }: MemoryServer): boolean =>
      (state.locks?.leases.get('job')?.untilMs ?? 0) > this.clock.wall();
    const cut = (servers: readonly MemoryServer[]): void => {
      this.cuts.clear();
      for (let at = 1; at <= CONTENDERS; at++) for (const { id } of servers) this.cuts.add(`c${at} ${id}`);
    };
    cut(this.all);
    const only = this.oneOf(['remove', undefined] as const);
    for (let left = this.oneOf([2, 3, 4]); left > 0 && this.members.some(knows); left--)
      await this.changeNodes(this.members.find(knows), only);
    cut(this.all.filter(knows));
    // The holder stays cut off, or it would put its lease on the others.
    const holder = [...this.holders].at(-1)?.owner.split('/')[0];
    for (const { id } of this.all) this.cuts.add(`${holder} ${id}`);
    await this.clock.advance(3000);
  }

  /** One restart, addition or removal, carried out by the sequencer. */
  async changeNodes(server = this.oneOf(this.members), wanted?: 'remove'): Promise<void> {
    const { members } = this;
    const drawn =
      members.length < 3 ? 'add' : this.oneOf(['restart', 'remove', members.length < 5 ? 'add' : 'restart']);
    const kind = members.length > 1 ? (wanted ?? drawn) : drawn;
    if (kind === 'restart') server.restart(this.oneOf(['none', 'none', 'all'] as const));
    else if (kind === 'remove') await this.resize(server.id, { remove: true }, members.length - 1);
    else {
      const id = `r${this.all.length + 1}`;
      const nowMs = (): number => WALL_START + this.clock.now();
      this.elsewhere.set(`memory://${id}`, new MemoryServer(id, nowMs, undefined, { ...this.search.mutant }));
      await this.resize(id, { url: `memory://${id}` }, members.length + 1);
    }
    await this.advanceUntil(() => this.members.every((one) => this.counts(one)), 'every member counts');
    this.outcome.changes += 1;
    if (!(this.search.leaderVouches ?? (this.search.withoutClocks || this.random.unit() < 0.5))) return;
    const ports = this.members.map((one) => new MemoryNode(one, IDENTITY, this.clock));
    await vouchForLocks(ports, { limitMs: LIMIT_MS, clock: this.clock });
  }

  /** A holder's work, its lease and a doubt may follow one another. */
  async expectGrant(): Promise<void> {
    this.cuts.clear();
    const { grants, violations } = this.outcome;
    const endAt = this.clock.now() + 30_000 + 2 * LONGEST_LOCK_MS;
    while (this.outcome.grants === grants && violations.length === 0) {
      if (this.clock.now() > endAt) violations.push('no lock is granted although all faults are over');
      await this.clock.advance(500);
    }
  }

  private granted(lease: Lease): void {
    const { violations } = this.outcome;
    const now = this.clock.now();
    for (const other of this.holders)
      if (now < other.deadlines.killAt) violations.push(`I14: ${lease.owner} got the lock while ${other.owner} runs`);
    if (BigInt(lease.fence) <= this.lastFence) violations.push(`I15: fence ${lease.fence} after ${this.lastFence}`);
    this.lastFence = BigInt(lease.fence);
    this.holders.add(lease);
    this.outcome.grants += 1;
  }

  private counts({ id, state: { record, runId } }: MemoryServer): boolean {
    const shown = newest(record?.config ?? '');
    const memory = this.configuration.members.find((member) => member.id === id)?.incarnation;
    return (
      shown === this.configuration && record?.run === runId && record.pending === '' && record.incarnation === memory
    );
  }

  private async resize(to: string, plan: object, members: number): Promise<void> {
    await this.advanceUntil(() => {
      if (this.members.length === members) return true;
      const { epoch } = this.sequencers[0]!.sequencer.status();
      const request = {
        id: `q${++this.requests}`,
        kind: 'resize',
        to,
        plan: JSON.stringify(plan),
        by: 'ops',
        reason: '',
        epoch,
      };
      for (const server of this.members)
        server.apply({ script: 'request_leader', request, ttlMs: 3000 }, memoryIdentity(IDENTITY), server.id);
      return false;
    }, `${members} members`);
  }

  private async advanceUntil(holds: () => boolean, what: string): Promise<void> {
    for (let steps = 0; !holds(); steps++) {
      if (steps > 200) throw new Error(`not within a minute: ${what}`);
      await this.clock.advance(300);
    }
  }

  /** A call may be lost, or run long after its caller has given up. Its reply may be lost, too. */
  private portOf(who: string, server: MemoryServer): NodePort {
    const { clock, random } = this;
    const node = new MemoryNode(server, IDENTITY, clock);
    const delayMs = (): number => (random.unit() < 0.02 ? random.unit() * 5000 : random.unit() * 10);
    const call = (asked: NodeCall): Promise<unknown> =>
      new Promise((resolve) => {
        if (this.cuts.has(`${who} ${server.id}`)) return;
        clock.after(delayMs(), () => {
          const reply = server.apply(asked, memoryIdentity(IDENTITY), server.id);
          clock.after(delayMs(), () => resolve(reply));
        });
      });
    return Object.assign(node, { call });
  }

  private oneOf<T>(among: readonly T[]): T {
    return among[Math.floor(this.random.unit() * among.length)]!;
  }
}
