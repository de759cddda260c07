// @module-tag slow
// Does the model find what goes wrong when one rule of the protocol is broken? Seeds are fixed, so that each run finds
// the same. Some violations are too rare for random walks: their tests follow a written path. Exhaustive exploration
// found one of these paths (unconfirmed admission). The others were worked out by hand. The same path must be harmless
// while the rule is kept.
//
// These rules can be broken alone without harm, because another rule backs them up:
// - HEIGHT_EXISTS counts as a vote. A leader writes only to claimed nodes, knows their heads, and replaces what is
//   there.
// - The claimant rule is dropped. Two claims of one epoch meet on a node, where the lock's owner check rejects one of
//   them.
// - The owner check is dropped, without a wipe. The epoch and the claimant ensure safety (I9).
// - Readers count nodes that are not admitted. A copy was a vote when it was written, whatever the node remembers now.
// - A term counts any incarnation. The node rejects a claim that names another incarnation (NOT_MEMBER).
// - A term counts by its own list of nodes. A node rejects a different configuration with the same version.
// - A term continues under the changed membership. Majorities of consecutive memberships overlap, so harm needs two
//   changes in one term.
// - Readers count by a later term's configuration. The term that made the change had settled every block.
// - Only the old or only the new members record a change. The next term carries the configuration in its claims, so a
//   quorum of the new members has it before any proposal.
import { describe, expect, it } from 'vitest';
import { explore, minimised, narrate, replay, traceOf, walk } from './explore.js';
import { BASE, type ModelConfig } from './state.js';

interface Mutation {
  rule: string;
  cfg: Partial<ModelConfig>;
  finds: RegExp;
  liveness?: boolean;
}

const FOUND: Mutation[] = [
  { rule: 'the claim is a plain read', cfg: { terms: 4, variation: 'plain-read' }, finds: /^I4: FORK|^I1/ },
  {
    rule: 'copies of a head are added up across epochs',
    cfg: { terms: 4, variation: 'mixed-epochs' },
    finds: /^I4: FORK/,
  },
  { rule: 'a wiped node votes', cfg: { terms: 3, wipes: 1, mutant: { noAdmissionCheck: true } }, finds: /^I4: FORK/ },
  { rule: 'no supersede', cfg: { terms: 3, mutant: { noSupersede: true } }, finds: /^STALL/, liveness: true },
];

const UNCONFIRMED = traceOf(`
1 start
1 run 1
1 run 2
1 run 3
1 run 1
1 run 2
1 run 3
1 run 1
2 start
2 run 2
2 run 1
2 grace over
2 run 2
2 run 1
2 run 1
2 run 2
2 run 1
2 run 2
0 wipe 2
2 run 1
1 run 2
1 run 2
1 run 2
1 run 3
1 run 3
1 run 2
1 run 2
1 run 3
1 run 2`);

// Without the epoch check, a late acquire of an old leader succeeds on node 3. A later term has claimed that node, and
// its lock has expired since.
const NO_EPOCH_CHECK = traceOf(`
1 start
1 run 1
1 run 2
1 give up 3
1 run 1
1 run 2
1 run 3
1 run 1
2 start
2 run 3
2 run 2
2 grace over
2 run 2
2 run 3
2 run 2
0 expire 3
1 run 3
1 run 3
3 start
3 run 2
3 run 3
3 grace over
3 run 2
3 run 3
3 run 2
3 run 2
3 run 3`);

/**
 * An old leader "proves" that it still leads, on a node that a successor has promoted but not yet claimed. It then
 * re-admits a node that the successor had claimed, and that node forgets the claim. `prepares` and `lets`: how the old
 * leader gets at the promoted node. `returns`: how the successor gets that node back later. The broken rule makes this
 * possible.
 */
function succession(prepares: string, lets: string, returns: string): ReturnType<typeof traceOf> {
  return traceOf(
    `
1 start
1 run 1
2 start
2 run 1
2 run 2
2 give up 3
2 run 1
2 run 2
${prepares}
3 start
3 run 2
3 run 3
3 grace over
3 run 2
0 wipe 2
2 run 2
${lets}
2 run 3
2 run 3
2 run 2
2 run 2
2 give up 1
2 run 1
2 run 3
2 run 2
2 run 1
2 run 2
2 run 2
2 run 1
2 run 2
${returns}
${'3 run 3\n3 run 3\n3 run 1\n3 run 1\n'.repeat(6)}`.replaceAll('\n\n', '\n'),
  );
}

// Term 2 has claimed node 3, and the lock there expires. Term 1 was promoted on node 3 before. It takes the free lock
// and claims node 3 under the same epoch.
const TWO_AT_ONE_EPOCH = `
0 raise 1
1 start
1 give up 2
1 run 3
1 run 1
1 run 1
2 start
2 run 3
2 run 2
2 grace over
2 run 3
0 expire 3
2 run 2
1 run 3`;

// Term 1 is a repair. It inspects node 3 only after a successor has committed there and the node was wiped.
const UNPROVEN_REPAIR = traceOf(`
1 start @16
1 run 1
1 run 2
1 give up 3
1 run 1
1 run 2
2 start
2 run 2
2 run 3
2 grace over
2 run 2
2 run 3
2 run 2
2 run 3
0 wipe 3
1 run 3
1 run 3
1 run 1
1 run 3
3 start
3 run 3
3 run 1
3 grace over
3 run 3
3 run 1
3 run 3
3 run 1`);

// Node 3 is wiped, and term 1 re-admits it. Then it is part of term 2's quorum. These calls arrive late:
// begin_admission, three backfills, admit.
const ADMITTED_TWICE = `
1 start
1 run 1
1 run 2
1 run 3
1 run 1
1 run 2
1 run 3
1 run 1
1 run 2
0 wipe 3
1 run 3
1 run 3
1 run 3
1 run 3
1 run 1
1 run 2
1 run 3
1 run 1
1 run 2
1 run 3
1 run 3
0 snapshot 3
2 start @3
2 run 2
2 run 3
2 grace over
2 run 2
2 run 3
2 run 2
2 run 3
LOSS
1 late run 3 @6291456
1 late run 3 @7376900
1 late run 3 @7381572
1 late run 3 @7385732
1 late run 3 @5242968
3 start @3
3 run 1
3 run 3
3 grace over
3 run 1
3 run 3
3 run 1
3 run 3`;

/**
 * QUIET: no call is lost and none arrives late. Such a space is small enough to be explored completely. RAISED: an
 * operator raises one epoch. THREE: there is a third term.
 */
const QUIET: Partial<ModelConfig> = { strays: 0, giveUps: 0, staleStores: false };
const RAISED: Partial<ModelConfig> = { ...QUIET, raises: 1 };
const THREE: Partial<ModelConfig> = { ...QUIET, terms: 3 };

/** The nodes know no configuration. Then only the rules below keep two memories of one node apart. */
const ANY_MEMORY: ModelConfig = { ...BASE, configured: false };

/** A second server answers for the last id, and each term talks to one of the two. */
const TWINS: Partial<ModelConfig> = { ...QUIET, twins: 1, heights: 3 };

/** Rules about who the nodes are (I13). Each row breaks one rule, or two rules that cover each other. */
const MEMBERS: Mutation[] = [
  {
    rule: 'a node takes a claim under an earlier configuration than it knows',
    cfg: { ...TWINS, mutant: { noConfigCheck: true } },
    finds: /^I4: FORK/,
  },
  {
    rule: 'a memory is admitted before q others have noted it',
    cfg: { ...TWINS, heights: 2, variation: 'unconfirmed-admission' },
    finds: /^I4: FORK/,
  },
  {
    rule: 'accepted writes prove that a memory may be admitted',
    cfg: { ...TWINS, variation: 'proof-by-writes' },
    finds: /^I4: FORK/,
  },
  {
    rule: 'the changed node counts among those that have noted its memory',
    cfg: { ...TWINS, heights: 2, variation: 'note-on-self' },
    finds: /^I4: FORK/,
  },
  {
    rule: 'a term counts any memory, and nodes take claims that name another memory of theirs',
    cfg: { ...TWINS, variation: 'any-memory', mutant: { noMemberCheck: true } },
    finds: /^I4: FORK/,
  },
  {
    rule: 'a server is told by its run id alone',
    cfg: { ...QUIET, rollbacks: 1, mutant: { oldRunOnly: true } },
    finds: /^I4: FORK/,
  },
];

/**
 * Term 1 makes node 1 note a change, and its wait for the others ends. Its renewal goes on, and so does a term that
 * does not know the change.
 */
const TWO_AT_A_TIME = `
1 start
1 run 1
1 run 2
1 run 3
1 run 1
1 run 2
1 run 3
1 resize 3
1 run 1
1 run 2
2 start @1
1 run 1
1 gate over
3 renew
3 run 1
3 run 1
3 run 1
3 run 1
2 run 2
2 run 3
2 grace over
2 run 2
2 run 3`;

/**
 * Four members. Terms 1 and 3 remove the last member. Meanwhile term 2 claims with a change of its own, which removes
 * the first member.
 */
const JOINT_CLAIM = `
1 start
1 run 1
1 run 2
1 run 3
1 run 4
1 run 1
1 run 2
1 run 3
1 run 4
1 resize 4
1 run 1
1 run 2
1 run 3
2 start @33
1 run 1
1 run 2
1 gate over
3 renew
3 run 1
3 run 2
3 grace over
3 run 1
3 run 2
2 run 3
2 run 4
2 grace over
2 run 3
2 run 4`;

const COVERED: { rule: string; spaces: { cfg: Partial<ModelConfig>; states: number }[] }[] = [
  {
    // The count equals the one with the rule kept: a leader never gets HEIGHT_EXISTS, because it replaces what its
    // claim has seen.
    rule: 'content of HEIGHT_EXISTS ignored',
    spaces: [
      { cfg: { mutant: { existsIsVote: true } }, states: 39_862 },
      { cfg: { ...THREE, mutant: { existsIsVote: true } }, states: 410_552 },
    ],
  },
  {
    // There are more states, but no harm. Whoever gets a lock without a promotion of its own is a leader, and two
    // leaders never have the same epoch.
    rule: 'the claimant rule dropped',
    spaces: [
      { cfg: { mutant: { noClaimantRule: true } }, states: 41_695 },
      { cfg: { ...RAISED, mutant: { noClaimantRule: true } }, states: 37_667 },
    ],
  },
  {
    // A copy under one epoch was a vote when it was written. q such copies were a quorum at that time, whatever a node
    // remembers now.
    rule: 'copies on nodes that are not admitted counted by readers',
    spaces: [
      { cfg: { ...QUIET, wipes: 1, variation: 'unadmitted-copies' }, states: 18_826 },
      { cfg: { ...QUIET, rollbacks: 1, variation: 'unadmitted-copies' }, states: 76_180 },
      { cfg: { ...QUIET, repairs: 1, damages: 1, fixes: 1, variation: 'unadmitted-copies' }, states: 33_760 },
    ],
  },
  {
    // Two rules cover each other: the node refuses the claim (NOT_MEMBER), and the term does not count the node.
    rule: 'any memory counted, where nodes still refuse claims that name another',
    spaces: [{ cfg: { ...TWINS, variation: 'any-memory' }, states: 194_051 }],
  },
  {
    // A node that knows one list refuses a claim with another list of the same version.
    rule: 'a term counts by the list of nodes that its process was given',
    spaces: [{ cfg: { ...QUIET, otherLists: true, variation: 'own-list' }, states: 9_197 }],
  },
  {
    // Neighbouring sets share a member, so one change inside a term needs no other count. Harm takes two changes
    // in one term, and a reader that asked before them.
    rule: 'a term that goes on under the changed set of members',
    spaces: [{ cfg: { ...QUIET, nodes: 2, heights: 2, resizes: 1, variation: 'resize-in-term' }, states: 3_305 }],
  },
  {
    // The term that made the change has committed all that was there.
    rule: "copies counted by a later term's configuration",
    spaces: [{ cfg: { ...QUIET, nodes: 2, heights: 2, resizes: 1, variation: 'later-count' }, states: 3_178 }],
  },
  {
    rule: 'the owner check dropped, no wipes',
    spaces: [
      { cfg: { mutant: { noOwnerCheck: true } }, states: 44_007 },
      { cfg: { ...RAISED, mutant: { noOwnerCheck: true } }, states: 40_531 },
    ],
  },
];

const PAIRS: { rules: string; cfg: Partial<ModelConfig>; finds: RegExp; trace?: string }[] = [
  {
    rules: 'a term counts by the list of nodes that its process was given, and nodes take any configuration',
    cfg: { ...QUIET, otherLists: true, variation: 'own-list', mutant: { noConfigCheck: true } },
    finds: /^I1/,
  },
  {
    rules: 'content of HEIGHT_EXISTS ignored and nothing overwritten',
    cfg: { ...THREE, mutant: { existsIsVote: true, noSupersede: true } },
    finds: /^I4: FORK/,
  },
  {
    rules: 'claimant rule and owner check dropped',
    cfg: { ...RAISED, mutant: { noClaimantRule: true, noOwnerCheck: true } },
    finds: /^I1/,
  },
  {
    rules: 'claimant rule dropped and claims on free nodes',
    finds: /^I1/,
    cfg: { ...RAISED, giveUps: 1, expiries: 1, variation: 'wide-claim', mutant: { noClaimantRule: true } },
    trace: TWO_AT_ONE_EPOCH,
  },
];

describe('mutants', () => {
  it.each(FOUND)('model: $rule → found', ({ rule, cfg, finds, liveness = false }) => {
    const config = { ...BASE, name: rule, ...cfg };
    const { finding } = walk(config, { runs: 60_000, expect: finds, liveness });
    expect(finding, 'the mutant was not found').not.toBeNull();
    const shortest = minimised(config, finding!);
    expect(narrate(config, shortest)).toMatch(
      finds.source.startsWith('^') ? new RegExp(finds.source.replaceAll('^', '')) : finds,
    );
  });

  it.each(MEMBERS)(
    'model: $rule → found by exploration; with the rule kept, the whole space is safe',
    ({ rule, cfg, finds }) => {
      const config: ModelConfig = { ...BASE, name: rule, ...cfg };
      const found = explore(config, { expect: /^I/ }).finding;
      expect(found?.why).toMatch(finds);
      const { finding, complete } = explore({ ...config, mutant: {}, variation: '' });
      expect({ why: finding?.why ?? '', complete }).toEqual({ why: '', complete: true });
    },
  );

  it.each([
    { rule: 'two members leave at once', trace: TWO_AT_A_TIME, cfg: { nodes: 3, variation: 'two-at-a-time' as const } },
    {
      rule: 'a claim brings a change of its own',
      trace: JOINT_CLAIM,
      cfg: { nodes: 4, variation: 'joint-claim' as const },
    },
  ])(
    'model: $rule → two terms claim one epoch; with the rule kept, the same path is harmless',
    ({ rule, trace, cfg }) => {
      const config: ModelConfig = { ...BASE, ...QUIET, name: rule, terms: 3, heights: 2, resizes: 1, ...cfg };
      expect(replay(config, traceOf(trace), /^I/).why).toMatch(/^I1/);
      expect(replay({ ...config, variation: '' }, traceOf(trace.replace('@33', '@1')), /^I/).why).toBe('');
    },
  );

  it('model: a node re-admitted without confirming the leadership again → fork; with the proof, the same path is safe', () => {
    const config: ModelConfig = {
      ...BASE,
      name: 'unconfirmed admission',
      heights: 2,
      wipes: 1,
      variation: 'unconfirmed-admission',
    };
    expect(replay(config, UNCONFIRMED, /^I4/).why).toMatch(/^I4: FORK at height 2/);
    expect(replay({ ...config, variation: '' }, UNCONFIRMED).why).toBe('');
  });

  it('model: the epoch check dropped → fork; with the check, the same path is safe', () => {
    const config: ModelConfig = {
      ...BASE,
      name: 'no epoch check',
      terms: 3,
      expiries: 1,
      mutant: { noEpochCheck: true },
    };
    expect(replay(config, NO_EPOCH_CHECK, /^I4/).why).toMatch(/^I4: FORK/);
    expect(replay({ ...config, mutant: {} }, NO_EPOCH_CHECK).why).toBe('');
  });

  it.each([
    { rule: 'the owner check dropped', trace: succession('2 run 3', '', ''), cfg: { mutant: { noOwnerCheck: true } } },
    {
      rule: 'claims on free nodes too',
      trace: succession('2 grace over', '0 expire 3', '0 expire 3'),
      cfg: { expiries: 2, variation: 'wide-claim' as const },
    },
    {
      rule: 'a second copy of a promotion runs at any epoch',
      cfg: { expiries: 1, mutant: { repeatPromotionAtAnyEpoch: true } },
      trace: succession('2 run 3', '0 expire 3', '3 late run 3 @17825792'),
    },
  ])('model: $rule, one wipe → fork; with the rule kept, the same path is safe', ({ rule, trace, cfg }) => {
    const config: ModelConfig = { ...ANY_MEMORY, name: rule, terms: 3, heights: 3, wipes: 1, ...cfg };
    expect(replay(config, trace, /^I4/).why).toMatch(/^I4: FORK/);
    expect(replay({ ...config, mutant: {}, variation: '' }, trace).why).toBe('');
  });

  it('model: a repair re-admits without repeating its claim, one wipe → fork; with the proof, the same path is safe', () => {
    const config: ModelConfig = {
      ...BASE,
      name: 'unproven repair',
      terms: 3,
      repairs: 1,
      wipes: 1,
      variation: 'unconfirmed-admission',
    };
    expect(replay(config, UNPROVEN_REPAIR, /^I4/).why).toMatch(/^I4: FORK/);
    expect(replay({ ...config, variation: '' }, UNPROVEN_REPAIR).why).toBe('');
  });

  it(
    'model: a choice between two blocks is kept against a later epoch → fork; limited to the epochs that the ' +
      'person was shown → the whole space is safe',
    () => {
      const config: ModelConfig = {
        ...BASE,
        name: 'choice',
        repairs: 1,
        conflict: true,
        strays: 0,
        giveUps: 0,
        staleStores: false,
      };
      expect(explore({ ...config, variation: 'choice-stands' }, { expect: /^I4/ }).finding?.why).toMatch(/^I4: FORK/);
      const { complete, finding } = explore(config);
      expect({ complete, why: finding?.why ?? '' }).toEqual({ complete: true, why: '' });
    },
  );

  // Every call of a whole admission arrives a second time. The node has been through this admission before, and has
  // since lost the memory of the term that it followed.
  it.each([
    {
      what: 'is rolled back to a moment after it and accepts a nonce twice → fork',
      loss: '0 roll back 3',
      mutant: { reuseNonces: true },
      finds: /^I4: FORK/,
    },
    {
      what: 'is rolled back to a moment after it → it refuses the nonce, no fork',
      loss: '0 roll back 3',
      mutant: {},
      finds: null,
    },
    // A known case outside the promises (docs/PROOF.md): a node that forgot a nonce has no rule that could refuse it.
    { what: 'is wiped a second time → fork', loss: '0 wipe 3', mutant: {}, finds: /^I4: FORK/ },
  ])('model: a second copy of a whole admission arrives, the node $what', ({ loss, mutant, finds }) => {
    const config: ModelConfig = { ...ANY_MEMORY, name: 'nonces', terms: 3, heights: 4, wipes: 2, rollbacks: 1, mutant };
    const { why } = replay(config, traceOf(ADMITTED_TWICE.replace('LOSS', loss)), finds ?? /^I[14]/);
    if (finds) expect(why).toMatch(finds);
    else expect(why).toBe('');
  });

  // Each of these rules is backed by another rule. With one of them broken, the whole space is safe. With both broken,
  // the same space has a violation (PAIRS).
  it.each(COVERED)('model: $rule alone, explored completely → safe', ({ spaces }) => {
    for (const { cfg, states } of spaces) {
      const { finding, complete, states: counted } = explore({ ...BASE, name: 'alone', ...cfg }, { expect: /^I\d/ });
      expect({ why: finding?.why ?? '', complete, states: counted }).toEqual({ why: '', complete: true, states });
    }
  });

  it.each(PAIRS)('model: $rules together, in a space where each alone is safe → found', ({ cfg, finds, trace }) => {
    const config: ModelConfig = { ...BASE, name: 'together', ...cfg };
    const why =
      trace === undefined ? explore(config, { expect: finds }).finding?.why : replay(config, traceOf(trace), finds).why;
    expect(why).toMatch(finds);
    if (trace !== undefined) expect(replay({ ...config, mutant: {} }, traceOf(trace), finds).why).toBe('');
  });
});
