import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { findMarkableStores, markFailed, markStores } from '../../cli/compose/forgotten-stores.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { rosterAt } from '../../core/change/roster/auto-recover.js';
import type { Data } from '../../cli/output/outputs.js';
import type { ResultOf } from '../../cli/present/result.js';
import type { Completion } from '../../cli/support/flags/completes.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { namesText } from '../../core/text/names-text.js';
import { advice, seq } from '../../core/errors/steps.js';
import {
  describeMark,
  forgetStores,
  readRoster,
  refusalWithoutQuorum,
  selectStores,
  storesThatMayRecoverAlone,
  type RosterAt,
} from '../../core/change/roster/edit-roster.js';
import { onlyCopyWarnings, readLaneCopies } from '../../core/change/roster/only-copies.js';
import { SeqError } from '../../core/errors/errors.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { unlistedLanes } from '../../core/fleet/lanes-held.js';
import { declareLost, readSequencers } from '../../core/fleet/lost-sequencers.js';
import { Fleet } from '../../core/inspect/survey/fleet.js';
import { auditChange } from '../../core/nodes/records/audit-record.js';
import type { LaneAccess } from '../../core/nodes/discovery/find-lane.js';
import type { OpenCluster } from '../../core/nodes/discovery/found-cluster.js';
import { describeRosterStore, type RosterReading } from '../../core/nodes/records/roster-heartbeats.js';
import { EMPTY_ROSTER, isOn, openForks } from '../../core/protocol/roster.js';

export default class StoreForget extends ChangeCommand<'store.forget'> {
  static override summary = 'Stop automatic recovery and backfills from waiting for a permanently lost store';
  static override description = [
    'Automatic recovery waits for every store on its list, the roster. Use this command when a store ' +
      'will never be used again, and delete the store if it still exists. The command warns if the store may have ' +
      'the only copy of some blocks.',
    'With or without automatic recovery, its stopped sequencer no longer counts as a standby, so the nodes hold ' +
      'no extra blocks for it. A new store that lacks older blocks also stops waiting for this one. ' +
      'Its readers then get BLOCK_TRIMMED instead of BLOCK_PENDING. It still copies the blocks if they appear again.',
    "On the store's host, the command marks its directory, so that it never recovers an outdated chain after a " +
      'power cut. A store that knows none of the remaining stores needs that mark, or else --never-runs-again. ' +
      'See docs/RECOVERY.md.',
    'STORE is a store id, or a sequencer id, which selects the stores of that sequencer that are not ' +
      'in use. --dry-run without STORE lists the roster, or without automatic recovery the stopped sequencers. ' +
      'It also names those that a backfill waits for. A process that is drained with seq lane drain ' +
      'leaves the roster by itself.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> store forget --dry-run',
    '<%= config.bin %> store forget seq-c --yes --reason "its disk has failed"',
  ];
  static override strict = false;
  static completesRest: Completion[] = ['sequencers'];
  static override deadline = false;
  static override args = { store: Args.string({ description: 'ids of the stores, or of their sequencers' }) };
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    yes: ACT_FLAGS.yes,
    'never-runs-again': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'state that a store which cannot be marked is destroyed, or that nothing will ever start it',
    }),
    reason: ACT_FLAGS.reason,
  };
  protected readonly kind = 'store.forget';

  protected async perform(): Promise<ResultOf<'store.forget'>> {
    const { flags, argv } = await this.parse(StoreForget);
    const dryRun = Boolean(flags['dry-run']);
    if (argv.length === 0 && !dryRun)
      throw usageError('no store was specified', [seq('store forget', { 'dry-run': true })]);
    const names = argv as string[];
    const { cluster, at, seen } = await this.open();
    const { listed, unserved } = await this.readLanes(cluster);
    const { lane: mainLane } = cluster.identity;
    const separate = (await unlistedLanes(at, (lane) => listed.includes(lane))).names;
    const lanes = await readSequencers(at, [mainLane, ...listed, ...separate]);
    const { registered: gone, unregistered, lost } = selectStores(seen, lanes, names);
    const ids = [...gone.map(({ id }) => id), ...unregistered];
    const refusal = gone.length > 0 ? await refusalWithoutQuorum(at) : undefined;
    if (refusal !== undefined && !dryRun) throw refusal;
    const described = [...gone.map(describeRosterStore), ...unregistered.map((id) => `the store of ${id}`)];
    const served = [...listed.filter((lane) => !unserved.includes(lane)), ...lost.map(({ found }) => found.lane)];
    const copies = ids.length > 0 ? await readLaneCopies(at, served) : [];
    const existing = copies.filter(({ lane }) => lane !== DEFAULT_LANE || mainLane === DEFAULT_LANE);
    const markable = gone.length > 0 ? await findMarkableStores(gone) : [];
    const isolated = storesThatMayRecoverAlone(gone, seen);
    const unguarded = isolated.filter((one) => !markable.includes(one));
    const forkRisk = unguarded.length > 0 ? forkRiskOf(unguarded.map(({ id }) => `store ${id}`)) : undefined;
    const isVouchedFor = Boolean(flags['never-runs-again']);
    const warnings = [
      ...onlyCopyWarnings({ name: namesText(described) }, existing),
      ...(ids.length > 0 && unserved.length > 0 ? [unservedWarning(unserved)] : []),
      ...(forkRisk !== undefined && dryRun ? [forkRisk] : []),
    ];
    const marked: string[] = [];
    if (!dryRun && ids.length > 0) {
      const what = `forget ${described.join(', ')}`;
      const effect = [
        ...(gone.length > 0 ? ['automatic recovery will no longer wait for this store'] : []),
        ...markable.map(describeMark),
        ...(lost.length > 0 ? ['readers of blocks that only this store has will get BLOCK_TRIMMED'] : []),
        ...(unregistered.length > 0 ? [`the nodes will no longer hold blocks for ${namesText(unregistered)}`] : []),
        ...warnings,
      ].map((line) => `  ${line}`);
      const against = forkRisk && { against: { rule: forkRisk, flag: 'never-runs-again', given: isVouchedFor } };
      await this.confirmed({ level: 'disruptive', what, effect, ...against }, flags);
      this.changing();
      // The marks come first, because the command cannot be repeated for a store that has left the roster.
      const unmarked = markStores(markable);
      const failed = unmarked.find((one) => isolated.includes(one));
      if (failed && !isVouchedFor) throw markFailed(failed, unmarked.length < markable.length);
      marked.push(...markable.filter((one) => !unmarked.includes(one)).map(({ dir }) => dir));
      await declareLost(at, lost);
      if (gone.length > 0)
        await forgetStores(
          at,
          gone.map(({ id }) => id),
        );
      const after = gone.length > 0 ? 'off the roster' : 'declared lost';
      const record = { what: 'store forget', before: what, after, outcome: 'forgotten' };
      warnings.push(...(await auditChange({ ...this.changeOptions(flags, cluster), ...at }, record)));
    }
    const awaited = names.length > 0 ? [] : [...new Set(lanes.flatMap((lane) => lane.awaited))];
    const stopped = names.length > 0 || isOn(seen.roster) ? [] : [...new Set(lanes.flatMap((lane) => lane.expected))];
    const stores: Data<'store.forget'>['stores'] = [...seen.roster.stores].map(([id, { name, host, dir }]) => {
      const post = seen.posts.find((one) => one.id === id && one.isLive);
      const running = post?.joined ? 'running' : 'joining';
      const isGone = !dryRun && gone.some((one) => one.id === id);
      return { store: id, sequencer: name, state: isGone ? 'forgotten' : post ? running : 'absent', host, dir };
    });
    const columns = ['store', 'sequencer', 'state', 'host', 'dir'].map((key) => ({ key }));
    const forget = seq('store forget', ...ids, { yes: true, ...(isVouchedFor && { 'never-runs-again': true }) });
    const isForked = openForks(seen.roster).size > 0;
    const apply = isForked
      ? [seq('status'), advice('only after you have resolved the fork of the chain', forget)]
      : [forkRisk === undefined || isVouchedFor ? forget : advice("on the store's host", forget)];
    return {
      data: { dryRun, forgets: ids, stores },
      facts: [
        [dryRun ? 'would forget' : 'forgot', ids.join(', ') || 'no store'],
        ...(marked.length > 0 ? [['marked', marked.join(', ')] as [string, string]] : []),
        ...(stopped.length > 0 ? [['stopped sequencers', stopped.join(', ')] as [string, string]] : []),
        ...(awaited.length > 0 ? [['sequencers wait for', awaited.join(', ')] as [string, string]] : []),
      ],
      tables: stores.length > 0 ? [{ columns, rows: [...stores] }] : [],
      warnings: [...(refusal ? [refusal.message] : []), ...warnings],
      next: refusal?.steps ?? (dryRun && ids.length > 0 ? apply : [seq('status')]),
    };
  }

  /** Servers that have only lanes of `cluster init --lane` have no roster. The lane of the settings is used then. */
  private async open(): Promise<{ cluster: Cluster; at: RosterAt & LaneAccess; seen: RosterReading }> {
    const cluster = await this.cluster({ lane: DEFAULT_LANE }).catch((error: unknown) => {
      if (error instanceof SeqError && error.code === 'NOT_INITIALISED') return this.cluster();
      throw error;
    });
    if (cluster.identity.lane === DEFAULT_LANE) {
      const at = await rosterAt(cluster);
      return { cluster, at, seen: await readRoster(at) };
    }
    const at = { ...(await laneAccess(cluster)), cluster: cluster.identity.cluster };
    return { cluster, at, seen: { roster: EMPTY_ROSTER, posts: [], trouble: '', founding: false } };
  }

  /** `unserved`: those of the open lanes that have blocks and no running sequencer. */
  private async readLanes(cluster: OpenCluster): Promise<{ listed: string[]; unserved: string[] }> {
    const { reader } = await Fleet.open(cluster, '*', { signal: this.signal, starts: {} });
    const open = (await reader.list()).entries.filter(({ state }) => state === 'open');
    const found = await reader.each(open, ({ entry, view }) =>
      view.sequencers.length === 0 && (view.committed?.height ?? 0) > 0 ? [entry.name] : [],
    );
    return { listed: open.map(({ name }) => name), unserved: found.flat() };
  }
}

function forkRiskOf(stores: readonly string[]): string {
  return (
    `${namesText(stores)} cannot be marked from here, and could recover alone after a power cut, which would fork ` +
    "the chain. Run this command on the store's host, as its owner. Add --never-runs-again only if the store is " +
    'destroyed, or nothing will ever start it'
  );
}

/** The roster does not say which lanes a store has. It may be the only store of a lane that nobody runs. */
function unservedWarning(lanes: readonly string[]): string {
  return (
    `no sequencer runs ${namesText(lanes)}, so a power cut could lose blocks that no other store ` +
    'has; start a sequencer for each of these lanes, and do not delete any store until those lanes ' +
    'have a leader'
  );
}
