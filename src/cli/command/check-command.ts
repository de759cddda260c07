// What the checks share: thresholds, formats, and their own exit codes: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN. A check
// that cannot judge (bad arguments, no configuration, its own failure) ends with 3, so that a pager never takes it for
// an answer.
import * as Flags from '@oclif/core/flags';
import { advice } from '../../core/errors/steps.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { runChecks, type CheckRequest } from '../../core/inspect/report/check-read.js';
import type { LaneSet } from '../../core/inspect/survey/survey.js';
import { CHECKS, type CheckName, type Thresholds } from '../../core/inspect/view/check-answer.js';
import { verdictTable } from '../present/cluster/each-lane.js';
import { SeqCommand } from './base-command.js';
import { toSeqError, usageError } from '../support/terminal/failure.js';
import { countFlag, FUEL_FLAGS, LANES_FLAG, READ_FLAGS, outputFlag, positiveFlag } from '../support/flags/flags.js';
import { Interrupted } from '../support/process/interrupt.js';
import { writeOut } from '../support/terminal/output.js';
import { checkResult, nagiosFailure, type CheckDisplay } from '../present/cluster/check.js';
import type { ResultOf } from '../present/result.js';
import type { Scope } from '../../core/inspect/survey/scope.js';

export const CHECK_DESCRIPTION = [
  'Exits with 0 for OK, 1 for WARNING, 2 for CRITICAL and 3 for UNKNOWN. -o nagios prints a plugin line with ' +
    'performance data, and -o prometheus prints metrics for a textfile collector.',
  'Each check evaluates only its own subject, so only `check leader` and `check all` fail when there is no leader. ' +
    'The other checks mention it in their text. Without a quorum, every check fails.',
].join('\n');

export const CHECK_FLAGS = {
  ...READ_FLAGS,
  ...FUEL_FLAGS,
  ...LANES_FLAG,
  output: outputFlag(['nagios', 'prometheus']),
  problems: Flags.boolean({
    description: 'list only failing checks; as text, print nothing if all pass (no effect on nagios and prometheus)',
  }),
};
export const MARGIN_FLAGS = {
  'margin-warn': countFlag({ description: 'WARNING when fewer than N more nodes can fail (1)' }),
  'margin-crit': countFlag({ description: 'CRITICAL when fewer than N more nodes can fail (0)' }),
};
export const LAG_FLAGS = {
  'lag-warn': positiveFlag({
    description: 'WARNING when a node or sequencer is N blocks behind (node: 10; sequencer: 5s behind)',
  }),
  'lag-crit': positiveFlag({
    description: 'CRITICAL when a node or sequencer is N blocks behind (node: 100; sequencer: 100s behind)',
  }),
};
export const NODES_FLAGS = {
  'nodes-warn': positiveFlag({ description: 'WARNING when N nodes are unhealthy (1)' }),
  'nodes-crit': positiveFlag({
    description: 'CRITICAL when N nodes are unhealthy (default: only when no quorum is left)',
  }),
};
export const DEPTH_FLAGS = {
  depth: positiveFlag({ description: 'how many of the newest heights to check (20)' }),
};

export const ALL_CHECK_FLAGS = { ...CHECK_FLAGS, ...DEPTH_FLAGS, ...LAG_FLAGS, ...MARGIN_FLAGS, ...NODES_FLAGS };

type Given = Partial<
  Record<
    'margin-warn' | 'margin-crit' | 'lag-warn' | 'lag-crit' | 'nodes-warn' | 'nodes-crit' | 'depth',
    number | undefined
  >
> & { lanes?: string; problems?: boolean };

export abstract class CheckCommand extends SeqCommand<'check'> {
  static override readsFuel = true;
  protected readonly kind = 'check';
  protected abstract readonly what: CheckName | 'all';

  protected async perform(): Promise<ResultOf<'check'>> {
    const { flags } = await this.parse(this.ctor as typeof CheckCommand);
    const given = flags as unknown as Given;
    const checks = this.what === 'all' ? CHECKS : [this.what];
    const asked = { checks, limits: thresholds(given), depth: given.depth ?? 20 };
    const shown = { onlyProblems: given.problems === true, brief: await this.isBrief() };
    const fuel = given.lanes === undefined ? await this.fuel() : null;
    if (fuel !== null) {
      this.step(`checking ${this.what}`);
      const { checkFuel } = await import('../../core/fuel/check.js');
      const { view, answers } = await checkFuel({ ...fuel, signal: this.signal }, checks, asked.limits, asked.depth);
      return checkResult(this.what, { ...view, cluster: fuel.leaseKey }, answers, shown);
    }
    const scope = await this.scope(given.lanes, {}, 'if used');
    this.step(`checking ${this.what}`);
    try {
      const others = (await this.otherLanes(scope.cluster))?.lanes('with doubt');
      return await this.check(scope, scope.lanes('open', { twice: true }), asked, shown, others);
    } catch (error) {
      // Nodes that cannot even show their lanes are CRITICAL, as they are without --lanes.
      if (scope.listed === null || !(error instanceof SeqError) || error.code === 'LANE_NOT_FOUND') throw error;
      this.signal.throwIfAborted();
      const own = await this.check(scope, scope.ownLane({ twice: true }), asked, shown);
      if (own.exit !== EXIT.critical) throw error;
      return own;
    }
  }

  private async check(
    { cluster }: Scope,
    lanes: LaneSet,
    asked: CheckRequest,
    shown: CheckDisplay,
    others?: LaneSet,
  ): Promise<ResultOf<'check'>> {
    const { only, silent, answers, report, whole, troubled, unreported } = await runChecks(lanes, asked, others);
    const { reasonCode, next } = report.headline;
    const ranked = this.what === 'all' && { reasonCode, report, lane: cluster.identity.lane };
    const { nodes, quorum, identity } = cluster;
    const counts = { configured: nodes.length, answered: nodes.length - silent.length, quorum };
    const ofPattern = { ...counts, cluster: identity.cluster, reasonCode: whole.reasonCode };
    const of = { ...(only === null ? ofPattern : { ...only.view, next }), ...ranked };
    const { data, tables = [], ...result } = { ...checkResult(this.what, of, answers, shown), warnings: unreported };
    if (only !== null && others === undefined) return { ...result, tables, data };
    if (troubled.length > 0) tables.push(verdictTable(troubled, shown.brief === true));
    return { ...result, tables, data: { ...data, counts: whole.counts, lanes: troubled } };
  }

  override async catch(thrown: Error & { exitCode?: number }): Promise<void> {
    if (thrown instanceof Interrupted) return super.catch(thrown);
    const error = toSeqError(thrown, {
      step: `checking ${this.what}`,
      changed: 'nothing',
      changedNodes: [],
      command: `check ${this.what}`,
    });
    if (error.exit > 128) return super.catch(error);
    if (this.argv.includes('nagios') || this.argv.includes('-onagios') || this.argv.includes('--output=nagios')) {
      process.exitCode = EXIT.unknown;
      return writeOut(nagiosFailure(this.what, `${error.message} (${error.why})`)).catch(() => undefined);
    }
    return super.catch(
      new SeqError({
        code: error.code,
        exit: EXIT.unknown,
        message: error.message,
        why: error.why,
        changed: 'nothing',
        next: error.steps,
        retryable: error.retryable,
        cause: error,
      }),
    );
  }
}

/** A standby that keeps up with a fast chain is many blocks behind, so the defaults are times. */
const DEFAULT_LAG_MS = { warn: 5000, crit: 100_000 };
const WARN_FIRST = 'choose thresholds at which WARNING is reached before CRITICAL';

function thresholds(given: Given): Thresholds {
  const limits = {
    marginWarn: given['margin-warn'] ?? 1,
    marginCrit: given['margin-crit'] ?? 0,
    lagWarn: given['lag-warn'] ?? 10,
    lagCrit: given['lag-crit'] ?? Math.max(100, given['lag-warn'] ?? 0),
    lagMs: (given['lag-warn'] ?? given['lag-crit']) === undefined ? DEFAULT_LAG_MS : undefined,
    nodesWarn: given['nodes-warn'] ?? 1,
    nodesCrit: given['nodes-crit'] ?? Number.MAX_SAFE_INTEGER,
  };
  if (limits.lagWarn > limits.lagCrit)
    throw usageError(`--lag-warn ${limits.lagWarn} is above --lag-crit ${limits.lagCrit}`, [advice(WARN_FIRST)]);
  if (limits.nodesWarn > limits.nodesCrit)
    throw usageError(`--nodes-warn ${limits.nodesWarn} is above --nodes-crit ${limits.nodesCrit}`, [
      advice(WARN_FIRST),
    ]);
  if (limits.marginCrit > limits.marginWarn)
    throw usageError(`--margin-crit ${limits.marginCrit} is above --margin-warn ${limits.marginWarn}`, [
      advice(WARN_FIRST),
    ]);
  return limits;
}
