// Faults that a release has had, as edits of today's source. `npm run rehearse -- --fault NAME` puts one back, and the
// rehearsal must find it (docs/PROOF.md). An edit is a file below src/core, a text that it has once, and another text.
//
// With `--only SEED`, these seeds fail with the fault, and pass without it:
// - Condition 1: `loss-not-stated` (3), `fork-not-reported` (81)
// - Condition 2: `nodes-overfilled` (58), `anew-given-up` (261), `fleet-never-added` (37), `drill-leaves-trace` (786)
// - Condition 3: `longest-chain-wins` (3)
// - Condition 4: `refused-start-joins` (21)
// - Condition 5: `unseen-stores` (19), `store-behind-stalls` (19), `dump-refuses-start` (558), `empty-store-joins`
//   (249), `drill-starts` (18), `other-addresses-trusted` (98)
// - Condition 6: `fence-follows-clocks` (18)
// - Condition 7: `any-mismatch-stops` (3)
// - Condition 8: `drill-heartbeat-merged` (22), `later-generation-trusted` (294), `copy-leaves-its-list` (378),
//   `dump-frees-copy` (50), `restart-frees-copy` (302)
// rehearsal.test.ts runs each of the other faults on a story of written-stories.ts, whose names `--only` also accepts.

const UNLINKED = [
  'change/recovery/compare-chains.ts',
  'head.height === 0 || store.isLinked || isMerelyBehind(own, yardstick)',
  'head.height === 0 || store.isLinked',
];

/** @type {Record<string, string[][]>} */
export const FAULTS = {
  // A store that was away beyond --keep holds the recovery up, and the plan does not see the stores that run.
  'unseen-stores': [
    UNLINKED,
    ['change/recovery/known-stores.ts', 'return [...posting, ...processes];', 'return [];'],
    ['change/recovery/recovery.ts', '[...request.peers, ...running.map(', '[...request.peers, ...[].map('],
    ['change/recovery/next-steps.ts', 'doubts.length > 0 ? idleHere : []', '[]'],
  ],
  // For `--everyday`.
  'steps-reversed': [
    [
      'inspect/view/planner/cluster-report.ts',
      '? findings : [], unfinished)',
      '? findings : [], unfinished).toReversed()',
    ],
  ],
  // For `--copies`: the rule of release 0.7.0.
  'uncopied-blocks-trimmed': [['lane/copies/second-copy.ts', 'this.uncopied.budgets.capBytes === 0 ?', 'true ?']],
  // For `--damage`: the rules of release 0.8.0.
  'corrupt-entry-costs-vote': [
    [
      'change/repair/scan.ts',
      "if (kind === 'contradiction') scanned.distrust = kind;",
      "if (kind) scanned.distrust = 'contradiction';",
    ],
  ],
  // For `--gaps`.
  'abandoned-store-leads': [['lane/require-on-chain.ts', 'own && hasAbandonedBlocks(', 'false && hasAbandonedBlocks(']],
  'loss-not-stated': [['change/recovery/doubts.ts', "return 'possible';", "return 'none';"]],
  'loss-understated': [['change/recovery/unseen-blocks.ts', 'chainGeneration >= lastLossyGeneration', 'true']],
  'fork-not-reported': [['protocol/fork.ts', 'return isAfterOperator && isBeforeRecovery;', 'return false;']],
  'any-mismatch-stops': [['host/auto-recovery/fork-report.ts', 'if (!provesFork(', 'if (false && !provesFork(']],
  'longest-chain-wins': [
    ['protocol/provenance.ts', 'export function isEarlier(', 'export const isEarlier = () => false;\nfunction unused('],
    ['change/recovery/choose-chain.ts', '.filter((one) => !isAbandoned(one, all))', ''],
  ],
  'store-behind-stalls': [UNLINKED],
  'nodes-overfilled': [['change/recovery/plan.ts', 'retained(whole, share ?? room, scene.retention)', 'whole']],
  'refused-start-joins': [
    ['host/auto-recovery/roster-sync.ts', 'private isAccepted = false;', 'private isAccepted = true;'],
  ],
  'anew-given-up': [
    ['change/lanes/make-lane.ts', 'generationAfter(options.roster, name));', '0);'],
    ['change/lanes/add-lanes.ts', 'await forgetPredecessors(piece, options);', ''],
    [
      'protocol/roster.ts',
      'return !provenances.some((one) => one?.timeUs',
      'return true || ![].some((one) => one?.timeUs',
    ],
  ],
  'dump-refuses-start': [
    ['host/start/preflight.ts', 'const agreed = hasLostQuorum(cluster, replies)', 'const agreed = false'],
  ],
  'fence-follows-clocks': [
    ['change/recovery/next-generation.ts', '[fenceAbove, BigInt(roster?.fence ?? 0), ...floors]', '[fenceAbove]'],
  ],
  'empty-store-joins': [['host/auto-recovery/roster-sync.ts', 'return this.home.hasVotingQuorum;', 'return true;']],
  'drill-starts': [['host/start/store-origin.ts', 'if (!stored?.lineages.length) return true;', 'return true;']],
  'drill-leaves-trace': [['host/start/preflight.ts', 'held?.isFromElsewhere === false', 'held']],
  'drill-heartbeat-merged': [['nodes/records/roster-heartbeats.ts', "originOf(post) === 'local'", 'true']],
  'later-generation-trusted': [['nodes/records/lineage.ts', 'store.timeUs > voting.timeUs', 'false']],
  'other-addresses-trusted': [['nodes/records/lineage.ts', 'store.origin.generation <= 1 ||', 'true ||']],
  'copy-leaves-its-list': [['nodes/discovery/address-scope.ts', 'return !this.store.isConfined ||', 'return true ||']],
  'dump-frees-copy': [['nodes/discovery/address-scope.ts', "admission !== 'admitted' ||", '']],
  'restart-frees-copy': [['host/start/copied-store.ts', 'nodeList?.isCopy ??', '']],
  'partial-forgets-nothing': [['change/recovery/recovery.ts', ' || storesToForget(roster).length > 0', '']],
  'copies-await-originals': [['change/recovery/roster-evidence.ts', ', ...originals]', ']']],
  'drill-forgets-in-production': [['change/roster/edit-roster.ts', ', home: recovered }', ' }']],
  'init-ignores-reports': [['change/init/bootstrap.ts', 'await checkStartReports(seen, options)', '[]']],
  'first-term-ignores-reports': [['nodes/discovery/mistaken-init.ts', '? [] : mistake.reports', '? [] : []']],
  'unused-cluster-stays': [['change/recovery/unused-cluster.ts', "mistake?.usage === 'unused' ?", 'false ?']],
  'paused-store-unreported': [['host/start/init-guard.ts', '|| mayBeReplaced ||', '||']],
  'report-stops-used-cluster': [['nodes/discovery/mistaken-init.ts', "if (own.some(showsUse)) return 'used';", '']],
  'fleet-never-added': [
    ['inspect/view/findings/roster.ts', '!isOn(seen.roster) || seen.roster.stores.size === 0', 'true'],
    ['change/recovery/probe.ts', "found === 'NOT_INITIALISED' && existed", 'false'],
  ],
};
