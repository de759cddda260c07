// What a sequencer tells the others about its child's state: the fact `states` of its presence record (docs/EXEC.md,
// "Divergence"). A damaged record, or one of another format, reads as absent, so its writer is not compared.
import { STATE_STANDINGS, type Dispute, type StateVote } from '../../protocol/divergence.js';
import type { Height } from '../../protocol/types.js';
import { parseChecked, stringifyChecked } from '../json/checked-json.js';
import { sha256 } from '../chain/sha256.js';

export const STATE_FORMAT = 1;
/** 30 bits. A difference that lasts is compared again at the next block. */
export const PRINT_LENGTH = 5;

/** The prints of consecutive blocks as one text, and the height of the first. */
export type PrintRun = [from: Height, prints: string];

export interface StateRecord {
  /** Changes whenever the child is opened: what was found about an earlier state no longer holds then. */
  life: string;
  openedAt: Height;
  /** Of its newest blocks, and of those below a difference, so that the others can look for an earlier one. */
  prints: PrintRun[];
  /** The blocks at which it has found a difference. The others answer with their digests. */
  asks: Height[];
  /** Its digests of the newest block and of those that were asked for. Null: it has none of that block. */
  digests: [Height, string | null][];
  dispute: Dispute | null;
  /** Up to this height its state is history. */
  agreed?: Height | undefined;
  /** It has made its records itself while the blocks were new, or another such replica agrees with them. */
  proven?: boolean | undefined;
  /** It runs with `--trust-state`, so it does not yield to the leader's records. */
  trusted?: boolean | undefined;
}

export function printOf(digest: string): string {
  return sha256(digest, 'base64url').slice(0, PRINT_LENGTH);
}

export function writeStateRecord(record: StateRecord): string {
  return stringifyChecked({ format: STATE_FORMAT, ...record });
}

export function readStateRecord(text: string): StateRecord | undefined {
  const { format, life, openedAt, prints, asks, digests, dispute, agreed, proven, trusted } = parseChecked(text) ?? {};
  const isSound =
    format === STATE_FORMAT &&
    isText(life) &&
    isHeight(openedAt) &&
    isListOf(prints, (run) => isPair(run, isText)) &&
    isListOf(asks, isHeight) &&
    isListOf(digests, (pair) => isPair(pair, (digest) => digest === null || isText(digest))) &&
    (dispute === null || isDispute(dispute));
  if (!isSound) return undefined;
  const record = { life, openedAt, prints, asks, digests, dispute } as StateRecord;
  if (trusted === true) record.trusted = true;
  return isHeight(agreed) ? { ...record, agreed, proven: proven === true } : record;
}

export function isDispute(value: unknown): value is Dispute {
  const { height, standing, votes } = (value ?? {}) as Record<string, unknown>;
  return isHeight(height) && STATE_STANDINGS.some((word) => word === standing) && isListOf(votes, isVote);
}

/** `seq-a, seq-b: "9f2c"; seq-c: "01ab"`, the largest group first. */
export function describeVotes(votes: readonly StateVote[]): string {
  const groups = [...new Set(votes.map(({ print }) => print))].map((one) => votes.filter(({ print }) => print === one));
  return groups
    .sort((a, b) => b.length - a.length)
    .map((group) => {
      const digest = group.find((vote) => vote.digest !== undefined)?.digest;
      const shown = digest === undefined ? 'state digest not reported yet' : JSON.stringify(digest);
      return `${group.map(({ id }) => id).join(', ')}: ${shown}`;
    })
    .join('; ');
}

const isText = (value: unknown): value is string => typeof value === 'string';
const isHeight = (value: unknown): value is Height => Number.isSafeInteger(value) && (value as number) >= 0;
const isListOf = (value: unknown, is: (one: unknown) => boolean): boolean => Array.isArray(value) && value.every(is);

function isPair(value: unknown, isSecond: (one: unknown) => boolean): boolean {
  return Array.isArray(value) && isHeight(value[0]) && isSecond(value[1]);
}

function isVote(value: unknown): boolean {
  const { id, print, digest } = (value ?? {}) as Record<string, unknown>;
  return isText(id) && isText(print) && (digest === undefined || isText(digest));
}
