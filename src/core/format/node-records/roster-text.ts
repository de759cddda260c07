// The roster as text (protocol/roster.ts): in a store, and in the posts on the nodes. It is JSON, with maps and sets as
// lists. A text that has not this form counts as none, so nothing is ever recovered on its word.
import { parseObject } from '../../net/http-answer.js';
import {
  EMPTY_ROSTER,
  type Answer,
  type Fork,
  type Head,
  type Membership,
  type Post,
  type Roster,
} from '../../protocol/roster.js';
import type { GenerationProof, Provenance } from '../../protocol/provenance.js';
import { sha256 } from '../chain/sha256.js';

const ROSTER_FORMAT = 1;
const DIGEST_DIGITS = 24;
/** The identity under which commands post what operators have decided. It is on no roster. */
export const OPERATOR = 'operator';

/** `cluster`: its id, without a generation. */
export function postText(cluster: string, post: Membership | Post, inherited?: ReadonlyMap<string, number>): string {
  const listed = (_: string, value: unknown): unknown =>
    value instanceof Map || value instanceof Set ? [...value] : value;
  return JSON.stringify({ format: ROSTER_FORMAT, cluster, ...post, inherited }, listed);
}

/** Every release stores this digest beside a post, so readers can also use it as a checksum. */
export function postDigest(text: string): string {
  return sha256(text, 'hex').slice(0, DIGEST_DIGITS);
}

/** 'newer': a later release wrote it. Null: it is damaged. */
export function parsePost(text: string): { cluster: string; post: Post } | 'newer' | null {
  const said = parseObject(Buffer.from(text));
  if (typeof said?.['format'] === 'number' && said['format'] > ROSTER_FORMAT) return 'newer';
  try {
    const { cluster, id, joined, round, roster, lost = [], call, answer, doubts = [] } = said ?? {};
    const { failure, progress, heads, lacks, runs } = said ?? {};
    const post: Post = {
      id: word(id),
      joined: joined === true,
      round: whole(round),
      roster: rosterOf(roster),
      lost: list(lost).map(word),
      doubts: mapOf(doubts, word),
      call: call === undefined ? undefined : shaped(call, { id: word, round: whole, lanes: words, stores: words }),
      answer: answer === undefined ? undefined : answerOf(answer),
      hasStopped: said?.['hasStopped'] === true || undefined,
      failure: optional(word)(failure),
      progress: optional(word)(progress),
      heads: optional(headsOf)(heads),
      lacks: optional(words)(lacks),
      runs: optional((one) => shaped(one, { url: word, retainBlocks: whole, retainBytes: whole }))(runs),
    };
    return { cluster: word(cluster), post };
  } catch {
    return null;
  }
}

/** A store's own record. Undefined if it has none that this release can read. */
export function parseMembership(text = ''): { cluster: string; post: Post } | undefined {
  const parsed = parsePost(text);
  return parsed === 'newer' ? undefined : (parsed ?? undefined);
}

export function operatorPost(roster: Roster = EMPTY_ROSTER): Membership {
  return { id: OPERATOR, joined: false, round: 0, roster };
}

function rosterOf(value: unknown): Roster {
  return shaped(value, {
    stores: (all) => mapOf(all, (one) => shaped(one, { name: word, host: word, dir: word })),
    gone: (all) => new Set(words(all)),
    givenUp: (all) => mapOf(all, whole),
    least: (all) => mapOf(all, (one) => shaped(one, { generation: whole, height: whole })),
    bounds: (all = []) => mapOf(all, (one) => shaped(one, { gone: whole, switched: whole, height: whole })),
    forks: (all = []) => mapOf(all, forkOf),
    holds: (all) => mapOf(all, (one) => shaped(one, { turn: whole, by: word, reason: word, untilMs: whole })),
    home: (one) => shaped(one, { generation: whole, epoch: whole, turn: whole, config: word }),
    confirmed: (one = EMPTY_ROSTER.confirmed) =>
      shaped(one, { generation: whole, epoch: whole, turn: whole, members: words }),
    switched: whole,
    asked: whole,
    fence: (one = '0') => digits(one),
  });
}

function forkOf(value: unknown): Fork {
  return shaped<Fork>(value, {
    generation: whole,
    timeUs: digits,
    height: whole,
    isExact: (flag) => flag === true,
    store: (one) => shaped(one, { id: word, name: word, host: word, dir: word }),
    head: (one) => shaped(one, { height: whole, hash: word }),
    isResolved: (flag) => flag === true,
  });
}

/** The heads that a store had when it took its identity. They are only in its own record, and never posted. */
export function parseInherited(text: string): Map<string, number> {
  return unlessDamaged(() => mapOf(parseObject(Buffer.from(text))?.['inherited'], whole)) ?? new Map();
}

function answerOf(value: unknown): Answer {
  return shaped(value, {
    call: word,
    joined: (flag) => flag === true,
    heads: headsOf,
    registry: (all) => list(all).map((one) => shaped(one, { name: word, text: word })),
    done: (flag) => flag === true,
  });
}

function headsOf(value: unknown): Map<string, Head> {
  const head = { cluster: word, height: whole, hash: word, config: word, provenance: optional(provenanceOf) };
  return mapOf(value, (one) => shaped<Head>(one, { ...head, isIntact: optional((flag) => flag === true) }));
}

function provenanceOf(value: unknown): Provenance {
  return shaped<Provenance>(value, { generation: whole, timeUs: optional(digits) });
}

/** The rows `stored` of `GET /v1/lanes`. Undefined when they have not this form. */
export function parseStoredHeads(rows: unknown): Map<string, Head> | undefined {
  if (!Array.isArray(rows)) return undefined;
  const head = { lane: word, cluster: word, height: whole, hash: word, provenance: optional(provenanceOf) };
  return unlessDamaged(() => {
    const heads = rows.map((row) => shaped<Omit<Head, 'config' | 'isIntact'> & { lane: string }>(row, head));
    return new Map(heads.map(({ lane, ...one }) => [lane, { ...one, config: '' }]));
  });
}

/** A provenance as a sequencer's status gives it. One that has not this form proves nothing. */
export function parseProvenance(value: unknown): Provenance | undefined {
  return unlessDamaged(() => provenanceOf(value));
}

/** A store's proof of its generation, which is kept as JSON. A damaged one proves nothing. */
export function parseProof(value: unknown): GenerationProof | undefined {
  const opened = (one: unknown): GenerationProof['opened'] => shaped(one, { generation: whole, timeUs: digits });
  return unlessDamaged(() =>
    shaped<GenerationProof>(value, {
      opened,
      recorded: whole,
      height: whole,
      before: provenanceOf,
      from: optional(whole),
    }),
  );
}

function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

function optional<T>(read: (value: unknown) => T): (value: unknown) => T | undefined {
  return (value) => (value === undefined ? undefined : read(value));
}

function digits(value: unknown): string {
  if (/^\d{1,19}$/.test(word(value))) return value as string;
  throw new TypeError('not a fence');
}

function shaped<T extends object>(value: unknown, readers: { [K in keyof T]: (field: unknown) => T[K] }): T {
  const fields = Object.entries<(field: unknown) => unknown>(readers);
  return Object.fromEntries(fields.map(([name, read]) => [name, read((value as Record<string, unknown>)[name])])) as T;
}

function mapOf<V>(value: unknown, read: (one: unknown) => V): Map<string, V> {
  return new Map(list(value).map((pair) => [word(list(pair)[0]), read(list(pair)[1])]));
}

function words(value: unknown): string[] {
  return list(value).map(word);
}

function list(value: unknown): unknown[] {
  if (Array.isArray(value)) return value;
  throw new TypeError('not a list');
}

function word(value: unknown): string {
  if (typeof value === 'string') return value;
  throw new TypeError('not a text');
}

function whole(value: unknown): number {
  if (Number.isSafeInteger(value) && (value as number) >= 0) return value as number;
  throw new TypeError('not a whole number');
}
