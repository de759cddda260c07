// Which generation a chain is of (docs/PROTOCOL.md section 8, "Ranking chains"). A recovery may go on below the head
// of a store that is away, so the longer of two chains can be the abandoned one. A store is therefore of a generation
// only once its head is on that generation's chain, at or above the block at which it began. Keeps I16.
import {
  compareVersions,
  newest,
  parseConfiguration,
  settingsText,
  type AgreedSettings,
  type Configuration,
} from './configuration.js';
import { baseOf } from './fence.js';
import type { Hash, Height } from './types.js';

export interface Provenance {
  /** It has taken no block in a later generation than this one. */
  generation: number;
  /**
   * Present when it is proven to hold that generation's chain up to its beginning at least: `generationTime`. A
   * recovery that did not see a store may give out a number again, so generations are ordered by time, too.
   */
  timeUs?: string | undefined;
}

/** What a store notes when it is opened in a generation. Its provenance then follows from its head alone. */
export interface GenerationProof {
  /** The generation in which it was opened, and that generation's time. */
  opened: Required<Provenance>;
  /** The store's recorded generation at that time. A release that raises it without a proof makes this one void. */
  recorded: number;
  /** Its head then, and its provenance with that head. */
  height: Height;
  before: Provenance;
  /** A head of this height proves the generation. Absent: nobody knows where the generation began. */
  from?: Height | undefined;
}

export interface RecordedChain {
  /** The highest generation in which it was ever opened; 0 when that was not recorded. */
  generation: number;
  height: Height;
  proof?: GenerationProof | undefined;
}

type Beginning = Pick<AgreedSettings, 'began' | 'fence'>;

const BEGAN = /^(\d{1,10})@(\d{1,15}):([0-9a-f]{16})(?::(\d{1,19}))?$/;
const HASH_DIGITS = 16;

/** The agreed setting `began`. It names its generation, because a stored value may be that of an earlier one. */
export function beganText(generation: number, { height, hash }: { height: Height; hash: Hash }, us?: bigint): string {
  return `${generation}@${height}:${hash.slice(0, HASH_DIGITS)}${us === undefined ? '' : `:${us}`}`;
}

/**
 * When a generation began, in µs. Its fence base only stands in for that: a base keeps any lead over the clocks, so an
 * abandoned generation with a lead would pass for later than one that a recovery began without it.
 */
export function generationTime(generation: number, { began = '', fence }: Beginning): bigint {
  const [, of, , , us] = BEGAN.exec(began) ?? [];
  return Number(of) === generation && us !== undefined ? BigInt(us) : baseOf(fence);
}

/** The latest generation of which these settings know the beginning. */
export function generationBegun({ began = '' }: Pick<AgreedSettings, 'began'>): number {
  return Number(BEGAN.exec(began)?.[1] ?? 1);
}

/** Undefined if `began` does not name this generation. `hash` is the first digits, and empty for a genesis. */
export function beginningOf(generation: number, began = ''): { height: Height; hash: string } | undefined {
  if (generation === 1) return { height: 0, hash: '' };
  const [, of, height, hash = ''] = BEGAN.exec(began) ?? [];
  return Number(of) === generation ? { height: Number(height), hash } : undefined;
}

/** The agreed setting `abandoned`. The blocks that generations before `generation` have above `height` are given up. */
interface Abandonment {
  generation: number;
  height: Height;
}

export function abandonmentText({ generation, height }: Abandonment): string {
  return `${generation}@${height}`;
}

export function parseAbandonment(text = ''): Abandonment | undefined {
  const [, generation, height] = /^(\d{1,10})@(\d{1,15})$/.exec(text) ?? [];
  return height === undefined ? undefined : { generation: Number(generation), height: Number(height) };
}

/** Until the new chain has a block of its own, an abandoned chain continues it, so no hash tells the two apart. */
export function hasAbandonedBlocks({ generation }: Provenance, head: Height, abandoned: string | undefined): boolean {
  const abandonment = parseAbandonment(abandoned);
  return abandonment !== undefined && generation < abandonment.generation && head > abandonment.height;
}

export function provenanceOf({ generation, height, proof }: RecordedChain): Provenance {
  if (proof?.recorded !== generation || height < proof.height) return { generation };
  if (proof.from !== undefined && height >= proof.from) return proof.opened;
  return height === proof.height ? proof.before : { generation: proof.opened.generation };
}

/** The proof for a store that is opened in `generation`. It is `chain.proof` itself when that still holds. */
export function proofAtOpening(
  chain: RecordedChain & { hash: Hash },
  generation: number,
  settings: Beginning,
): GenerationProof {
  const { height, hash, proof } = chain;
  const opened = { generation, timeUs: String(generationTime(generation, settings)) };
  const recorded = Math.max(chain.generation, generation);
  const isSame = proof?.opened.generation === generation && proof.opened.timeUs === opened.timeUs;
  if (isSame && proof.recorded === chain.generation && height >= proof.height) return proof;
  const before = chain.generation === 0 ? { generation } : provenanceOf(chain);
  const beginning = beginningOf(generation, settings.began);
  if (beginning === undefined) return { opened, recorded, height, before };
  // Nodes that have fallen back to a dump show an earlier generation than the store has proven.
  const isAtBeginning = height === beginning.height && hash.startsWith(beginning.hash) && !isEarlier(opened, before);
  // Any other head may be on an abandoned chain. The next block that the store takes is on this generation's chain.
  return { opened, recorded, height, before, from: isAtBeginning ? height : Math.max(beginning.height, height + 1) };
}

/** Both are proven, and `one` is earlier by number and not later by time. What only `one` holds was given up. */
export function isEarlier(one: Provenance | undefined, other: Provenance | undefined): boolean {
  if (one?.timeUs === undefined || other?.timeUs === undefined) return false;
  return one.generation < other.generation && BigInt(one.timeUs) <= BigInt(other.timeUs);
}

/** `other` is proven, and `one` has no block of a later generation. If its head is lower, it is merely behind. */
export function isNotLater(one: Provenance, other: Provenance): boolean {
  if (other.timeUs === undefined || one.generation === 0 || one.generation > other.generation) return false;
  return one.timeUs === undefined || isEarlier(one, other) || one.timeUs === other.timeUs;
}

/** The newest configuration of the latest generation. An abandoned generation may have reached higher versions. */
export function latestConfiguration(...among: readonly (string | Configuration | null)[]): Configuration | null {
  const read = among.flatMap((one) => (typeof one === 'string' ? parseConfiguration(one) : one) ?? []);
  const latest = Math.max(...read.map(({ settings }) => generationBegun(settings)));
  return newest(...read.filter(({ settings }) => generationBegun(settings) === latest));
}

/**
 * Whether a store replaces the configuration that it has kept. Nodes that fell back to a dump show an older one. A
 * change of incarnations alone is not worth a sync in each of a thousand lanes.
 */
export function isWorthKeeping(shown: Configuration, kept: Configuration): boolean {
  const order =
    generationBegun(shown.settings) - generationBegun(kept.settings) || compareVersions(shown.version, kept.version);
  return order > 0 && (settingsText(shown.settings) !== settingsText(kept.settings) || !hasSameMembers(shown, kept));
}

/** The same ids, each placed by the same change. */
export function hasSameMembers(one: Configuration, other: Configuration): boolean {
  const placed = ({ members }: Configuration): string => members.map(({ id, since }) => `${id}#${since}`).join();
  return placed(one) === placed(other);
}
