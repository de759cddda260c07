// The typed table of lua/. It has for every script its keys, its arguments by name, and the reader of its answer. A
// test compares the header of each Lua file with this table. Numbers are sent unchecked: the script refuses a number
// that is not whole, or not below 2^53.
import { genesisHash } from '../../core/format/chain/block.js';
import { familyOf } from '../../core/format/chain/generation.js';
import type { ClusterIdentity } from '../../core/ports/ports.js';
import { hintLaneOf } from '../../core/format/node-records/lock-names.js';
import type { Block, CallResult, Expectation, NodeCall, ScriptName } from '../../core/protocol/types.js';
import type { KeyName, NodeKeys } from './keys.js';
import { hintChannelOf } from './keys.js';
import { parseLockFacts, parseLocks } from './lock-replies.js';
import { presencePairs } from './wire/presence-record.js';
import { pttl, record, text, whole } from './replies.js';
import { challenged, parseHead, parseView, waitingRequest } from './view-replies.js';

type Argument = string | Buffer;
type Call<S extends ScriptName> = Extract<NodeCall, { script: S }>;

export interface ScriptContext {
  identity: ClusterIdentity;
  nodeId: string;
  keys: NodeKeys;
}

interface ScriptSpec<S extends ScriptName> {
  keys: readonly KeyName[];
  /** Names of ARGV after cluster and node, in order; `…pairs` is any number of names and values. */
  args: readonly string[];
  build(call: Call<S>, context: ScriptContext): Argument[];
  parse(values: unknown[]): CallResult[S];
}

const BASE = ['lock', 'epoch', 'admission', 'stream'] as const satisfies readonly KeyName[];
const OWNED = ['owner', 'writer_epoch_text'] as const;

function nothing(): Record<string, never> {
  return {};
}

function bytes(data: Uint8Array): Buffer {
  return Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}

function optional(value: number | string | undefined): string {
  return value === undefined ? '' : String(value);
}

function expectation(expect: Expectation | undefined): [string, string] {
  return [expect?.leader === undefined ? '' : `=${expect.leader}`, optional(expect?.epoch)];
}

function blockFields(block: Block, entryEpoch: number): Argument[] {
  return [String(block.height), block.hash, block.parent, String(block.timestamp), String(entryEpoch)];
}

/** One block of the script `backfill`. */
export function blockArguments(block: Block, entryEpoch: number): Argument[] {
  return [...blockFields(block, entryEpoch), bytes(block.data)];
}

function writeExtras(pairs: unknown[]): Omit<CallResult['write_block'], 'head'> {
  if (text(pairs[0]) !== 'orphan') return waitingRequest(pairs);
  return { orphan: text(pairs[1]), ...(pairs.length > 2 && waitingRequest(pairs.slice(2))) };
}

/** The parent of block 1 depends on the cluster, not on its generation: a recovered cluster continues the chain. */
function genesisOf(identity: ClusterIdentity): string {
  return genesisHash(familyOf(identity.cluster), identity.lane);
}

export const SCRIPTS: { readonly [S in ScriptName]: ScriptSpec<S> } = {
  promote_leader: {
    keys: [...BASE, 'hold', 'handover'],
    args: ['owner', 'expected_epoch', 'ttl_ms', 'previous_owner'],
    build: (call) => [call.owner, String(call.expectedEpoch), String(call.ttlMs), optional(call.previousOwner)],
    parse: ([epoch]) => ({ epoch: whole(epoch) }),
  },
  claim: {
    keys: BASE,
    args: [...OWNED, 'acquire_ttl_ms', 'config'],
    build: (call) => [call.owner, String(call.epoch), optional(call.acquireTtlMs), call.config ?? ''],
    parse: parseHead,
  },
  write_block: {
    keys: [...BASE, 'orphans', 'request'],
    args: [
      ...OWNED,
      'ttl_ms',
      'mode',
      'height_text',
      'hash',
      'parent',
      'timestamp_text',
      'entry_epoch_text',
      'trim_to_text',
      'trim_hash',
      'data',
    ],
    build: (call) => [
      call.owner,
      String(call.epoch),
      String(call.ttlMs),
      call.mode,
      ...blockFields(call.block, call.entryEpoch),
      optional(call.trim?.to),
      optional(call.trim?.hash),
      bytes(call.block.data),
    ],
    parse: ([head, ...pairs]) =>
      pairs.length === 0 ? { head: whole(head) } : { head: whole(head), ...writeExtras(pairs) },
  },
  rebase: {
    keys: [...BASE, 'orphans'],
    args: [...OWNED, 'floor_text', 'new_floor_hash', 'nonce', 'keep_ms'],
    build: (call) => [
      call.owner,
      String(call.epoch),
      String(call.floor),
      call.floorHash,
      call.nonce,
      String(call.keepMs),
    ],
    parse: parseHead,
  },
  extend_lock: {
    keys: [...BASE, 'request'],
    args: [...OWNED, 'ttl_ms'],
    build: (call) => [call.owner, String(call.epoch), String(call.ttlMs)],
    parse: ([head, ...pairs]) => ({ head: whole(head), ...(pairs.length === 0 ? {} : waitingRequest(pairs)) }),
  },
  release_lock: {
    keys: ['lock', 'admission', 'handover'],
    args: ['owner', 'handover_to', 'handover_ttl_ms', 'channel'],
    build: (call, { identity }) => [
      call.owner,
      optional(call.handover?.to),
      optional(call.handover?.ttlMs),
      hintChannelOf(identity.lane),
    ],
    parse: nothing,
  },
  inspect: {
    keys: [
      ...BASE,
      'hold',
      'handover',
      'request',
      'sequencers',
      'sequencer',
      'orphans',
      'history',
      'start_reports',
      'cordons',
    ],
    args: ['brief'],
    build: (call) => [call.brief === true ? '1' : ''],
    parse: parseView,
  },
  read_lease: {
    keys: ['lock', 'epoch', 'admission', 'hold'],
    args: [],
    build: () => [],
    parse: ([owner, left, head, state]) => ({
      lock: text(owner) === '' ? null : { owner: text(owner), pttlMs: pttl(left) },
      head: whole(head),
      state: text(state),
    }),
  },
  raise_epoch: {
    keys: BASE,
    args: ['value_text', 'of_owner', 'highest_seen_text', 'may_depose'],
    build: (call) => [String(call.value), optional(call.ofOwner), String(call.highestSeen), call.mayDepose ? '1' : '0'],
    parse: ([epoch]) => ({ epoch: whole(epoch) }),
  },
  bootstrap_prepare: {
    keys: [...BASE, 'orphans'],
    args: ['nonce'],
    build: (call) => [call.nonce],
    parse: nothing,
  },
  bootstrap_commit: {
    keys: [...BASE, 'orphans'],
    args: ['nonce', 'genesis', 'config', 'challenge'],
    build: (call, { identity }) => [call.nonce, genesisOf(identity), call.config ?? '', call.challenge ?? ''],
    parse: nothing,
  },
  begin_admission: {
    keys: [...BASE, 'orphans'],
    args: [
      ...OWNED,
      'nonce',
      'floor_text',
      'new_floor_hash',
      'keep_ms',
      'replaces',
      'resume_head_text',
      'resume_hash',
      'config',
    ],
    build: (call) => [
      call.owner,
      String(call.epoch),
      call.nonce,
      String(call.floor),
      call.floorHash,
      String(call.keepMs),
      call.replaces ?? '',
      optional(call.resume?.head),
      call.resume?.hash ?? '',
      call.config ?? '',
    ],
    parse: ([head, challenge]) => ({ head: whole(head), ...challenged(challenge) }),
  },
  backfill: {
    keys: ['admission', 'stream'],
    args: [
      ...OWNED,
      'nonce',
      'height_text',
      'hash',
      'parent',
      'timestamp_text',
      'entry_epoch_text',
      'data',
      'challenge',
      '…blocks',
    ],
    build: (call) => [
      call.owner,
      String(call.epoch),
      call.nonce,
      ...blockArguments(call.block, call.entryEpoch),
      call.challenge ?? '',
    ],
    parse: ([head]) => ({ head: whole(head) }),
  },
  admit: {
    keys: BASE,
    args: [...OWNED, 'nonce', 'ttl_ms', 'want_head_text', 'want_head_hash', 'challenge'],
    build: ({ owner, epoch, nonce, ttlMs, head, headHash, challenge }) => [
      owner,
      String(epoch),
      nonce,
      String(ttlMs),
      String(head),
      headHash,
      challenge ?? '',
    ],
    parse: parseHead,
  },
  recover_node: {
    keys: [...BASE, 'orphans', 'handover'],
    args: [
      ...OWNED,
      'nonce',
      'expect',
      'keep',
      'head_text',
      'head_epoch_text',
      'head_hash',
      'floor_text',
      'floor_hash',
      'keep_ms',
      'config',
    ],
    build: ({ owner, epoch, nonce, expect, keep, facts, keepMs, config }) => [
      owner,
      String(epoch),
      nonce,
      expect,
      keep ? '1' : '0',
      String(facts.head),
      String(facts.headEpoch),
      facts.headHash,
      String(facts.floor),
      facts.floorHash,
      String(keepMs),
      config ?? '',
    ],
    parse: ([challenge]) => challenged(challenge),
  },
  retire_node: {
    keys: ['admission'],
    args: ['expect', 'moved_to'],
    build: (call) => [call.expect, call.movedTo],
    parse: nothing,
  },
  raise_format: { keys: ['admission'], args: ['level'], build: (call) => [String(call.level)], parse: nothing },
  set_hold: {
    keys: [...BASE, 'hold'],
    args: ['by', 'reason', 'ttl_ms', 'expect_leader', 'expect_epoch'],
    build: (call) => [call.by, call.reason, String(call.ttlMs), ...expectation(call.expect)],
    parse: nothing,
  },
  clear_hold: {
    keys: [...BASE, 'hold'],
    args: ['expect_leader', 'expect_epoch'],
    build: (call) => expectation(call.expect),
    parse: nothing,
  },
  request_leader: {
    keys: [...BASE, 'request'],
    args: [
      'ttl_ms',
      'expect_leader',
      'expect_epoch',
      'id',
      'kind',
      'to',
      'plan',
      'by',
      'reason',
      'for_epoch',
      'channel',
    ],
    build: ({ request, ttlMs, expect }, { identity }) => [
      String(ttlMs),
      ...expectation(expect),
      request.id,
      request.kind,
      request.to,
      request.plan,
      request.by,
      request.reason,
      String(request.epoch),
      hintChannelOf(identity.lane),
    ],
    parse: nothing,
  },
  clear_request: {
    keys: [...BASE, 'request'],
    args: ['id'],
    build: (call) => [call.id],
    parse: nothing,
  },
  announce: {
    keys: ['admission', 'sequencers', 'sequencer', 'history'],
    args: ['ttl_ms', 'id', 'history', 'needs_room', '…pairs'],
    build: (call) => [
      String(call.ttlMs),
      call.presence.id,
      call.history ?? '',
      call.needsRoom ? '1' : '0',
      ...presencePairs(call.presence),
    ],
    parse: ([used, most, time, expendable]) => ({
      usedMemory: whole(used),
      maxMemory: whole(most),
      timeMs: whole(time),
      ...(whole(expendable) > 0 && { expendableMemory: whole(expendable) }),
    }),
  },
  term_log: {
    keys: ['admission', 'terms'],
    args: ['max_records', 'read_count', '…records'],
    build: (call) => [String(call.maxRecords), String(call.read), ...call.add],
    parse: ([digest, ...records]) => ({ digest: text(digest), records: records.map((one) => text(one)) }),
  },
  audit: {
    keys: ['admission', 'audit'],
    args: ['max_records', '…pairs'],
    build: (call) => [String(call.maxRecords), ...Object.entries(call.record).flat()],
    parse: nothing,
  },
  note_lanes: {
    keys: [...BASE, 'lanes', 'lane_index'],
    args: ['version', 'fills', 'marks', '…pairs'],
    build: ({ version, fills, entries }) => [
      version,
      fills?.incarnation ?? '',
      fills?.marks === true ? '1' : '0',
      ...entries.flatMap(({ name, text: entry }) => [name, entry]),
    ],
    parse: ([changed]) => ({ changed: whole(changed) }),
  },
  note_cordon: {
    keys: ['admission', 'cordons'],
    args: ['id', 'mark'],
    build: (call) => [call.id, call.mark],
    parse: ([mark]) => ({ mark: text(mark) }),
  },
  note_summary: {
    keys: ['admission', 'summaries'],
    args: ['name', 'text'],
    build: (call) => [call.name, call.text],
    parse: ([time]) => ({ timeMs: whole(time) }),
  },
  report_purges: {
    keys: ['admission', 'purges'],
    args: ['id', 'text'],
    build: (call) => [call.id, call.text],
    parse: (reports) => ({ reports: [...record(reports)].map(([id, report]) => ({ id, text: text(report) })) }),
  },
  report_start: {
    keys: ['start_reports'],
    args: ['name', 'text', 'ttl_ms', 'drop'],
    build: (call) => [call.name, call.text, String(call.ttlMs), call.drop.join(' ')],
    parse: nothing,
  },
  discard_unused: {
    keys: [...BASE, 'hold', 'handover', 'request', 'sequencers', 'terms', 'events'],
    args: ['unused'],
    build: (call) => [call.unused],
    parse: nothing,
  },
  read_lanes: {
    keys: [...BASE, 'lanes', 'lane_index'],
    args: ['part', 'selector'],
    build: ({ part, selector }) => [optional(part), optional(selector)],
    parse: ([epoch, config, mark, size, last, next, ...entries]) => ({
      size: whole(size),
      last: text(last),
      next: text(next),
      epoch: whole(epoch),
      config: text(config),
      mark: text(mark),
      entries: [...record(entries)].map(([name, entry]) => ({ name, text: text(entry) })),
    }),
  },
  post_roster: {
    keys: ['roster'],
    args: ['id', 'digest', 'text', 'known', 'drop', 'founds'],
    build: (call) => [call.id, call.digest, call.text, call.known.join(' '), call.drop.join(' '), call.founds],
    parse: ([founding, ...posts]) => ({
      founding: text(founding),
      posts: Array.from({ length: Math.ceil(posts.length / 4) }, (_, at) => {
        const [id, digest, ageMs, post] = posts.slice(4 * at);
        return { id: text(id), digest: text(digest), ageMs: whole(ageMs), text: text(post) };
      }).sort((a, b) => (a.id < b.id ? -1 : 1)),
    }),
  },
  read_locks: { keys: [...BASE, 'locks'], args: ['name'], build: (call) => [call.name], parse: parseLocks },
  hold_lock: {
    keys: [...BASE, 'locks'],
    args: ['step', 'name', 'owner', 'fence', 'ttl_ms', 'channel'],
    build: ({ step, name, owner, fence, ttlMs }) => [
      step,
      name,
      owner,
      fence,
      String(ttlMs),
      hintChannelOf(hintLaneOf(name)),
    ],
    parse: parseLockFacts,
  },
  vouch_locks: {
    keys: [...BASE, 'locks'],
    args: ['meant', 'version', 'fence', 'busy_ms'],
    build: (call) => [call.incarnation, call.version, call.fence, optional(call.busyMs)],
    parse: nothing,
  },
  forget_lane: {
    keys: [
      ...BASE,
      'hold',
      'handover',
      'request',
      'sequencers',
      'sequencer',
      'orphans',
      'audit',
      'history',
      'terms',
      'events',
      'cordons',
      'summaries',
      'witness',
      'checks',
    ],
    args: [],
    build: () => [],
    parse: nothing,
  },
};

/** KEYS and ARGV of one call. */
export interface ScriptParts {
  keys: string[];
  args: Argument[];
}

export function keysAndArguments(call: NodeCall, context: ScriptContext): ScriptParts {
  const spec = SCRIPTS[call.script] as ScriptSpec<ScriptName>;
  const keys = spec.keys.map((name) => context.keys[name]);
  // Each sequencer has its own presence key. `inspect` gets the prefix, because it reads the keys through the index.
  if (call.script === 'announce') keys[2] = context.keys.sequencer + call.presence.id;
  if (call.script === 'term_log') keys[1] = context.keys[call.log ?? 'terms'];
  const checksOf = call.script === 'note_cordon' ? call.checksOf : undefined;
  if (checksOf !== undefined) keys[1] = context.keys.checks;
  return { keys, args: [checksOf ?? context.identity.cluster, context.nodeId, ...spec.build(call, context)] };
}
