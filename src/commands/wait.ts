import * as Flags from '@oclif/core/flags';
import { DEFAULT_LANE } from '../core/text/default-lane.js';
import { advice, distinct, isSeq } from '../core/errors/steps.js';
import { SeqCommand } from '../cli/command/base-command.js';
import { completes } from '../cli/support/flags/completes.js';
import { usageError } from '../cli/support/terminal/failure.js';
import type { ResultOf } from '../cli/present/result.js';
import type { Cluster } from '../cli/compose/open-cluster.js';
import { acceptedViews } from '../core/nodes/discovery/found-cluster.js';
import type { Fleet } from '../core/inspect/survey/fleet.js';
import type { Scope } from '../core/inspect/survey/scope.js';
import { LANES_FLAG } from '../cli/support/flags/flags.js';
import { formatDuration } from '../cli/support/flags/units.js';
import { systemClock } from '../core/base/system-clock.js';
import {
  parseCondition,
  pendingDefaultLeader,
  pendingReadmission,
  waitFor,
  type Condition,
  type Round,
  readFollowerRound,
  readRound,
} from '../core/inspect/report/wait.js';
import { isDefaultLaneServedNow } from '../core/fleet/unused-default-lane.js';
import { readLane } from '../core/inspect/survey/survey.js';
import { EXIT, SeqError } from '../core/errors/errors.js';

const CONDITIONS = ['leader', 'height=H', 'follower=ID', 'standby', 'healthy', 'restart-safe', 'epoch>E'];

export default class Wait extends SeqCommand<'wait'> {
  static override summary = 'Wait until the cluster meets a condition';
  static override description = [
    'leader: there is a leader. height=H: block H is committed. follower=ID: that sequencer is a ready follower that ' +
      'keeps up. standby: there is a leader, and any such follower that is not cordoned. ' +
      'healthy: the status of every lane is OK. restart-safe: it is safe to restart one node. ' +
      "epoch>E: the leader's epoch is above E.",
    'Succeeds at once if the condition is already met, and exits with 1 if it is not met within --timeout (10s). ' +
      'Unreachable nodes are not an error; the command keeps waiting.',
    'With --lanes, the condition must hold in every open lane that matches. If the default lane takes no items, ' +
      'leader and standby cover all other lanes, and height and epoch need --lane or --lanes. Without a selection, ' +
      "follower covers every lane that the sequencer runs, and a fleet's process may also lead some of them.",
  ].join('\n');
  static override examples = [
    '<%= config.bin %> wait --for leader --timeout 30s',
    '<%= config.bin %> wait --for height=1000',
    '<%= config.bin %> wait --for "epoch>7" && echo moved',
  ];
  static override ownTimeoutMs = 10_000;
  static override flags = {
    for: completes(
      [
        { word: 'epoch>' },
        { word: 'follower=', then: 'sequencers' },
        ...['healthy', 'height=', 'leader', 'restart-safe', 'standby'].map((word) => ({ word })),
      ],
      Flags.string({ required: true, helpValue: 'CONDITION', description: CONDITIONS.join(' | ') }),
    ),
    ...LANES_FLAG,
  };
  protected readonly kind = 'wait';

  protected async perform(): Promise<ResultOf<'wait'>> {
    const { flags } = await this.parse(Wait);
    const condition = parseCondition(flags.for);
    if (condition === null)
      throw usageError(
        `--for '${flags.for}' is not a valid condition`,
        CONDITIONS.map((text) => advice(`--for '${text}'`)),
      );
    const timeoutMs = (await this.ownTimeout()).value;
    const onChange = (text: string): void => {
      if (flags.verbose) this.note(text);
    };
    this.step(`waiting for ${flags.for}`);
    let { scope, home, unused } = await this.scopes(condition, flags.lanes);
    const wasEmpty = await refuseMistakes(scope);
    const readOnce = this.roundReader(condition);
    const {
      met,
      now,
      waitedMs,
      next: steps,
      meta,
    } = await waitFor({
      read: async () => {
        // In `seq run & seq wait --for leader`, the sequencer's first heartbeat may come after our first reading.
        if (unused !== null && (await isDefaultLaneServedNow(unused.cluster))) {
          scope = unused;
          unused = null;
        }
        const round = await readOnce(scope, home);
        if (round.met && unused !== null)
          return (await pendingDefaultLeader(unused.ownLane(), scope.lanes('as shown'))) ?? round;
        if (round.met || !(await scope.wasRecovered())) return round;
        ({ scope, home, unused } = await this.scopes(condition, flags.lanes));
        return readOnce(scope, home);
      },
      clock: systemClock,
      signal: this.signal,
      timeoutMs,
      onChange,
    });
    if (!met && wasEmpty) await (await this.scope(flags.lanes)).listed?.refuseMistakes();
    // Waiting has not helped, so it is not suggested again.
    const next = distinct(
      steps.map((step) => (isSeq(step) && step.command === 'wait' ? { ...step, command: 'status', flags: {} } : step)),
    );
    return {
      data: { condition: flags.for, result: met ? 'met' : 'not-met', waitedMs, now, next },
      next,
      facts: [
        [met ? 'met' : 'not met', flags.for],
        ['now', now],
        ['waited', formatDuration(waitedMs)],
      ],
      exit: met ? EXIT.ok : EXIT.no,
      ...(meta ? { meta } : {}),
    };
  }

  private roundReader(condition: Condition): (scope: Scope<Cluster>, home: Scope | null) => Promise<Round> {
    let known: { scope: Scope; others: Fleet | null } | undefined;
    return async (scope, home) => {
      if (condition.is !== 'follower') return readScope(scope, home, condition);
      const { cluster } = scope;
      if (known?.scope !== scope) known = { scope, others: await this.otherLanes(cluster) };
      // Nodes that were silent at the start could not show whether there are other lanes.
      if (acceptedViews(cluster).length < cluster.quorum && scope.listed === null)
        known.others ??= (await this.selectsDefaultLane(cluster)) ? null : await scope.others();
      if (known.others === null) return readScope(scope, home, condition);
      const ownLane = scope.ownLane({ expectedCluster: cluster.settings.cluster });
      return readFollowerRound(ownLane, known.others.lanes('as shown'), condition.id);
    };
  }

  /**
   * A restart concerns every lane of the servers, whichever lane is named. `home` is then the default lane.
   * `unused` is the default lane if the other lanes have taken its place.
   */
  private async scopes(
    condition: Condition,
    pattern: string | undefined,
  ): Promise<{ scope: Scope<Cluster>; home: Scope | null; unused: Scope<Cluster> | null }> {
    if (condition.is !== 'restart-safe') {
      // These wait for progress and check nothing. For them, `*` means the lanes that `seq run` leads with it.
      const isProgress = condition.is === 'height' || condition.is === 'epoch';
      const scope = await this.scope(pattern, {}, isProgress ? 'never' : 'if served');
      if (isProgress) await this.requireLaneSelection(scope.cluster);
      const isOfEachLane = condition.is === 'leader' || condition.is === 'standby';
      const fleet = isOfEachLane ? await this.lanesWithItems(scope.cluster) : null;
      if (fleet === null) return { scope, home: null, unused: null };
      return { scope: await this.scope(fleet.pattern), home: null, unused: scope };
    }
    const namesLane = pattern === undefined && (await this.surroundings()).clusterSettings().lane !== DEFAULT_LANE;
    // It is opened first, because the next steps name the lane that was opened last.
    const home = namesLane ? await this.scope(undefined, { lane: DEFAULT_LANE }) : null;
    const scope = await this.scope(pattern);
    return { scope, home: home ?? scope, unused: null };
  }
}

/** True for empty nodes. They may be recovering from a power cut, so they are an error only after the timeout. */
async function refuseMistakes({ listed }: Scope): Promise<boolean> {
  try {
    await listed?.refuseMistakes();
    return false;
  } catch (error) {
    if (error instanceof SeqError && error.code === 'NOT_INITIALISED') return true;
    throw error;
  }
}

async function readScope(scope: Scope, home: Scope | null, condition: Condition): Promise<Round> {
  const own = await readRound(scope.lanes('as shown', { expectedCluster: scope.cluster.settings.cluster }), condition);
  if (own.met && condition.is === 'healthy' && scope.listed?.pattern === '*')
    return { ...own, ...pendingReadmission((await readLane(scope.options())).view) };
  const others = own.met ? await home?.others() : null;
  if (!home || !others) return own;
  // Lanes that each have a process of their own go on without the default lane.
  const isLeftOut = (home === scope && scope.listed === null) || (await readLane(home.options())).view.leader === null;
  const ofDefault = isLeftOut ? own : await readRound(home.ownLane(), condition);
  if (ofDefault.met) return { ...own, ...(await readRound(others.lanes('as shown'), condition)) };
  const next = ofDefault.next.map((step) => (isSeq(step) ? { lane: DEFAULT_LANE, ...step } : step));
  return { ...own, met: false, now: `the default lane: ${ofDefault.now}`, next };
}
