import { Args } from '@oclif/core';
import { ChangeCommand } from '../../cli/command/change-command.js';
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
  forgetStores,
  forkWarnings,
  readRoster,
  refusalWithoutQuorum,
  requireAbsent,
} from '../../core/change/roster/edit-roster.js';
import { onlyCopyWarnings, readLaneCopies } from '../../core/change/roster/only-copies.js';
import { Fleet } from '../../core/inspect/survey/fleet.js';
import { auditChange } from '../../core/nodes/records/audit-record.js';
import type { LaneAccess } from '../../core/nodes/discovery/find-lane.js';
import type { OpenCluster } from '../../core/nodes/discovery/found-cluster.js';
import { describeRosterStore } from '../../core/nodes/records/roster-heartbeats.js';
import { openForks } from '../../core/protocol/roster.js';

export default class StoreForget extends ChangeCommand<'store.forget'> {
  static override summary = 'Stop automatic recovery from waiting for a permanently lost store';
  static override description = [
    'Automatic recovery waits for every store on its list, the roster. Use this command when a store ' +
      'will never be used again, and delete the store if it still exists. The command warns if the store may have ' +
      'the only copy of some blocks.',
    'Do not start a sequencer on a forgotten store again. If it starts first after a power cut, and ' +
      "that store's own copy of the roster lists none of the remaining stores, it can recover an " +
      'outdated chain and cause a fork. The command warns about such stores. See docs/RECOVERY.md.',
    'STORE is a store id, or a sequencer id, which selects the stores of that sequencer that are not ' +
      'in use. --dry-run without STORE lists the roster. A process that is drained with seq lane drain ' +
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
  static override flags = { 'dry-run': ACT_FLAGS['dry-run'], yes: ACT_FLAGS.yes, reason: ACT_FLAGS.reason };
  protected readonly kind = 'store.forget';

  protected async perform(): Promise<ResultOf<'store.forget'>> {
    const { flags, argv } = await this.parse(StoreForget);
    const dryRun = Boolean(flags['dry-run']);
    if (argv.length === 0 && !dryRun)
      throw usageError('no store was specified', [seq('store forget', { 'dry-run': true })]);
    const cluster = await this.cluster({ lane: DEFAULT_LANE });
    const at = await rosterAt(cluster);
    const seen = await readRoster(at);
    const gone = requireAbsent(seen, argv as string[]);
    const refusal = gone.length > 0 ? await refusalWithoutQuorum(at) : undefined;
    if (refusal !== undefined && !dryRun) throw refusal;
    const name = namesText(gone.map(describeRosterStore));
    const warnings =
      gone.length > 0 ? [...(await this.lossWarnings(name, cluster, at)), ...forkWarnings(gone, seen)] : [];
    if (!dryRun && gone.length > 0) {
      const what = `forget ${gone.map(describeRosterStore).join(', ')}`;
      const effect = ['automatic recovery will no longer wait for this store', ...warnings].map((line) => `  ${line}`);
      await this.confirmed({ level: 'disruptive', what, effect }, flags);
      this.changing();
      await forgetStores(
        at,
        gone.map(({ id }) => id),
      );
      const record = { what: 'store forget', before: what, after: 'off the roster', outcome: 'forgotten' };
      warnings.push(...(await auditChange({ ...this.changeOptions(flags, cluster), ...at }, record)));
    }
    const stores: Data<'store.forget'>['stores'] = [...seen.roster.stores].map(([id, { name, host, dir }]) => {
      const post = seen.posts.find((one) => one.id === id && one.isLive);
      const running = post?.joined ? 'running' : 'joining';
      const isGone = !dryRun && gone.some((one) => one.id === id);
      return { store: id, sequencer: name, state: isGone ? 'forgotten' : post ? running : 'absent', host, dir };
    });
    const columns = ['store', 'sequencer', 'state', 'host', 'dir'].map((key) => ({ key }));
    const ids = gone.map(({ id }) => id);
    const forget = seq('store forget', ...ids, { yes: true });
    const isForked = openForks(seen.roster).size > 0;
    const apply = isForked
      ? [seq('status'), advice('only after you have resolved the fork of the chain', forget)]
      : [forget];
    return {
      data: { dryRun, forgets: ids, stores },
      facts: [[dryRun ? 'would forget' : 'forgot', ids.join(', ') || 'no store']],
      tables: [{ columns, rows: [...stores] }],
      warnings: [...(refusal ? [refusal.message] : []), ...warnings],
      next: refusal?.steps ?? (dryRun && ids.length > 0 ? apply : [seq('status')]),
    };
  }

  /** The roster does not say which lanes a store has. It may be the only store of a lane that nobody runs. */
  private async lossWarnings(name: string, cluster: OpenCluster, access: LaneAccess): Promise<string[]> {
    const { reader } = await Fleet.open(cluster, '*', { signal: this.signal, starts: {} });
    const open = (await reader.list()).entries.filter(({ state }) => state === 'open');
    const found = await reader.each(open, ({ entry, view }) =>
      view.sequencers.length === 0 && (view.committed?.height ?? 0) > 0 ? [entry.name] : [],
    );
    const lanes = found.flat();
    const served = open.map((entry) => entry.name).filter((lane) => !lanes.includes(lane));
    const onlyCopies = onlyCopyWarnings({ name }, await readLaneCopies(access, served));
    if (lanes.length === 0) return onlyCopies;
    return [
      ...onlyCopies,
      `no sequencer runs ${namesText(lanes)}, so a power cut could lose blocks that no other store ` +
        'has; start a sequencer for each of these lanes, and do not delete any store until those lanes ' +
        'have a leader',
    ];
  }
}
