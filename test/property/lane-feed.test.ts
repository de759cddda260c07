// @module-tag slow
// Between the runs of a consumer, lanes are written, removed, purged and restored, and its pattern and token change.
// A run may stop after any event.
// Every item that it may read arrives once, or its lane is named in a problem. A fully read lane raises none.
// SEQ_TEST_SEEDS sets the number of histories.
import '../support/fuzz-seed.js';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { saveCursor } from '../../src/client/lane-feed.js';
import { lanePattern } from '../../src/core/fleet/pattern.js';
import { itemsOf, SequencerClient, type ChainItem, type LaneProblem } from '../../src/index.js';
import { startFleet, tokensFor } from '../support/memory/fake-fleet.js';
import { pushItems } from '../support/network/http-callers.js';

const HISTORIES = Number(process.env['SEQ_TEST_SEEDS'] ?? 40);
const SCOPES = ['a-*', 'b-*', '*-1'];
const LANES = ['a-1', 'a-2', 'a-3', 'a-4', 'b-1', 'b-2', 'b-3', 'b-4'];

const change = fc.record({
  kind: fc.constantFrom('write', 'write', 'write', 'write', 'remove', 'remove', 'purge', 'back up', 'restore'),
  lane: fc.constantFrom(...LANES),
  items: fc.nat(2),
});
const run = fc.record({
  pattern: fc.constantFrom('*', '*', 'a-*', 'b-*', '?-1,?-2'),
  token: fc.constantFrom('own', 'own', 'own', ...SCOPES),
  at: fc.constantFrom('one', 'two'),
  // A checkpoint covers a removal only after some seconds.
  pauseMs: fc.constantFrom(0, 60_000, 60_000),
  acknowledges: fc.boolean(),
  stopsAfter: fc.oneof(fc.constant(Infinity), fc.integer({ min: 1, max: 8 })),
});
const history = fc.array(fc.tuple(fc.array(change, { maxLength: 10 }), run), { minLength: 6, maxLength: 10 });

type ValueOf<Arbitrary> = Arbitrary extends fc.Arbitrary<infer Value> ? Value : never;
type Run = ValueOf<typeof run>;

class World {
  readonly #cursors = new Map<string, string>();
  readonly #received = new Map<string, ChainItem[]>(LANES.map((lane) => [lane, []]));
  /** The lanes that a problem named, and that the consumer then gave up. */
  readonly #givenUp = new Set<string>();
  readonly #askedProcesses = new Set<string>();
  #restore: (() => void) | undefined;
  #wasRestored = false;
  /** The lanes that have been complete, and those among them whose removal a restore has undone. */
  readonly #completed = new Set<string>();
  readonly #reopened = new Set<string>();

  constructor(private readonly fleet: Awaited<ReturnType<typeof startFleet>>) {}

  async apply({ kind, lane, items }: ValueOf<typeof change>): Promise<void> {
    const { fleet } = this;
    const atMs = Date.now() + 1;
    vi.setSystemTime(atMs);
    const entry = fleet.entries().get(lane);
    if (kind === 'back up') this.#restore = fleet.backUp();
    else if (kind === 'restore' && this.#restore) {
      this.#restore();
      this.#wasRestored = true;
      for (const name of this.#completed) if (fleet.entries().get(name)?.state !== 'removed') this.#reopened.add(name);
    } else if (entry === undefined) {
      const group = items === 0 ? 'two' : 'one';
      fleet.add(lane, group, String(atMs));
      fleet.list(lane, { group, atMs });
    } else if (kind === 'purge') await fleet.purge(lane, entry.state === 'removed' ? entry.atMs : atMs);
    else if (entry.state !== 'open') return;
    else if (kind === 'remove') fleet.remove(lane, { atMs });
    else pushItems(fleet.lane(lane), ...Array<string>(items).fill(String(atMs)));
  }

  async consume(options: Run): Promise<void> {
    const { pattern, token, at, pauseMs, stopsAfter } = options;
    vi.setSystemTime(Date.now() + pauseMs);
    this.#askedProcesses.add(at);
    const readable = LANES.filter(lanePattern(pattern)).filter(lanePattern(token === 'own' ? '*' : token));
    const excused = new Set<string>();
    const reasons: string[] = [];
    const events = new SequencerClient({ urls: [this.fleet[at].url], token }).followLanes(pattern, {
      cursors: this.#cursors,
      follow: false,
      onNotice: ({ reason }) => void reasons.push(reason),
    });
    let handled = 0;
    for await (const event of events) {
      if (handled++ === stopsAfter) return;
      if (event.type === 'problem') {
        const named = event.lane === '*' ? [...event.skips!, ...event.restarts!] : [event.lane];
        // This problem only repeats the name of a posted cursor.
        if (event.code === 'TOKEN_SCOPE') expect(readable).not.toContain(event.lane);
        else {
          expect(readable).toEqual(expect.arrayContaining(named));
          if (!this.#resolve(event, options)) for (const lane of named) excused.add(lane);
        }
        continue;
      }
      if (event.type !== 'checkpoint') expect(readable).toContain(event.lane);
      if (event.type === 'complete') this.#completed.add(event.lane);
      if (event.type === 'item') {
        expect(this.#received.get(event.lane)!.map(({ cursor }) => cursor)).not.toContain(event.cursor);
        this.#received.get(event.lane)!.push(event);
      }
      saveCursor(this.#cursors, event);
    }
    if (readable.length < LANES.filter(lanePattern(pattern)).length) expect(reasons).toContain('scope');
    for (const lane of readable)
      if (!excused.has(lane) && !this.#givenUp.has(lane)) expect(this.#compare(lane).unread, lane).toEqual([]);
  }

  /** Checks that the problem has a cause. Returns whether the consumer has dealt with it. */
  #resolve(problem: LaneProblem, { token, acknowledges }: Run): boolean {
    const { lane, code, resume, skips = [], restarts = [] } = problem;
    // Only the store that wrote a checkpoint verifies it for a narrower token.
    if (lane === '*') expect(this.#wasRestored || (token !== 'own' && this.#askedProcesses.size > 1)).toBe(true);
    else if (this.fleet.entries().has(lane) && !this.#reopened.has(lane) && !this.#givenUp.has(lane))
      expect(this.#compare(lane), `${lane} ${code}`).not.toEqual({ unread: [], lost: [] });
    if (lane !== '*') expect(resume !== undefined, `${lane} ${code}`).toBe(code === 'CURSOR_LOST');
    if (resume) {
      this.#received.set(
        lane,
        this.#received.get(lane)!.filter(({ height }) => height <= resume.height),
      );
      if (!this.#reopened.has(lane)) expect(this.#compare(lane).lost).toEqual([]);
      this.#cursors.set(lane, resume.accept());
      return true;
    }
    if (!acknowledges) return false;
    this.#cursors.set(lane, problem.acknowledge());
    for (const name of [lane, ...skips]) this.#givenUp.add(name);
    for (const name of restarts) this.#received.set(name, []);
    return true;
  }

  #compare(lane: string): { unread: string[]; lost: string[] } {
    const blocks = this.fleet.entries().has(lane) ? this.fleet.lane(lane).blocks : [];
    const chain = blocks.flatMap(itemsOf).map(({ cursor }) => cursor);
    const received = this.#received.get(lane)!.map(({ cursor }) => cursor);
    return {
      unread: chain.filter((one) => !received.includes(one)),
      lost: received.filter((one) => !chain.includes(one)),
    };
  }
}

test('a consumer gets each readable item once, or its lane is named', { timeout: HISTORIES * 60_000 }, async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const property = fc.property(fc.noBias(history), async (rounds) => {
    const fleet = await startFleet({ tokens: tokensFor(...SCOPES), bounds: { holdMs: 0, headMs: 100 } });
    const world = new World(fleet);
    for (const [changes, options] of rounds) {
      for (const one of changes) await world.apply(one);
      await world.consume(options);
    }
    await world.consume({
      pattern: '*',
      token: 'own',
      at: 'one',
      pauseMs: 0,
      acknowledges: true,
      stopsAfter: Infinity,
    });
    await Promise.all([fleet.one.close(), fleet.two.close()]);
  });
  await fc.assert(property, { numRuns: HISTORIES, endOnFailure: true });
});
