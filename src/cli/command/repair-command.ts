// What the commands of `seq repair` share: the stores to ask, the flag that chooses between conflicting blocks, and the
// sequence plan, show, confirm, apply, verify.
import * as Flags from '@oclif/core/flags';
import { hostname } from 'node:os';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { withFlags } from '../../core/errors/given-step.js';
import { masked } from '../../core/text/redact.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice, type GivenStep } from '../../core/errors/steps.js';
import type { EvidenceOptions } from '../../core/change/repair/evidence.js';
import type { RepairPlan, RepairWish } from '../../core/change/repair/plan.js';
import { applyRepair, type Repaired, type RepairOptions } from '../../core/change/repair/repair.js';
import type { Fleet } from '../../core/inspect/survey/fleet.js';
import { vouchForLocks } from '../../core/nodes/records/keep-locks.js';
import { systemClock, systemRandom } from '../../core/base/system-clock.js';
import { openArchives } from '../compose/archives.js';
import { refuseForeignSources } from '../compose/local-chains.js';
import { completes } from '../support/flags/completes.js';
import { confirmChange, type Change } from '../support/terminal/confirm.js';
import type { Cluster } from '../compose/open-cluster.js';
import { expectationOf } from '../support/flags/expectation.js';
import { lanesFlagExcluding } from '../support/flags/flags.js';
import { operatorOf } from '../support/process/operator.js';
import type { HeightComparison } from '../../core/compare/types.js';
import { planLines, repairedResult } from '../present/stream/repair.js';
import type { Kind } from '../output/outputs.js';
import type { ResultOf } from '../present/result.js';
import { askOptions } from '../compose/target.js';
import { CALLER_FLAGS } from '../compose/caller.js';
import { ChangeCommand, type ChangeFlags } from './change-command.js';
import { outputWidth } from './terminal.js';
import { parsePeerFlag } from '../support/flags/address-flags.js';

const HASH = /^[0-9a-fA-F]{8,64}$/;
const hashFlag = Flags.custom<string>({
  helpValue: 'HASH',
  parse: async (text) => {
    if (HASH.test(text)) return text.toLowerCase();
    const { usageError } = await import('../support/terminal/failure.js');
    throw usageError(`--choose-block: '${masked(text).slice(0, 80)}' is not a block's hash`, [
      advice('8 to 64 hex digits, as the plan shows them'),
    ]);
  },
});

export const REPAIR_FLAGS = {
  'choose-block': hashFlag({
    multiple: true,
    multipleNonGreedy: true,
    description: 'the block to keep when blocks conflict at a height (repeat)',
  }),
  peer: Flags.string({
    parse: parsePeerFlag,
    multiple: true,
    multipleNonGreedy: true,
    helpValue: 'URL',
    description: 'also ask this sequencer for missing or conflicting blocks (repeat; known ones are always asked)',
  }),
  store: Flags.directory({
    helpValue: 'DIR',
    description: 'also read missing or conflicting blocks from this local store directory',
  }),
  backup: Flags.string({
    helpValue: 'TARGET',
    description: 'also read missing or conflicting blocks from this backup: a directory, or s3://BUCKET[/PREFIX]',
  }),
  ...CALLER_FLAGS,
  'without-store': completes(
    ['sequencers'],
    Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'ID',
      description: 'continue without the store of this sequencer, although it may hold a conflicting block (repeat)',
    }),
  ),
};

/** A chosen block belongs to one lane. */
export const REPAIR_LANES_FLAG = lanesFlagExcluding('choose-block');

export const WHY_DIGEST = 'this plan does more than copy committed blocks';

export interface RepairFlags {
  'choose-block'?: string[] | undefined;
  peer?: string[] | undefined;
  store?: string | undefined;
  backup?: string | undefined;
  'without-store'?: string[] | undefined;
  'dry-run'?: boolean | undefined;
  'from-bundle'?: string | undefined;
  quiet?: boolean | undefined;
  fields?: string[] | undefined;
  lanes?: string | undefined;
}

export type ApplyFlags = RepairFlags & ChangeFlags;

export const FLAGS_OF_ONE_LANE = ['choose-block', 'expect-leader', 'expect-epoch'] as const;

/** The flags for each of many lanes. Progress then counts lanes, and a source may lack some of them. */
export function inManyLanes<Given extends RepairFlags>(flags: Given): Given {
  return { ...flags, lanes: flags.lanes ?? '*' };
}

/** Each comparison reads the nodes again, and searches the chain. */
const MAX_COMPARED_HEIGHTS = 3;
const SEARCH_TIMEOUT_MS = 1500;

type Against = NonNullable<Change['against']>;

export abstract class RepairCommand<K extends Kind> extends ChangeCommand<K> {
  /** For a command without --lanes. `others` is null if the repair concerns only the lane of `cluster`. */
  protected async lanesToRepair(flags: ApplyFlags): Promise<{ cluster: Cluster; others: Fleet<Cluster> | null }> {
    const cluster = await this.cluster();
    const isForOneLane = FLAGS_OF_ONE_LANE.some((name) => flags[name] !== undefined);
    const others = isForOneLane ? null : await this.otherLanes(cluster);
    if (isForOneLane) await this.requireLaneSelection(cluster);
    // Of many lanes, each checks the sources that it opens.
    if (others === null) await this.refuseForeignSources(cluster, flags);
    return { cluster, others };
  }

  protected async refuseForeignSources({ identity }: Cluster, flags: RepairFlags): Promise<void> {
    await refuseForeignSources(flags, { ...identity, signal: this.signal, machine: this.machine });
  }

  protected evidenceOptions(
    cluster: Cluster,
    flags: RepairFlags,
  ): EvidenceOptions & RepairWish & { endProgress: () => void } {
    // With --lanes, progress counts lanes.
    const progress = flags.lanes === undefined ? this.longReading('read') : { at: () => {}, end: () => {} };
    return {
      ...askOptions(cluster),
      lane: cluster.identity.lane,
      clock: systemClock,
      signal: this.signal,
      choose: flags['choose-block'] ?? [],
      without: flags['without-store'] ?? [],
      command: withFlags(this.asGiven, { 'dry-run': flags['dry-run'] === true }),
      progress: progress.at,
      endProgress: () => progress.end(),
      archives: (view) =>
        openArchives({
          lane: cluster.identity.lane,
          store: flags.store,
          backup: flags.backup,
          knownBackup: async () => (flags['from-bundle'] === undefined ? (await this.setting('backup')).value : ''),
          signal: this.signal,
          machine: this.machine,
          announced: flags['from-bundle'] === undefined ? 'all' : false,
          peers: flags.peer ?? [],
          onLaneAbsent:
            flags.lanes === undefined
              ? undefined
              : (source) => this.warning(`${source} was not used for the lanes that it does not hold`),
          access: () => this.callerAccess(),
          view,
          onClose: (close) => this.onClose(close),
        }),
    };
  }

  /** The blocks that a plan discards or asks about, and the fates of their items. A failure here stops no repair. */
  protected async compareDisputed(cluster: Cluster, flags: RepairFlags, plan: RepairPlan): Promise<HeightComparison[]> {
    const comparisons: HeightComparison[] = [];
    for (const height of plan.disputedHeights?.slice(0, MAX_COMPARED_HEIGHTS) ?? []) {
      const { compareHeight } = await import('../../core/compare/compare-height.js');
      const options = { ...this.evidenceOptions(cluster, flags), withData: false, searchTimeoutMs: SEARCH_TIMEOUT_MS };
      try {
        const { row: _, ...comparison } = await compareHeight(options, height);
        comparisons.push(comparison);
      } catch (error) {
        if (!(error instanceof SeqError) || this.signal.aborted) throw error;
        this.warning(`the blocks at height ${height} could not be compared (${error.message})`);
      }
    }
    return comparisons;
  }

  protected async withComparisons<Shown extends ResultOf<'repair' | 'repair.plan'>>(
    result: Shown,
    comparisons: HeightComparison[],
    flags: RepairFlags,
  ): Promise<Shown> {
    if (comparisons.length === 0) return result;
    const { withSummaries } = await import('../present/stream/comparison.js');
    return withSummaries(result, comparisons, {
      format: await this.format(),
      width: outputWidth(),
      hasOnlyRows: Boolean(flags.quiet) || flags.fields !== undefined,
    });
  }

  protected async noteComparisons(comparisons: readonly HeightComparison[], heading = ''): Promise<void> {
    if (comparisons.length === 0) return;
    const { summaryText } = await import('../present/stream/comparison.js');
    this.note(heading + summaryText(comparisons, process.stderr.columns));
  }

  /** What a repair needs in order to write, in whichever lane. */
  protected async writeOptions(flags: ApplyFlags) {
    return {
      random: systemRandom,
      operator: operatorOf(this.id ?? '', this.argv),
      reason: flags.reason ?? '',
      host: hostname()
        .replace(/[^\w.-]/g, '-')
        .slice(0, 48),
      expect: expectationOf(flags),
      dryRun: Boolean(flags['dry-run']),
      timeoutMs: (await this.ownTimeout()).value,
    };
  }

  /** The options for carrying out a repair or undoing it. */
  protected async applyOptions(
    cluster: Cluster,
    flags: ApplyFlags,
    against: Against | null,
  ): Promise<{ options: RepairOptions; command: GivenStep; endProgress: () => void }> {
    const writing = await this.writeOptions(flags);
    const command = this.asGiven;
    const { endProgress, ...evidence } = this.evidenceOptions(cluster, flags);
    const options: RepairOptions = {
      ...evidence,
      ...writing,
      changing: (state, nodes) => this.changing(state, nodes),
      unchanged: () => this.unchanged(),
      step: (doing) => {
        endProgress();
        this.step(doing);
      },
      confirm: async (plan) => {
        endProgress();
        if (flags.confirm === undefined) {
          await this.noteComparisons(await this.compareDisputed(cluster, flags, plan));
          for (const line of planLines(plan)) this.note(line);
        }
        const chosen =
          plan.chosen.length === 0
            ? null
            : {
                rule: 'only an operator may choose between conflicting blocks',
                flag: 'choose-block',
                given: true,
              };
        const rule = against ?? chosen;
        // A digest pins a decision about data. A plan that only copies committed blocks makes no such decision.
        const needsDigest = !plan.copiesOnly || rule !== null || flags.confirm !== undefined;
        await confirmChange(
          {
            level: needsDigest ? 'decides-data' : 'disruptive',
            what: `repair ${[...new Set(plan.steps.map((step) => step.node))].join(', ')}`,
            effect: [],
            digest: plan.digest,
            whyDigest: WHY_DIGEST,
            ...(rule === null ? {} : { against: rule }),
          },
          this.asking(flags),
        );
      },
    };
    return { options, command, endProgress };
  }

  /** Without a sequencer, nobody else tells a node that was admitted again of the locks and their highest fence. */
  protected async shareLocks(cluster: Cluster, flags: ApplyFlags): Promise<void> {
    if (flags['dry-run'] || cluster.identity.lane !== DEFAULT_LANE) return;
    await vouchForLocks(cluster.nodes, this.changeOptions(flags, cluster));
  }

  /** Plan, show, confirm, apply, verify. */
  protected async repair(cluster: Cluster, flags: ApplyFlags): Promise<ResultOf<'repair'>> {
    const { options, command, endProgress } = await this.applyOptions(cluster, flags, null);
    const repaired: Repaired = await applyRepair(options);
    endProgress();
    await this.shareLocks(cluster, flags);
    const comparisons = repaired.done === null ? await this.compareDisputed(cluster, flags, repaired.plan) : [];
    return {
      ...(await this.withComparisons(repairedResult(repaired, options.dryRun, command), comparisons, flags)),
      meta: { nodesAnswered: cluster.nodes.length },
    };
  }
}
