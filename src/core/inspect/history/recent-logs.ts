// Reads the newest records of the lanes' logs for `seq status`. Each read runs beside others that the command makes
// anyway, so none costs a round trip of its own.
import { concernsAllLanes, READ_EVENT_LOG, readEventRecords } from '../../format/node-records/event-record.js';
import { READ_TERM_LOG, readTermRecords } from '../../format/node-records/term-record.js';
import type { AskOptions } from '../../nodes/ask-all.js';
import type { NodePort } from '../../ports/ports.js';
import { medianTime } from '../../protocol/fence.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { InspectedLane } from '../survey/survey.js';
import { readEvents, readLog } from './event-log.js';
import { findIncidents, fleetTimesOf, type Incident, type LaneRecords } from './incidents.js';

interface LogTexts {
  terms: string[];
  events: string[];
}

/** How many of the newest records are read. A term has two, and so has a finding. */
const OWN_RECORDS = 128;
const OTHER_RECORDS = 8;
/** In a larger fleet, only the term logs of the other lanes are read. */
const MAX_LANES_WITH_EVENTS = 100;

export class RecentLogs {
  private readonly own: Promise<LogTexts>;
  private readonly others = new Map<string, Promise<LaneRecords>>();

  /** Starts to read the command's own lane from `nodes`. */
  constructor(
    nodes: readonly NodePort[],
    private readonly options: AskOptions,
  ) {
    this.own = this.read(nodes, OWN_RECORDS, OWN_RECORDS);
  }

  /** Starts to read one of `total` other lanes. One admitted node is asked, because the leader keeps all up to date. */
  readonly addLane = (lane: InspectedLane, total: number): void => {
    const { name, nodes, view } = lane;
    const source = view.nodes.find(({ state, admitted }) => admitted && state === 'OK');
    const { cluster } = view;
    const fleet = fleetTimesOf(view, timeOf(lane));
    const reading = this.read(
      nodes.filter(({ id }) => id === source?.id),
      OTHER_RECORDS,
      total > MAX_LANES_WITH_EVENTS ? 0 : 2 * OTHER_RECORDS,
    );
    this.others.set(
      name,
      reading.then((texts) => ({ lane: name, fleet, ...parse(texts, cluster) })),
    );
  };

  /** `isOwnWanted` is false where the own lane only stands for the servers. Null if no node has responded. */
  async incidents(own: InspectedLane, isOwnWanted: boolean): Promise<Incident[] | null> {
    const { name, view } = own;
    const nowMs = timeOf(own);
    const fleet = fleetTimesOf(view, nowMs);
    const [texts, others, ofDefaultLane] = await Promise.all([
      this.own,
      Promise.all(this.others.values()),
      // A fleet records the events of the servers in the default lane, for all its lanes.
      fleet && name !== DEFAULT_LANE ? readEvents(own, DEFAULT_LANE, this.options) : [],
    ]);
    if (view.answered === 0) return null;
    const records = parse(texts, view.cluster);
    const ofServers = (isOwnWanted ? ofDefaultLane : records.events).filter(concernsAllLanes);
    const lanes = [...(isOwnWanted ? [{ lane: name, fleet, ...records }] : []), ...others];
    return findIncidents([{ lane: null, terms: [], events: ofServers }, ...lanes], nowMs);
  }

  private async read(nodes: readonly NodePort[], termCount: number, eventCount: number): Promise<LogTexts> {
    const [terms, events] = await Promise.all([
      readLog(nodes, { ...READ_TERM_LOG, read: termCount }, this.options),
      eventCount === 0 ? [] : readLog(nodes, { ...READ_EVENT_LOG, read: eventCount }, this.options),
    ]);
    return { terms, events };
  }
}

function parse({ terms, events }: LogTexts, cluster: string): Pick<LaneRecords, 'terms' | 'events'> {
  return { terms: readTermRecords(terms, cluster), events: readEventRecords(events, cluster) };
}

function timeOf({ probes }: InspectedLane): number {
  return medianTime(probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value.timeMs : [])));
}
