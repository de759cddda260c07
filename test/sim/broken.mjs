// Which rules are broken on purpose, and which run must notice? A simulation that does not notice proves nothing: see
// docs/PROOF.md. A row changes `from` to `to` in one file of src/core (or has several `edits`), or names a `mutant` of
// the node scripts, or both. `args` start the run, and `by` is the checker that must find it.
/**
 * The changes in src/core that a row makes.
 * @param {any} rule
 * @returns {{ file: string, from: string, to: string }[]}
 */
export function editsOf(rule) {
  return rule?.edits ?? (rule?.file ? [{ file: rule.file, from: rule.from, to: rule.to }] : []);
}

export const broken = [
  {
    name: 'term-below-quorum',
    file: 'lane/lead/leadership.ts',
    from: 'quorum: membership.quorum,',
    to: 'quorum: membership.quorum - 1,',
    args: ['--seed', '3'],
    by: 'one-block-per-height',
  },
  {
    name: 'receipt-before-sync',
    file: 'lane/commit-pipeline.ts',
    from: 'await synced;',
    to: '',
    args: ['--seed', '1'],
    by: 'acknowledged',
  },
  {
    name: 'no-deduplication',
    file: 'lane/lead/receipts.ts',
    from: '|| (store.receiptSoon ?? store.receipt).call(store, key)',
    to: '|| undefined',
    args: ['--seed', '4'],
    by: 'acknowledged',
  },
  {
    name: 'built-on-failed-store',
    file: 'lane/lead/leadership.ts',
    from: 'if (store.head().height >= height - 1) parts.blockBuilder',
    to: 'parts.blockBuilder',
    args: ['--write-errors', '--seed', '26'],
    by: 'acknowledged',
  },
  {
    name: 'freeze-lost-in-failover',
    file: 'lane/lead/lane-freeze.ts',
    from: 'inbox.setFreeze(freeze &&',
    to: 'if (isNextTerm) inbox.setFreeze(freeze &&',
    args: ['--freeze', '--seeds', '12'],
    by: 'frozen',
  },
  {
    name: 'trimmed-before-sync',
    file: 'lane/local-chain.ts',
    from: 'Math.min(due, synced())',
    to: 'due',
    args: ['--play', 'slow-disk'],
    by: 'liveness',
  },
  {
    name: 'lowest-epoch-adopted',
    file: 'protocol/adoption.ts',
    from: 'b.epoch - a.epoch',
    to: 'a.epoch - b.epoch',
    args: ['--play', 'tie'],
    by: 'truthful',
  },
  {
    name: 'read-without-claim',
    file: 'protocol/promotion.ts',
    from: "call: { script: 'claim', owner: state.settings.owner, epoch: state.epoch, ...configurationOf(state) }",
    to: "call: { script: 'inspect' }",
    args: ['--play', 'uneven'],
    by: 'truthful',
  },
  {
    name: 'epochs-added-up-at-the-head',
    file: 'protocol/ledger.ts',
    from: 'one.hash === cell.hash && one.epoch === cell.epoch',
    to: 'one.hash === cell.hash',
    args: ['--play', 'copies'],
    by: 'truthful',
  },
  {
    name: 'never-superseding',
    file: 'protocol/leading.ts',
    from: "repair || progress.head >= block.height ? 'repair' : 'append'",
    to: "'append'",
    args: ['--play', 'copies', '--seed', '2'],
    by: 'liveness',
  },
  { name: 'node-never-supersedes', mutant: 'noSupersede', args: ['--play', 'copies', '--seed', '2'], by: 'liveness' },
  { name: 'node-exists-is-a-vote', mutant: 'existsIsVote,noSupersede', args: ['--play', 'copies'], by: 'truthful' },
  {
    name: 'node-no-epoch-check',
    mutant: 'noEpochCheck',
    args: ['--seed', '5000', '--memory', '--seeds', '60'],
    by: 'fencing',
  },
  {
    name: 'node-votes-without-memory',
    mutant: 'noAdmissionCheck',
    args: ['--seed', '5000', '--memory', '--seeds', '60'],
    by: 'liveness', // what the node accepts is no vote, because the configuration names another memory
  },
  {
    name: 'configuration-not-noted',
    file: 'protocol/members.ts',
    from: 'const configuration = state.change?.next ?? state.configuration;',
    to: 'const configuration = state.settings.configuration ?? null;',
    args: ['--seed', '77000251', '--memory'],
    by: 'liveness',
  },
  {
    name: 'proof-by-writes',
    edits: [
      {
        file: 'protocol/node-progress.ts',
        from: "if (call === 'claim' || admission.configuration === null) admission.proof |= 1 << by;",
        to: 'admission.proof |= 1 << by;',
      },
      {
        file: 'protocol/members.ts',
        from: 'if (node !== changed && isMember(state, node)) configurationChanged(progress);',
        to: '',
      },
    ],
    args: ['--members', '--seed', '25', '--seeds', '2'],
    by: 'one-block-per-height',
  },
  {
    name: 'noted-on-itself',
    edits: [
      {
        file: 'protocol/admission.ts',
        from: 'bitsOf(admission.proof) >= state.settings.quorum',
        to: 'bitsOf(admission.proof) + 1 >= state.settings.quorum',
      },
      {
        file: 'protocol/admission.ts',
        from: 'const quiet = (state.gateUntil !== null || state.settings.quiet === true) && !state.inflight;',
        to: 'const quiet = true;',
      },
    ],
    args: ['--members', '--seed', '129', '--seeds', '100'],
    by: 'one-block-per-height',
  },
  {
    name: 'any-memory-counts',
    edits: [
      {
        file: 'protocol/node-progress.ts',
        from: "named === null || (named !== '' && named === incarnation)",
        to: "named === null || incarnation !== ''",
      },
      {
        file: 'nodes/probe.ts',
        from: 'else if (member && member.incarnation !== view.incarnation)',
        to: "else if (member && view.incarnation === '')",
      },
    ],
    mutant: 'noConfigCheck',
    args: ['--members', '--seed', '25', '--seeds', '3'],
    by: 'one-block-per-height',
  },
  {
    name: 'wall-clock-as-block-time',
    file: 'lane/parts.ts',
    from: 'timestamp: () => parts.chainTime.next(store.head().timestamp, clock.now())',
    to: 'timestamp: () => Math.max(store.head().timestamp, clock.wall())',
    args: ['--members', '--seed', '77'],
    by: 'acknowledged',
  },
  {
    name: 'run-id-only',
    mutant: 'oldRunOnly',
    args: ['--members', '--memory', '--seed', '22'],
    by: 'one-block-per-height',
  },
  {
    name: 'lane-moved-without-rest',
    file: 'fleet/placement.ts',
    from: 'REST_LEASES = 3',
    to: 'REST_LEASES = 0',
    args: ['--lanes', '--seeds', '50'],
    by: 'moves',
  },
  {
    name: 'lane-never-balanced',
    file: 'fleet/placement.ts',
    from: 'if (!agreed) return false;',
    to: 'return false;',
    args: ['--lanes', '--seeds', '50'],
    by: 'liveness',
  },
  {
    // The rule of the releases up to 0.7.0.
    name: 'trimmed-without-second-copy',
    file: 'lane/local-chain.ts',
    from: 'copies?.trimTo(ordinary, next.size) ?? [ordinary]',
    to: '[ordinary]',
    args: ['--copies', '--seeds', '12'],
    by: 'second-copy',
  },
  {
    name: 'refilled-without-uncopied-blocks',
    file: 'lane/local-chain.ts',
    from: 'copies?.refillFloor(ordinary, node) ?? ordinary',
    to: 'ordinary',
    args: ['--copies', '--seeds', '12'],
    by: 'second-copy',
  },
  {
    name: 'unknown-height-counts-as-copied',
    file: 'lane/copies/other-stores.ts',
    from: 'id, height: 0,',
    to: 'id, height: Infinity,',
    args: ['--copies', '--seeds', '12'],
    by: 'second-copy',
  },
  {
    // The rule of 0.8.0.
    name: 'backfill-ends-when-those-asked-lack-the-block',
    file: 'lane/backfill/backfill.ts',
    from: "shortage === 'trimmed' &&",
    to: "failure.faults.length > 0 && failure.faults.every(({ kind }) => kind !== 'failed') &&",
    args: ['--backfills', '--seeds', '30'],
    by: 'backfill',
  },
  {
    name: 'backfill-sources-not-saved',
    file: 'lane/backfill/known-sequencers.ts',
    from: 'const isResumed = store.backfill?.state !== undefined;',
    to: 'const isResumed = false;',
    args: ['--backfills', '--seeds', '30'],
    by: 'backfill',
  },
  {
    name: 'backfill-target-of-those-that-answer',
    file: 'lane/follow/catch-up.ts',
    from: 'isKnown ? this.start : 1',
    to: 'this.start',
    args: ['--backfills', '--seeds', '30'],
    by: 'backfill',
  },
  // Second lines of defence: without one of these rules, another rule still prevents harm (see model/mutants.test.ts).
  {
    name: 'unadmitted-nodes-counted',
    file: 'lane/follow/node-tails.ts',
    from: "view?.admission === 'admitted' &&",
    to: 'view !== null &&',
    args: ['--seed', '5000', '--memory', '--seeds', '12'],
    by: '',
  },
  {
    name: 'admitted-without-proof',
    file: 'protocol/admission.ts',
    from: '!quiet || !alone || !proven(state, admission)',
    to: '!quiet || !alone',
    args: ['--seed', '5000', '--memory', '--seeds', '12'],
    by: '',
  },
  { name: 'node-no-claimant-rule', mutant: 'noClaimantRule', args: ['--play', 'uneven', '--seeds', '3'], by: '' },
];
