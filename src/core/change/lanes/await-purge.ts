// Waits until a store has synced the marks of a purge, and finds the stores that have not deleted the lanes yet.
import { quorumOf } from '../../timings/config.js';
import { SeqError } from '../../errors/errors.js';
import { namesText } from '../../text/names-text.js';
import { advice, type GivenStep } from '../../errors/steps.js';
import { liveProcesses, newestRecords } from '../../fleet/processes.js';
import { surveyRegistry, votersOf } from '../../fleet/registry.js';
import { isOrder } from '../../format/heartbeat/presence.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { hasReached, isSameIndex, parsePurgeReport, type PurgeReport } from '../../format/node-records/purge-report.js';
import { askAll } from '../../nodes/ask-all.js';
import { findLane, memberViews, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { sleep, type Waiter } from '../../base/pause.js';
import { isOn } from '../../protocol/roster.js';
import { readRoster, type RosterAt } from '../roster/edit-roster.js';

const FIRST_POLL_MS = 150;
const MAX_POLL_MS = 500;

export interface AwaitPurgeOptions extends RosterAt, Waiter, Pick<LaneAccess, 'openLaneNode'> {
  names: readonly string[];
  /** The ids that the nodes remembered in these lanes before the removal. */
  sequencers: readonly string[];
  timeoutMs: number;
  command: GivenStep;
}

interface ExpectedStore {
  sequencer: string;
  /** Its identity on the roster. Undefined in a cluster without automatic recovery. */
  store?: string;
  isRunning: boolean;
}

/**
 * Returns the sequencers whose stores have not reported the deletion. Running ones get `deletionMs` for it. Throws
 * PARTIAL if no joined store syncs the marks in time.
 */
export async function awaitPurge(options: AwaitPurgeOptions, deletionMs: number): Promise<string[]> {
  const { names, clock, timeoutMs } = options;
  const startedAt = clock.now();
  const targets = new Map<string, string>();
  for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(2 * pollMs, MAX_POLL_MS)) {
    const synced = await syncedReports(options, targets);
    const expected = synced.size > 0 ? await expectedStores(options) : undefined;
    const waitedMs = clock.now() - startedAt;
    const reportOf = ({ sequencer, store }: ExpectedStore): PurgeReport | undefined =>
      store === undefined ? synced.get(sequencer) : [...synced.values()].find((report) => report.store === store);
    if (expected && (!expected.hasRoster || expected.stores.some(reportOf))) {
      const pending = expected.stores.filter(
        (one) => reportOf(one)?.undeleted?.some((name) => names.includes(name)) ?? true,
      );
      if (waitedMs >= Math.min(deletionMs, timeoutMs) || !pending.some(({ isRunning }) => isRunning))
        return [...new Set(pending.map(({ sequencer }) => sequencer))].sort();
    } else if (waitedMs >= timeoutMs) throw notSynced(options);
    await sleep(options, pollMs);
  }
}

/**
 * By sequencer, the reports of the stores that have read past the marks on a quorum. `targets` keeps a cursor for each
 * node, from a moment at which the node had every mark.
 */
async function syncedReports(
  options: AwaitPurgeOptions,
  targets: Map<string, string>,
): Promise<Map<string, PurgeReport>> {
  const { names, limitMs } = options;
  const registry = await surveyRegistry(options, { part: 'named', names });
  const marked = votersOf(registry).filter(({ lanes }) => names.every((name) => lanes.get(name)?.purge));
  for (const { port, last } of marked) if (!isSameIndex(targets.get(port.id) ?? '', last)) targets.set(port.id, last);
  const ports = marked.map(({ port }) => port);
  const call = { script: 'report_purges', id: '', text: '' } as const;
  const replies = await askAll(ports, (port) => port.call(call, limitMs), options);
  const reached = replies.flatMap((reply, at) =>
    (reply.outcome === 'accepted' ? reply.value.reports : []).flatMap(({ id, text }) => {
      const report = parsePurgeReport(text);
      return report && hasReached(report.cursor, targets.get(ports[at]!.id)!) ? [[id, report] as const] : [];
    }),
  );
  const quorum = quorumOf(registry.members);
  return new Map(reached.filter(([id]) => reached.filter(([other]) => other === id).length >= quorum));
}

/** Without a roster, the nodes know only recent sequencers. Undefined if the roster cannot be read. */
async function expectedStores(
  options: AwaitPurgeOptions,
): Promise<{ hasRoster: boolean; stores: ExpectedStore[] } | undefined> {
  const { roster, posts, trouble } = await readRoster(options);
  if (trouble !== '') return undefined;
  if (isOn(roster)) {
    const isRunning = (store: string): boolean => posts.some(({ id, isLive }) => id === store && isLive);
    const stores = [...roster.stores].map(([store, { name }]) => ({
      sequencer: name,
      store,
      isRunning: isRunning(store),
    }));
    return { hasRoster: true, stores };
  }
  const views = memberViews(await findLane(options, PROCESS_LANE));
  const running = liveProcesses(views).map(({ id }) => id);
  const known = [...newestRecords(views), ...views.flatMap(({ absent = [] }) => absent.filter((one) => !isOrder(one)))];
  return {
    hasRoster: false,
    stores: [...known.map(({ id }) => id), ...options.sequencers].map((id) => ({
      sequencer: id,
      isRunning: running.includes(id),
    })),
  };
}

function notSynced({ names, nodes, command }: AwaitPurgeOptions): SeqError {
  return new SeqError({
    code: 'PARTIAL',
    message: `${namesText(names)}: removed and marked for purging on the nodes, but no store has saved the mark yet`,
    why: 'a mark that only the nodes have would not survive a power cut; each store saves it when its sequencer runs',
    changed: 'some',
    changedNodes: nodes.map(({ id }) => id),
    next: [advice('start a sequencer of this cluster, if none is running'), command],
    retryable: true,
  });
}
