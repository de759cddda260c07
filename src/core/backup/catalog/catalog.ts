// Surveys a backup: from the names of its files, its notes and its newest round. No list of files is kept, and a whole
// backup has none of its blocks read.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { RegistryCopy } from '../../ports/ports.js';
import { entriesOf } from '../../fleet/entries.js';
import { mergeWindows, windowsEndedBy } from '../../format/chain/earlier-windows.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { formatNewer } from '../../format/versions/newer.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { eachAhead, fewAtOnce, readAhead } from '../ahead.js';
import { NO_CHAIN, isNewerNote, mergeStates, type ChainState } from '../layout/chain-state.js';
import { backupNotFound, laneNotFound, lanePurged, type Damage } from '../errors.js';
import {
  BACKUP_FORMAT,
  REGISTRY_FOLDER,
  ROOT,
  ROOT_PREFIX,
  ROUNDS_MARKER,
  ROUNDS_ROOT,
  fileOf,
  formatOf,
  laneOfFolder,
  lanePrefix,
  matchesName,
  type NoteFile,
  type SegmentFile,
  type SnapshotPart,
} from '../layout/files.js';
import { absencesOf, headOf, isUnfinished, type BackedChain, type ListedChain } from './holdings.js';
import { countLeftOver, countOvertaken } from './left-over.js';
import {
  contentOfNote,
  decodeChainNote,
  decodeRegistryNote,
  mergeRegistries,
  timeOfNote,
  type RegistryNote,
} from '../layout/notes.js';
import { addRange } from '../ranges.js';
import { RoundListing, RoundLog } from '../layout/round-log.js';
import { roundFileOf } from '../layout/rounds.js';
import { listSegments, lowestStartFor } from '../layout/segments.js';
import { SnapshotList } from './snapshot-list.js';
import { SPARES_KEPT, isSpare, lastingPart, readSpares } from '../layout/spares.js';
import { holdsAny, type BackupTarget, type ListedFile } from '../target.js';
import { BackedTombstones, isTombstoneFile } from '../layout/tombstones.js';

/** A listing is no snapshot: beside a prune it may miss a file and its replacement. */
const MOST_SURVEYS = 4;

export interface Catalog {
  target: BackupTarget;
  /** It covers only this lane. */
  lane: string | undefined;
  /** By lane. A lane that was made anew has several, in the order in which they were first saved. */
  chains: BackedChain[];
  /** A removed lane that is not among `chains` may be only in `tombstones`. */
  registry: RegistryCopy | undefined;
  tombstones: BackedTombstones;
  /** The folders of purged chains that have files, or are in the newest record. They are not among `chains`. */
  purged: string[];
  /** In layout 2. */
  log: RoundLog | undefined;
  hasMarker: boolean;
  /** The newest spare records. Without `log`, the chains are known from them. */
  spares: ListedFile[];
  /** The target belongs to the first. One with blocks comes before one without, and then the earlier one. */
  clusters: { id: string; hasBlocks: boolean }[];
  /** Of notes and of the newest rounds. `isHarmless`: a restore can do without the file. */
  damages: (Damage & { isHarmless: boolean })[];
  /** In layout 1: the lanes of which the backup has once held blocks. */
  savedLanes: Set<string>;
  /** The names of sound notes whose twin is missing. */
  loneNotes: string[];
  /** All files that were listed. */
  files: number;
  /** What a later survey need not read again. */
  cache: { notes: Map<string, ChainState | RegistryNote>; logs: Map<string, RoundLog>; tombstones: BackedTombstones };
}

export interface Survey {
  /** Only the files of this lane are listed. */
  lane?: string | undefined;
  /** Also the notes that the rounds include are read. */
  readsAllNotes?: boolean;
  /** A writer loses nothing by missing a lane's newest segments: it writes them again. */
  isWriter?: boolean;
  /** The caller runs the lane, so it need not read the tombstones. */
  isLaneOpen?: boolean;
  cache?: Catalog['cache'] | undefined;
}

/** Throws FORMAT_NEWER (78) or BACKUP_UNREACHABLE (74). A target without a backup has no chains. */
export async function readCatalog(target: BackupTarget, survey: Survey = {}): Promise<Catalog> {
  let { cache } = survey;
  let lackedBefore = '[]';
  for (let surveys = 1; ; surveys++) {
    const catalog = await surveyOnce(target, { ...survey, cache });
    const lacks = JSON.stringify([...catalog.damages, ...catalog.chains.flatMap(absencesOf)]);
    if (lacks === '[]' || lacks === lackedBefore || surveys === MOST_SURVEYS) {
      if (catalog.log) await countLeftOver(catalog.log, catalog.chains, { findsSurplus: !survey.isWriter });
      // A writer surveys again and again, and loses nothing by writing such blocks once more.
      if (catalog.log && survey.isWriter !== true) await countOvertaken(catalog.log, catalog.chains);
      return catalog;
    }
    lackedBefore = lacks;
    cache = catalog.cache;
  }
}

/** As `readCatalog`, for callers that require the backup, or one lane of it, to exist. Throws BACKUP_NOT_FOUND (66). */
export async function requireCatalog(target: BackupTarget, survey: Survey = {}): Promise<Catalog> {
  const { lane } = survey;
  const catalog = await readCatalog(target, survey);
  if (catalog.chains.length > 0 || catalog.damages.length > 0 || catalog.savedLanes.has(lane ?? DEFAULT_LANE))
    return catalog;
  if (lane === undefined && catalog.tombstones.count > 0) return catalog;
  if (lane !== undefined && catalog.tombstones.get(lane)?.purge !== undefined) throw lanePurged(target.name, lane);
  // Tables show the default lane under this name.
  if (lane === 'default') return requireCatalog(target, { ...survey, lane: DEFAULT_LANE });
  const hasOthers = lane !== undefined && (catalog.log !== undefined || (await holdsAny(target, `${ROOT}/`)));
  throw hasOthers ? laneNotFound(target.name, lane) : backupNotFound(target.name);
}

/** The lanes that the list of lanes names, and of which the backup has never held a chain, as far as it knows. */
export function unsavedLanes({ registry, chains, savedLanes }: Catalog): string[] {
  const held = new Set(chains.map(({ lane }) => lane));
  return [...entriesOf(registry?.entries ?? []).values()]
    .filter(({ name, state }) => state !== 'removed' && !held.has(name) && !savedLanes.has(name))
    .map(({ name }) => name);
}

export function newChain(folder: string): BackedChain {
  return { ...NO_CHAIN, ...newListed(folder) };
}

function newListed(folder: string): ListedChain {
  return {
    folder,
    lane: laneOfFolder(folder),
    filed: { blocks: [], history: [] },
    lastFrom: 0,
    files: 0,
    bytes: 0,
    snapshots: new SnapshotList(),
    lost: { blocks: [], history: [] },
  };
}

/** Segments may reach beyond the record: in layout 1, and after an interrupted round. */
export function addSegment(chain: BackedChain, file: SegmentFile): void {
  if (file.to > (chain.filed.blocks.at(-1)?.to ?? 0)) chain.lastFrom = file.from;
  addRange(chain.filed.blocks, file);
  if (file.to > headOf(chain)) chain.blocks = { last: file.to, filedTo: file.to, ends: file.ends };
  chain.files++;
  chain.bytes += file.bytes;
}

async function surveyOnce(target: BackupTarget, survey: Survey): Promise<Catalog> {
  const { lane } = survey;
  const cache: Catalog['cache'] = survey.cache ?? {
    notes: new Map(),
    logs: new Map(),
    tombstones: new BackedTombstones(),
  };
  const { tombstones } = cache;
  // The rounds come first. What their record names was written before it, so the listing of the lanes has it.
  const logs = await surveyRounds(target, cache.logs);
  const chains = new Map<string, BackedChain>();
  for (const { record, surveyed } of logs.values())
    for (const [folder, state] of record.chains) {
      const chain = { ...newChain(folder), ...state };
      if (lane === undefined || chain.lane === lane)
        chains.set(folder, { ...chain, lost: surveyed.losses.get(folder) ?? chain.lost });
    }
  const prefixes = lane === undefined ? [`${ROOT}/`] : [`${REGISTRY_FOLDER}/`, lanePrefix(lane)];
  const listed = await listLanes(target, prefixes, chains);
  if (logs.size === 0 && survey.isWriter !== true) await listTails(target, [...chains.values()]);
  const spares = await readSpares(target, logs.size === 0 || survey.readsAllNotes ? listed.spares : []);
  const spared = logs.size === 0 ? spares.records : [];
  for (const [folder, state] of spared.flatMap((record) => [...record.chains]))
    if (lane === undefined || laneOfFolder(folder) === lane)
      chains.set(folder, withSpare(chains.get(folder) ?? newChain(folder), state));
  const ofTombstones = survey.isLaneOpen ? [] : await loadTombstones(target, tombstones, listed.tombstones, logs);
  const purged = [...chains.keys()].filter((folder) => tombstones.isPurged(folder));
  for (const folder of purged) chains.delete(folder);
  listed.notes = listed.notes.filter(({ folder }) => folder === REGISTRY_FOLDER || chains.has(folder));
  const recorded = new Set([...chains.values()].filter(({ note }) => note !== undefined).map(({ folder }) => folder));
  const hasRegistry = [...logs.values()].some(({ record }) => record.registry);
  const isNew = ({ folder, name }: NoteFile): boolean =>
    folder === REGISTRY_FOLDER ? !hasRegistry : timeOfNote(name) > chains.get(folder)!.notedAtMs;
  const notes = await readNotes(target, survey.readsAllNotes ? listed.notes : listed.notes.filter(isNew), cache.notes);
  for (const [folder, state] of notes.states) {
    const chain = chains.get(folder)!;
    // Old notes do not name the windows that they end.
    const change = { from: chain.note?.config, to: state.note!.config, atMs: state.notedAtMs };
    const ended = isNewerNote(state.note!, chain.note) ? windowsEndedBy(change) : [];
    Object.assign(chain, mergeStates({ ...state, windows: mergeWindows(state.windows, ended) }, chain));
  }
  // A snapshot is saved only after its block, so in layout 1 it shows how far the blocks must go.
  for (const chain of chains.values()) {
    const height = chain.snapshots.newest?.height ?? 0;
    if (!recorded.has(chain.folder) && height > headOf(chain)) chain.blocks = { last: height, filedTo: height };
  }
  for (const log of logs.values()) await findStrays(log, [...chains.values()]);
  const clusters = clustersOf([...chains.values()]);
  const isClaimOnly = (id: string): boolean =>
    id !== clusters[0]?.id && !clusters.find((one) => one.id === id)!.hasBlocks;
  const ofCluster = (log: RoundLog, id: string | undefined): boolean =>
    [...log.record.chains.values()].some(({ note }) => clusterIdOf(note!.cluster) === id);
  const isAlone = clusters.length < 2 && logs.size < 2;
  const log = [...logs.values()].find((one) => isAlone || ofCluster(one, clusters[0]?.id));
  const registries = [...(log ? [log.record] : spared).flatMap(({ registry }) => registry ?? []), ...notes.registries];
  const ownerId = [...clusters.map(({ id }) => id), ...registries.map(({ cluster }) => clusterIdOf(cluster))].find(
    (id) => registries.some(({ cluster }) => clusterIdOf(cluster) === id),
  );
  const own: RegistryNote[] = registries.filter(({ cluster }) => clusterIdOf(cluster) === ownerId);
  const savedLanes = new Set(own.flatMap(({ saved = [] }) => saved).filter((one) => one === (lane ?? one)));
  for (const saved of savedLanes) if (tombstones.get(saved)?.purge !== undefined) savedLanes.delete(saved);
  // A backup whose chains were all purged still belongs to its cluster.
  if (clusters.length === 0 && tombstones.count > 0 && ownerId) clusters.push({ id: ownerId, hasBlocks: true });
  const registry = own
    .map(({ cluster, entries }) => ({ cluster, entries }))
    .reduce<Catalog['registry']>(mergeRegistries, undefined);
  const catalog: Catalog = {
    target,
    lane,
    chains: [...chains.values()]
      .filter(({ note }) => note === undefined || !isClaimOnly(clusterIdOf(note.cluster)))
      .sort((a, b) => a.lane.localeCompare(b.lane) || a.begunAtMs - b.begunAtMs),
    registry: tombstones.trimRegistry(registry, chains.keys()),
    tombstones,
    purged,
    log,
    hasMarker: listed.hasMarker,
    spares: listed.spares,
    clusters,
    damages: notes.damaged.map((file) => ({
      lane: file.folder === REGISTRY_FOLDER ? '' : laneOfFolder(file.folder),
      range: null,
      file: file.name,
      why: "the file's content does not match the checksum in its name",
      isHarmless:
        notes.sound.has(contentOfNote(file.name)) ||
        (file.folder === REGISTRY_FOLDER ? hasRegistry : recorded.has(file.folder)),
    })),
    savedLanes,
    loneNotes: notes.lone,
    files: [...logs.values()].reduce((sum, { surveyed }) => sum + surveyed.files, listed.files),
    cache: { notes: notes.read, logs, tombstones },
  };
  for (const damage of spares.damaged)
    catalog.damages.push({ lane: DEFAULT_LANE, range: null, of: 'round', ...damage, isHarmless: true });
  catalog.damages.push(...damagesOfRounds(catalog), ...ofTombstones);
  for (const [lost, why] of lostLanes(catalog))
    catalog.damages.push({ lane: lost, range: null, of: 'lane', file: null, why, isHarmless: false });
  return catalog;
}

/** No other lane depends on a tombstone, so a lost one stops no restore. */
async function loadTombstones(
  target: BackupTarget,
  tombstones: BackedTombstones,
  files: readonly ListedFile[],
  logs: ReadonlyMap<string, RoundLog>,
): Promise<Catalog['damages']> {
  const damaged: Pick<Damage, 'file' | 'why'>[] = await tombstones.load(target, files);
  if ([...logs.values()].some(({ record }) => (record.tombstones ?? 0) > tombstones.count))
    damaged.push({
      file: null,
      why: 'a list of removed lanes is missing, so a restore does not know of their removal',
    });
  return damaged.map((damage) => ({ lane: DEFAULT_LANE, range: null, of: 'round', ...damage, isHarmless: true }));
}

/** A writer may have added blocks and their snapshot since the rounds were listed, so those are looked at again. */
async function findStrays({ target, folder, top, record }: RoundLog, chains: readonly BackedChain[]): Promise<void> {
  const newestOf = ({ snapshots }: BackedChain): number => snapshots.newest?.height ?? 0;
  const ahead = chains.filter((chain) => record.chains.has(chain.folder) && newestOf(chain) > headOf(chain));
  if (ahead.length === 0) return;
  const later = new RoundLog(target, folder);
  later.top = top;
  await later.refresh();
  for (const chain of ahead)
    if (newestOf(chain) > headOf(later.record.chains.get(chain.folder) ?? chain)) chain.strayAt = newestOf(chain);
}

function withSpare(chain: BackedChain, spare: ChainState): BackedChain {
  const { from: first = 0, to: last = 0 } = chain.filed.history.at(-1) ?? {};
  const history = { first, last, filedTo: last, revision: spare.history.revision };
  return { ...chain, ...mergeStates({ ...lastingPart(spare), history }, chain) };
}

function damagesOfRounds({ log, hasMarker }: Catalog): Catalog['damages'] {
  const damages: Catalog['damages'] = [];
  const shared = { lane: '', range: null, of: 'round' } as const;
  for (const { file, why } of log?.unreadable ?? [])
    damages.push({ ...shared, file: file.name, why, isHarmless: file.parts === 0 && log!.newest !== undefined });
  if (hasMarker && log === undefined) {
    const why = `the folder ${ROUNDS_ROOT}, which holds the newest blocks, is missing`;
    damages.push({ ...shared, file: ROUNDS_MARKER, why, isHarmless: false });
  }
  return damages;
}

/**
 * The lanes that should have blocks and have none, each with the reason. A listed lane without any file is not among
 * them, because the writer may never have run that lane. A restore warns about it.
 */
function lostLanes({ log, savedLanes, chains }: Catalog): Map<string, string> {
  const lost = new Map<string, string>();
  for (const chain of chains) {
    const isKnownEmpty = isUnfinished(chain) || (log !== undefined && chain.firstHead !== undefined);
    // Only a leader changes a configuration, and its term begins with a block.
    const wasLed = (parseConfiguration(chain.note?.config ?? '')?.version.epoch ?? 0) > 0;
    if (wasLed && !isKnownEmpty)
      lost.set(chain.lane, 'the lane has had a leader, but the backup has none of its blocks');
  }
  for (const lane of savedLanes) lost.set(lane, "all of the lane's blocks are missing");
  for (const chain of chains) if (headOf(chain) > 0) lost.delete(chain.lane);
  return lost;
}

/** Also refuses a later format. */
async function surveyRounds(target: BackupTarget, known: Map<string, RoundLog>): Promise<Map<string, RoundLog>> {
  const listings = new Map<string, RoundListing>();
  for (let after: string | undefined = `${ROOT}0`; after !== undefined;) {
    const files = target.list(ROOT_PREFIX, after);
    after = undefined;
    for await (const listed of files) {
      const format = formatOf(listed.name);
      if (format === undefined && listed.name.includes('/')) {
        // Somebody else's folder may be huge. In a listing, `0` follows `/`.
        after = `${listed.name.split('/')[0]}0`;
        break;
      }
      if (format !== undefined && format > BACKUP_FORMAT)
        throw formatNewer(
          `the backup in ${target.name} has format ${format}, but this version supports only up to ${BACKUP_FORMAT}`,
        );
      const file = roundFileOf(listed);
      if (file === undefined) continue;
      if (!listings.has(file.folder)) listings.set(file.folder, new RoundListing());
      listings.get(file.folder)!.add(file);
    }
  }
  const logs = new Map<string, RoundLog>();
  for (const [folder, listing] of listings) {
    const log = known.get(folder) ?? new RoundLog(target, folder);
    log.target = target;
    await log.survey(listing);
    logs.set(folder, log);
  }
  return logs;
}

/** Adds what it finds to `chains`. */
async function listLanes(target: BackupTarget, prefixes: string[], chains: Map<string, BackedChain>) {
  const found = {
    files: 0,
    hasMarker: false,
    notes: [] as NoteFile[],
    spares: [] as ListedFile[],
    tombstones: [] as ListedFile[],
  };
  let snapshot: { folder: string; id: string; bytes: number } | undefined;
  /** The files of a snapshot are listed together, and its index comes last. */
  const addSnapshotPart = ({ snapshots }: BackedChain, { folder, id, bytes, isIndex }: SnapshotPart): void => {
    if (snapshot?.id !== id || snapshot.folder !== folder) snapshot = { folder, id, bytes: 0 };
    snapshot.bytes += bytes;
    if (isIndex) snapshots.add(snapshot);
  };
  for (const prefix of prefixes)
    for await (const listed of target.list(prefix)) {
      const file = fileOf(listed);
      if (listed.name === ROUNDS_MARKER) found.hasMarker = true;
      else if (isSpare(listed.name)) found.spares = [...found.spares, listed].slice(-SPARES_KEPT);
      else if (isTombstoneFile(listed.name)) found.tombstones.push(listed);
      else if (file === undefined) continue;
      found.files++;
      if (file?.kind === 'note') found.notes.push(file);
      if (file === undefined || file.folder === REGISTRY_FOLDER) continue;
      if (!chains.has(file.folder)) chains.set(file.folder, newChain(file.folder));
      const chain = chains.get(file.folder)!;
      if (file.kind === 'segment') addSegment(chain, file);
      if (file.kind === 'history') addRange(chain.filed.history, file);
      if (file.kind === 'snapshot') addSnapshotPart(chain, file);
    }
  return found;
}

/**
 * A merged segment sorts before most of those that it replaces, so a listing may pass its place and then find the
 * others gone. Layout 1 has no record that would show that the chain is longer.
 */
function listTails(target: BackupTarget, chains: readonly BackedChain[]): Promise<void> {
  return eachAhead(chains, 2 * fewAtOnce(target), async (chain) => {
    for await (const file of listSegments(target, chain.folder, lowestStartFor(headOf(chain))))
      if (file.to > headOf(chain)) addSegment(chain, file);
  });
}

async function readNotes(target: BackupTarget, files: NoteFile[], known: Catalog['cache']['notes']) {
  const read: Catalog['cache']['notes'] = new Map();
  const damaged: NoteFile[] = [];
  const unread = files.filter(({ name }) => !known.has(name));
  for await (const { file, bytes } of readAhead(target, unread)) {
    if (bytes === undefined) continue;
    const note = file.folder === REGISTRY_FOLDER ? decodeRegistryNote(bytes) : decodeChainNote(file, bytes);
    if (note && (await matchesName(file.name, bytes))) read.set(file.name, note);
    else damaged.push(file);
  }
  const states: [string, ChainState][] = [];
  const registries: RegistryNote[] = [];
  const sound = new Map<string, string[]>();
  for (const { name, folder } of files) {
    const note = read.get(name) ?? known.get(name);
    if (note === undefined) continue;
    read.set(name, note);
    sound.getOrInsert(contentOfNote(name), []).push(name);
    if ('entries' in note) registries.push(note);
    else states.push([folder, note]);
  }
  const spoilt = new Set(damaged.map(({ name }) => contentOfNote(name)));
  const lone = [...sound].flatMap(([content, names]) => (names.length === 1 && !spoilt.has(content) ? names : []));
  return { read, states, registries, damaged, sound, lone };
}

export function clustersOf(chains: readonly BackedChain[]): Catalog['clusters'] {
  const clusters = new Map<string, { id: string; hasBlocks: boolean; begunAtMs: number }>();
  for (const chain of chains) {
    if (chain.note === undefined) continue;
    const id = clusterIdOf(chain.note.cluster);
    const { hasBlocks = false, begunAtMs = Infinity } = clusters.get(id) ?? {};
    clusters.set(id, {
      id,
      hasBlocks: hasBlocks || headOf(chain) > 0,
      begunAtMs: Math.min(begunAtMs, chain.begunAtMs),
    });
  }
  return [...clusters.values()].sort(
    (a, b) => Number(b.hasBlocks) - Number(a.hasBlocks) || a.begunAtMs - b.begunAtMs || a.id.localeCompare(b.id),
  );
}
