// The facts of a presence record (docs/PROTOCOL.md section 2): their names, their types and their text on the nodes.
// The record has four uses: a sequencer in its lane, the last words of one that failed, a process of a fleet, and an
// operator's order. Every fact is optional, because other releases write fewer or more; a text that does not parse
// reads as absent. `Presence.extra` holds the texts, and only this file gives them a meaning. Pure.
import type { Presence } from '../../protocol/types.js';
import { FLAPPING } from '../../timings/flapping.js';
import { readChildReport } from './child-report.js';
import type { ChildReport } from '../../ports/child-report.js';
import { readRange, readStoreFaults, UNCOPIED_LIMITS, writeRange, type HeightRange } from './copy-reports.js';
import { readCommitTimes, writeCommitTimes, type CommitTime } from './commit-times.js';
import { readCordon, writeCordon, type Cordon } from './cordon.js';
import {
  readCallers,
  readConsumers,
  readFailingLanes,
  readHttpErrors,
  readLinks,
  readRefusedLanes,
  readUnreachedGroups,
} from './host-reports.js';
import { readLoad, writeLoad, type PublishedLoad } from './load-summary.js';
import { readNodeProblems, writeNodeProblems, type NodeProblem } from './node-problems.js';
import { readStateRecord, writeStateRecord, type StateRecord } from './state-record.js';

/** How one fact is written into a record and read from it. */
interface Fact<Value> {
  write(value: Value): string;
  read(text: string): Value | undefined;
}

const text: Fact<string> = { write: (value) => value, read: (value) => value };
const number: Fact<number> = {
  write: String,
  read: (value) => (value !== '' && Number.isFinite(Number(value)) ? Number(value) : undefined),
};
const positive: Fact<number> = {
  write: String,
  read: (value) => (Number.isSafeInteger(Number(value)) && Number(value) > 0 ? Number(value) : undefined),
};
const yesOrNo: Fact<boolean> = {
  write: (value) => (value ? 'yes' : 'no'),
  read: (value) => (value === 'yes' ? true : ['no', 'false', '0'].includes(value) ? false : undefined),
};
const ids: Fact<readonly string[]> = {
  write: (value) => value.join(),
  read: (value) => (value === '' ? undefined : value.split(',')),
};
const failoverTimes: Fact<readonly number[]> = {
  write: (value) => value.join(),
  read: (value) => value.split(',', FLAPPING.maxFailovers).flatMap((time) => positive.read(time) ?? []),
};
/** Milliseconds to two decimals. Null, written as '', when nothing was measured. */
const latency: Fact<number | null> = { write: (value) => value?.toFixed(2) ?? '', read: number.read };
const level: Fact<number> = {
  write: String,
  read: (value) => (/^[1-9]\d{0,5}$/.test(value) ? Number(value) : undefined),
};
const range: Fact<HeightRange> = { write: writeRange, read: readRange };
const stateRecord: Fact<StateRecord> = { write: writeStateRecord, read: readStateRecord };
const childReport: Fact<ChildReport> = { write: (value) => JSON.stringify(value), read: readChildReport };
const commitTimes: Fact<readonly CommitTime[]> = { write: writeCommitTimes, read: readCommitTimes };
const cordon: Fact<Cordon> = { write: writeCordon, read: readCordon };
const load: Fact<PublishedLoad> = { write: writeLoad, read: readLoad };
const nodeProblems: Fact<readonly NodeProblem[]> = { write: writeNodeProblems, read: readNodeProblems };

/** What a process does for its lanes besides storing them, and a move must not take away. */
export const SERVICES = ['child', 'backup'] as const;
export type Service = (typeof SERVICES)[number];

/** The services in a list with commas. Other words are ignored. */
export function parseServices(list: string): Service[] {
  return SERVICES.filter((service) => list.split(',').includes(service));
}

const services: Fact<readonly Service[]> = { write: (value) => value.join() || 'none', read: parseServices };

function rows<Row>(read: (text: string) => Row[] | undefined): Fact<readonly Row[]> {
  return { write: (value) => JSON.stringify(value), read };
}

function oneOf<const Word extends string>(...words: Word[]): Fact<Word> {
  return { write: (value) => value, read: (value) => words.find((word) => word === value) };
}

/** Written by a sequencer in its lane, and by a process of a fleet in the lane of the processes. */
const WRITER = {
  host: text,
  /** The directory of its store, so that a recovery can name it, or read it. */
  store: text,
  /** Differs between any two processes. */
  instance: text,
  /** Both by the writer's own clock. */
  startedAtMs: number,
  seenAtMs: number,
  /** How long the record lives without a renewal. With the time that is left, it tells the record's age. */
  recordTtlMs: positive,
  /** The highest format level that the writer knows. */
  format: level,
  priority: number,
  /** In a lane's record, `inspect` copies these two facts from the record of the process. */
  draining: yesOrNo,
  cordoned: cordon,
};

/** What the adapters of a host add to the record of each of its lanes. */
const HOST = {
  /** The producer of its blocks, as lanes agree on it. */
  producer: text,
  storeFreeBytes: number,
  /** Present while the disk of the store is almost full. */
  diskLow: yesOrNo,
  /** Present while the file that the process writes is no longer in the directory of its store. */
  storeDeleted: yesOrNo,
  /** Present if its store is in memory or in a container's own layer, and so is no copy. */
  storeVolatile: yesOrNo,
  /** Present while its backup is on the device of its store. */
  backupOnStoreDevice: yesOrNo,
  /** Why its backup directory is not where it was meant to be, or would not survive. */
  backupMisplaced: text,
  /** A retention that it does not apply because its spelling is ambiguous, in words. */
  ignoredRetention: text,
  /** Present while the process cannot open a file or accept a connection. */
  outOfDescriptors: yesOrNo,
  /** What the process has seen of its nodes, callers and consumers. A fleet writes these only in the default lane. */
  links: rows(readLinks),
  httpErrors: rows(readHttpErrors),
  callers: rows(readCallers),
  consumers: rows(readConsumers),
  unreachedGroups: rows(readUnreachedGroups),
  failingLanes: rows(readFailingLanes),
  refusedLanes: rows(readRefusedLanes),
  /** Why the latest backup run failed. */
  backupFailure: text,
  /** How far the current backup run is, once it takes long. */
  backupProgress: text,
  /** What the store holds, and its growth once that is measured. */
  storeBytes: number,
  storeBytesPerDay: number,
  /** Its `--keep`, the size at which that stops the store, and why it is exceeded while it is. */
  keep: text,
  storeLimitBytes: number,
  overBound: text,
  /** What needs the old blocks, such as `keys` or `backup` (host/trim/needed-blocks.ts). */
  overBoundBy: text,
  backupLagMs: number,
  /** The time from which that lag counts. */
  backupAsOfMs: number,
  /** Since when the backup has not been written, and why. Absent while it keeps up. */
  backupBehind: text,
  /** Present from when the backup's files have all disappeared until a round finds files again. */
  backupVanished: yesOrNo,
  /** Why it cannot delete a purged lane from its backup. */
  backupPurgeFailure: text,
  /** The leaders to which it cannot forward. */
  unreached: ids,
  /** The leaders to which it could forward earlier, and no longer can. */
  lostLeaders: ids,
  /** The leaders that reject its token, and those that reject its client certificate. */
  tokenDeniedBy: ids,
  certificateDeniedBy: ids,
  /** Why its token file cannot be loaded. */
  tokenFileProblem: text,
  /** Why a certificate, key, CA or password cannot be used as it is now. */
  secretProblem: text,
  /** The optional parts that do not respond, and those that are slow or fail, in words. */
  unresponsiveParts: text,
  degradedParts: text,
  /** The limit of tasks at which one of its processes has failed recently, in words. */
  taskShortage: text,
  /** `seq` or `Node.js`, if it needs a restart because that was replaced while it ran. */
  replacedProgram: text,
  /** The certificate in use that expired first, and the next one whose warning period has begun, in words. */
  certificateExpired: text,
  certificateExpiring: text,
  /** A server with which a new TLS handshake fails, and why. */
  certificateUntrusted: text,
};

const SEQUENCER = {
  ttlMs: positive,
  blockTimeMs: positive,
  nodeTimeoutMs: number,
  maxBlockBytes: number,
  retainBlocks: number,
  retainBytes: number,
  /** Present when its process runs many lanes. */
  lanes: oneOf('many'),
  /** With `lanes`: the generation in which it runs the lane. */
  generation: positive,
  /** Where its blocks can be read, in a lane that it only holds. Its `url` is empty then, as it takes no items. */
  feed: text,
  /** Whether it could lead, and what stands in its way. */
  ready: yesOrNo,
  why: text,
  /** Present while `why` is about its child. */
  blockedByChild: yesOrNo,
  /** False when it runs with --no-readmit. */
  readmit: yesOrNo,
  /** The time between two renewals of the lease while the lane rests. */
  restMs: positive,
  epoch: number,
  /** The head of the node when the record arrived there. `announce` adds it, unless it is 0. */
  nodeHead: positive,
  /** The times of the lane's recent unplanned failovers, by the nodes' clocks. Present only after repeated ones. */
  failovers: failoverTimes,
  /** How the term before the latest of them ended. The code is '' if its leader recorded no end. */
  failoverCode: text,
  failoverCause: text,
  /** How far its clock is ahead of the nodes' clocks. Present only when the difference matters. */
  clockOffMs: number,
  /** The heights at which its store is damaged, in words. */
  storeDamaged: text,
  /** Its store cannot take a valid copy of such a block, so the store must be replaced. */
  storeUnrepairable: yesOrNo,
  /** When the latest pass of its scrub began that found the store intact, and the nodes. By its own clock. */
  storeVerifiedAtMs: positive,
  nodesVerifiedAtMs: positive,
  /** What a check of its store has found besides damaged blocks. */
  storeFaults: rows(readStoreFaults),
  /** A follower's store is about to leave the range that the nodes retain, or has left it. */
  margin: oneOf('falling', 'outside'),
  /** It has left that range and the peers have trimmed what it needs: what it waits for. */
  stranded: text,
  /** Its progress, while it fetches blocks below that range. */
  catchUp: text,
  /** Present while it copies the blocks from this height up to its first one. `catchUp` has the progress. */
  backfillTo: positive,
  /** Present if only that backfill keeps it from being ready. */
  canTakeOver: yesOrNo,
  /** Present while no source supplies the next block of its backfill. `backfillTo` is absent then. */
  backfillSuspended: yesOrNo,
  /** The stopped sequencers that may have the blocks of its backfill, and whose stores were not declared lost. */
  backfillAwaits: ids,
  /** Present while its store has joined the chain above block 1, and holds clearly less than its `--keep` allows. */
  shortOfKeep: yesOrNo,
  /** The lowest block of its store. */
  firstHeight: positive,
  /** The lane in its backup (BackupReport). */
  backupId: text,
  backupRange: range,
  backupLost: range,
  /** The digests of its child's state, and its standing among the replicas. */
  states: stateRecord,
  /** Present whenever it runs a child: its version, and what is wrong with it. */
  child: childReport,
  /** Its recent load and latency. */
  load,
};

/** What a leader adds about the nodes and its newest blocks. */
const LEADER = {
  /** The nodes that it cannot use. Empty when it has no such node. */
  nodeProblems,
  /** The median and the greatest commit latency. */
  commitMs: latency,
  commitMaxMs: latency,
  /** When its recent blocks were committed. */
  commitTimes,
  blockBytes: number,
  blockEveryMs: number,
  /** The timestamp of the newest block whose keys it has evicted, or 0 without one. */
  evictedBlockMs: number,
  /** Present if the current limit on the number of keys has evicted them. */
  evictedByCount: yesOrNo,
  /** How many blocks it keeps on the nodes when that is fewer than configured, and why. */
  retention: number,
  retentionWhy: text,
  /** Its `--retain-uncopied`, or less if half of maxmemory leaves less room. */
  uncopiedCapBytes: number,
  /** The stopped sequencers for which it holds blocks, although the nodes no longer list them. */
  unlistedStandbys: ids,
  /** What the nodes retain beyond the ordinary range, and how long until that reaches a limit (I20). */
  uncopiedBlocks: positive,
  uncopiedBytes: positive,
  uncopiedLastsMs: number,
  /** How many more blocks it would retain for a standby that lags. */
  spareBlocks: number,
  /** The limit that leaves no node room for blocks without a second copy. */
  noRoomBy: oneOf(...UNCOPIED_LIMITS),
  /** The blocks that the nodes have trimmed without their expected second copy, and why. */
  singleCopy: range,
  singleCopyLimit: oneOf(...UNCOPIED_LIMITS),
  /** With `singleCopy`: false unless it runs with `--accept-single-copy`. */
  acceptsSingleCopy: yesOrNo,
  /** The nodes have trimmed the blocks up to here, and the lane has no other store, nor a backup on another device. */
  soleCopyTo: positive,
  /** The expiry of the freeze that its term enforces, and the height once all accepted items are committed (I19). */
  frozenUntilMs: positive,
  frozenHeight: positive,
};

/** The last record of a sequencer that ended on a failure. */
const ENDED = {
  /** `CODE: reason`. */
  lastWord: text,
  /** `seq store forget` has written the record. `seenAtMs` is then the time of the heartbeat that it replaced. */
  forgotten: yesOrNo,
};

/** A process of a fleet, in the lane of the processes. */
const PROCESS = {
  /** Its `--lanes`. */
  pattern: text,
  group: text,
  /** With `group`. Its peers rank by it at every poll. */
  provides: services,
  /** With `provides`, and only while its latest backup run has failed. */
  backupFailing: yesOrNo,
  capacity: number,
  /** What still depends on it: lanes without another leader, submissions without an answer, open feeds. */
  led: number,
  submissions: number,
  readers: number,
  /** It has had no time to spare since it began to follow its lanes. */
  starting: yesOrNo,
  /** The digest of the processes and places by which it ranks. */
  ranksBy: text,
};

/** An operator's order to the processes of a fleet. */
const ORDER = { token: text, by: text };

const FACTS = { ...WRITER, ...HOST, ...SEQUENCER, ...LEADER, ...ENDED, ...PROCESS, ...ORDER };

/** A fact that is undefined is not written. */
type Values<Table> = { [Name in keyof Table]?: (Table[Name] extends Fact<infer Value> ? Value : never) | undefined };

export type HostFacts = Values<typeof HOST & Pick<typeof WRITER, 'host' | 'store' | 'cordoned'>>;
export type SequencerFacts = Values<typeof WRITER & typeof HOST & typeof SEQUENCER & typeof LEADER & typeof ENDED>;
export type ProcessFacts = Values<typeof WRITER & typeof PROCESS>;
export type OrderFacts = Values<typeof ORDER>;
type Facts = Values<typeof FACTS>;
export type FactName = keyof Facts;

/** A record as its writer makes it. */
export type Announcement<Use> = Omit<Presence, 'pttlMs' | 'extra'> & { facts: Use };

/** One fact of a record. Undefined when the record lacks it. Only what is asked for is parsed: a fleet reads a lot. */
export function factOf<Name extends FactName>(record: Pick<Presence, 'extra'> | undefined, name: Name): Facts[Name] {
  const written = record?.extra[name];
  return (written === undefined ? undefined : FACTS[name].read(written)) as Facts[Name];
}

/** The record as the script `announce` takes it. */
export function presenceRecord({
  facts,
  ...fields
}: Announcement<SequencerFacts | ProcessFacts | OrderFacts>): Omit<Presence, 'pttlMs'> {
  const extra: Record<string, string> = {};
  for (const [name, value] of Object.entries(facts))
    if (value !== undefined) extra[name] = (FACTS[name as FactName] as Fact<unknown>).write(value);
  return { extra, ...fields };
}

/** The id of an operator's order begins with `!`, as no sequencer's does. */
export function isOrder({ id }: Pick<Presence, 'id'>): boolean {
  return id.startsWith('!');
}

/** The address at which a sequencer gives its blocks to peers; '' when it has none. */
export function feedOf(record: Pick<Presence, 'url' | 'extra'>): string {
  return record.url || (factOf(record, 'feed') ?? '');
}

/** Whether a process of a fleet wrote this record of a lane. */
export function runsManyLanes(record: Pick<Presence, 'extra'> | undefined): boolean {
  return factOf(record, 'lanes') === 'many';
}
