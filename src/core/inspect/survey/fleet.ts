// `--lanes PATTERN` of the commands that only read: which lanes are meant.
import { seq } from '../../errors/steps.js';
import { amended, SeqError } from '../../errors/errors.js';
import { namesDefaultLane, runPattern, selectionPattern } from '../../fleet/run-pattern.js';
import { LaneReader, type LaneList, type ListedLane } from './reader.js';
import type { LaneSet } from './survey.js';
import { fleetOf, laneAccess } from '../../fleet/lane-access.js';
import { acceptedViews, askingOf, type OpenCluster } from '../../nodes/discovery/found-cluster.js';
import type { StartCommands } from '../view/cluster-view.js';
import { observeReports } from '../view/findings/start-reports.js';
import { readStartFacts } from '../view/sequencers/start-facts.js';
import { reasonText } from '../view/text/statements.js';
import { defaultLaneUse } from '../../fleet/unused-default-lane.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { LaneEntry } from '../../fleet/entries.js';

/**
 * Which lanes a survey covers. `open` and `closed too` throw when there is none, or when the list cannot be read.
 * `as shown`: the open lanes that the nodes show now, for a command that waits for more. `with doubt`: as `open`, but
 * an unreadable list is only reported.
 */
export type Listing = 'open' | 'closed too' | 'as shown' | 'with doubt';

/** When `*` includes the default lane, by the use that the cluster makes of that lane. */
const COVERED_USES = {
  /** For commands that read its data. */
  always: ['served', 'held', 'unused', 'unknown'],
  /** For checks. A default lane that nobody has ever served, and that no fleet holds, needs no leader. */
  'if used': ['served', 'held', 'unknown'],
  /** For reports on the lanes that take items. */
  'if served': ['served'],
  never: [],
} satisfies Record<string, ReturnType<typeof defaultLaneUse>[]>;

export type DefaultLaneCover = keyof typeof COVERED_USES;

interface FleetOptions {
  signal: AbortSignal;
  starts: StartCommands;
  /** Also the lanes of `cluster init --lane`. */
  withUnlisted?: boolean | undefined;
  defaultLane?: DefaultLaneCover | undefined;
  onPartialScan?: ((warning: string) => void) | undefined;
}

/** The lanes of a cluster that fit a pattern. */
export class Fleet<Cluster extends OpenCluster = OpenCluster> {
  private constructor(
    /** Of the default lane. */
    readonly cluster: Cluster,
    readonly reader: LaneReader,
    readonly pattern: string,
  ) {}

  /** Asks no node. Throws BAD_LANE for a pattern that no lane can fit. */
  static async open<Cluster extends OpenCluster>(
    cluster: Cluster,
    pattern: string,
    { signal, starts, withUnlisted = false, defaultLane = 'never', onPartialScan }: FleetOptions,
  ): Promise<Fleet<Cluster>> {
    const { identity } = cluster;
    const lanes = await cluster.lanes();
    const coversDefault = COVERED_USES[defaultLane].some((use) => use === defaultLaneUse(cluster));
    const reader = new LaneReader({
      ...(await laneAccess(cluster)),
      signal,
      ...starts,
      // seq-a may be running with another pattern.
      newId: 'seq-new',
      cluster: identity.cluster,
      pattern,
      withUnlisted,
      onPartialScan,
      wanted: coversDefault ? selectionPattern(pattern) : runPattern(pattern),
      openLane: lanes.open,
    });
    return new Fleet(cluster, reader, pattern);
  }

  lanes(listing: Listing): LaneSet<ListedLane> {
    return this.reader.over(async () => {
      if (listing === 'as shown') {
        const list = await this.reader.list();
        return { ...list, entries: list.entries.filter(({ state }) => state === 'open') };
      }
      if (listing !== 'with doubt') return this.list(listing);
      return this.list().catch((error: unknown) => {
        if (!(error instanceof SeqError) || error.code === 'LANE_NOT_FOUND') throw error;
        return { entries: [], silent: [], doubt: error };
      });
    });
  }

  /** At least one lane. Throws LANE_NOT_FOUND when none fits, or the reason why the list cannot be read. */
  async list(which: 'open' | 'closed too' = 'open'): Promise<LaneList> {
    const list = await this.reader.list();
    const entries = list.entries.filter(({ state }) => state !== 'closed' || which === 'closed too');
    // The default lane alone must not pass for all lanes while their list cannot be read.
    const isEnough = ({ name }: LaneEntry): boolean =>
      name !== DEFAULT_LANE || list.doubt === null || namesDefaultLane(this.pattern);
    if (entries.some(isEnough)) return { ...list, entries };
    await this.requireCertain(list);
    const error = new SeqError({
      code: 'LANE_NOT_FOUND',
      message: `no ${list.entries.length > 0 ? 'open ' : ''}lane of the cluster matches ${this.pattern}`,
      why: 'a pattern matches the lanes that were created with seq lane add',
      changed: 'nothing',
      next: [seq('lane ls')],
    });
    throw await this.withStartReports(error);
  }

  /** `*` means every lane, and the cluster is known to have none but the default lane. */
  async isDefaultAlone(): Promise<boolean> {
    if (this.pattern !== '*') return false;
    const { entries, doubt } = await this.reader.list();
    return entries.every(({ name }) => name === DEFAULT_LANE) && doubt === null;
  }

  /** For a command that waits for silent nodes. Throws what waiting cannot change, such as a wrong pattern. */
  async refuseMistakes(which?: 'closed too'): Promise<void> {
    await this.list(which).catch((error: unknown) => {
      if (!(error instanceof SeqError && error.retryable)) throw error;
    });
  }

  /** Throws when there is no cluster, or when too few nodes showed the list. */
  async requireCertain({ doubt }: LaneList): Promise<void> {
    try {
      await fleetOf(this.cluster);
      if (doubt !== null) throw doubt;
    } catch (error) {
      throw error instanceof SeqError ? await this.reader.withRecovery(await this.withStartReports(error)) : error;
    }
  }

  /** No lane is shown then, so only the error can name the sequencers that cannot start. */
  private async withStartReports(error: SeqError): Promise<SeqError> {
    if (!acceptedViews(this.cluster).some(({ startReports }) => startReports)) return error;
    const observations = observeReports(await readStartFacts(askingOf(this.cluster)));
    const message = reasonText([error.message, ...observations.flatMap(({ statements }) => statements)]);
    return amended(error, { message, next: [...observations.flatMap(({ next }) => next), ...error.steps] });
  }
}
