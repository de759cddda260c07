// A node as a bundle recorded it, behind the same port as a live node. Readers notice no difference: they get the
// answers that the node gave then. Whatever was not read when the bundle was made is unknown, never "empty". Nothing
// can be written.
import { createHash } from 'node:crypto';
import { blockHash, blockHashOf } from '../../core/format/chain/block.js';
import type { CopyPlace, KeptCopy, NodeCheckup, NodePort, OrphansRead } from '../../core/ports/ports.js';
import type {
  DamagedEntry,
  EntriesRead,
  Entry,
  Height,
  NodeCall,
  NodeReply,
  NodeView,
  ReplyTo,
  Unknown,
} from '../../core/protocol/types.js';
import type { BundleFile } from './file.js';
import type { BundleLine } from './format.js';

const PIECE = 1024;

function unknown(cause: string): Unknown {
  return { outcome: 'unknown', step: 'call', cause };
}

export class BundleNode implements NodePort {
  readonly id: string;
  readonly url: string;
  readonly lane: string;
  readonly connectionGeneration = 0;
  recordedRttMs: number | null = null;
  private probes = 0;

  constructor(
    private readonly file: BundleFile,
    private readonly at: number,
  ) {
    const { id, url } = file.head.nodes[at] as { id: string; url: string };
    this.id = id;
    this.url = url;
    this.lane = file.head.lane;
  }

  call<C extends NodeCall>(call: C): Promise<ReplyTo<C>> {
    if (call.script === 'term_log' && call.add.length === 0) {
      const log = call.log === 'events' ? this.own.eventLog : this.own.termLog;
      return Promise.resolve((log ?? unknown('not included in the bundle')) as ReplyTo<C>);
    }
    if (call.script !== 'inspect')
      return Promise.resolve({
        outcome: 'refused',
        reason: 'READONLY',
        detail: { message: 'READONLY it is a bundle' },
      });
    // Commands probe a second time when one probe does not settle the question. Later probes return the second answer
    // again.
    const { reply, rttMs } = this.own.probes[Math.min(this.probes, 1)] as {
      reply: NodeReply<NodeView>;
      rttMs: number | null;
    };
    this.probes += 1;
    this.recordedRttMs = rttMs;
    return Promise.resolve(reply as ReplyTo<C>);
  }

  backfill(): Promise<[]> {
    return Promise.resolve([]);
  }

  async read(range: {
    from: Height;
    to: Height;
    limit: number;
    data: boolean;
    newestFirst?: boolean;
  }): Promise<NodeReply<EntriesRead>> {
    const view = this.view();
    if (view === null) return unknown('the node did not respond when the bundle was exported');
    const { cluster } = this.file.head;
    if (view.cluster !== '' && cluster !== '' && view.cluster !== cluster)
      return { outcome: 'refused', reason: 'WRONG_CLUSTER', detail: { why: 'cluster', actual: view.cluster } };
    const { ranges } = this.file.facts;
    if (!ranges.some(({ from, to }) => from <= range.from && range.to <= to)) {
      const held = ranges.map(({ from, to }) => `${from} to ${to === Number.MAX_SAFE_INTEGER ? 'the head' : to}`);
      return unknown(`the bundle holds heights ${held.join(' and ')}, not ${range.from} to ${range.to}`);
    }
    const found: EntriesRead = { entries: [], damaged: [], lastId: '' };
    // Trimmed since it was read: the node no longer held it when the bundle was finished.
    const low = Math.max(range.from, view.floor + 1);
    const high = Math.min(range.to, this.highest(view));
    const steps = Math.max(0, Math.ceil((high - low + 1) / PIECE));
    for (let step = 0; step < steps && found.entries.length + found.damaged.length < range.limit; step += 1) {
      const from = range.newestFirst === true ? Math.max(low, high - (step + 1) * PIECE + 1) : low + step * PIECE;
      const to = range.newestFirst === true ? high - step * PIECE : Math.min(high, from + PIECE - 1);
      const lines = await this.file.lines(from, to);
      // A bundle leaves out the heights between a lagging node's head and the floor of the others.
      if (lines.size === 0 && from > view.head) continue;
      for (let i = 0; i <= to - from; i += 1) {
        const height = range.newestFirst === true ? to - i : from + i;
        if (!lines.has(height) && height > view.head) continue;
        const line = lines.get(height)?.find((one) => one.read.includes(this.at));
        if (line === undefined) return unknown('the node stopped responding while the bundle was exported');
        this.take(line, range, found);
      }
    }
    return { outcome: 'accepted', incarnation: view.admission === 'admitted' ? view.incarnation : '', value: found };
  }

  tail(): Promise<NodeReply<EntriesRead>> {
    return Promise.resolve(unknown('a bundle is a static copy and has no new blocks'));
  }

  readAudit(limit: number): Promise<NodeReply<Record<string, string>[]>> {
    const { audit } = this.own;
    return Promise.resolve(
      audit === null
        ? unknown('not included in the bundle')
        : audit.outcome === 'accepted'
          ? { ...audit, value: audit.value.slice(0, limit) }
          : audit,
    );
  }

  readOrphans(limit: number): Promise<NodeReply<OrphansRead>> {
    const { orphans } = this.own;
    return Promise.resolve(
      orphans === null
        ? unknown('not included in the bundle')
        : orphans.outcome === 'accepted'
          ? { ...orphans, value: { ...orphans.value, superseded: orphans.value.superseded.slice(0, limit) } }
          : orphans,
    );
  }

  async readCopies(place: CopyPlace, { from, to }: { from: Height; to: Height }): Promise<NodeReply<KeptCopy[]>> {
    const listing = await this.readOrphans(Infinity);
    const lines = [...(await this.file.lines(from, to)).values()].flat();
    const value = lines.flatMap((line) =>
      (line.kept ?? []).filter((one) => one.node === this.at && one.place === place).map((one) => copyOf(line, one)),
    );
    if (place === 'stream')
      return value.length > 0 ? { outcome: 'accepted', incarnation: '', value } : unknown('not included in the bundle');
    if (listing.outcome !== 'accepted') return listing;
    const { superseded, setAside } = listing.value;
    if (place === 'set-aside') {
      const isCovered = setAside !== null && (setAside.from ?? Infinity) <= to && from <= (setAside.to ?? 0);
      return isCovered && value.length === 0 ? unknown('not included in the bundle') : { ...listing, value };
    }
    // The facts list every orphan, also at heights that were not exported.
    const others = superseded.filter(
      ({ id, height }) => height !== null && from <= height && height <= to && !value.some((one) => one.id === id),
    );
    return { ...listing, value: [...value, ...others] };
  }

  checkup(): Promise<NodeReply<NodeCheckup>> {
    return Promise.resolve(this.own.checkup ?? unknown('the bundle does not include this data'));
  }

  onHint(): () => void {
    return () => undefined;
  }

  async close(): Promise<void> {
    /* the code that opened the file closes it */
  }

  private get own() {
    return this.file.facts.nodes[this.at] as BundleFile['facts']['nodes'][number];
  }

  private view(): NodeView | null {
    const [first, second] = this.own.probes;
    return second?.reply.outcome === 'accepted'
      ? second.reply.value
      : first?.reply.outcome === 'accepted'
        ? first.reply.value
        : null;
  }

  /** Above every head the file has no line, and the nodes held nothing. */
  private highest(view: NodeView): Height {
    return Math.max(view.head, this.file.highest);
  }

  private take(line: BundleLine, range: { limit: number; data: boolean }, found: EntriesRead): void {
    const entries: (Entry | DamagedEntry)[] = [];
    for (const [node, block, epoch, owner] of line.copies)
      if (node === this.at) entries.push(entryOf(line, block, epoch, owner, range.data));
    for (const [node, id, why] of line.damaged) if (node === this.at) entries.push({ id, height: line.height, why });
    for (const one of entries) {
      if (found.entries.length + found.damaged.length >= range.limit) return;
      if ('why' in one) found.damaged.push(one);
      else found.entries.push(one);
      found.lastId = 'why' in one ? one.id : `${one.height}-${one.epoch}`;
    }
  }
}

/** The hash is checked again, as in `entryOf`. */
function copyOf({ blocks }: BundleLine, kept: NonNullable<BundleLine['kept']>[number]): KeptCopy {
  const { height, hash, parent, timestamp, damage } = kept;
  const base64 = kept.data ?? (damage === '' ? blocks.find((block) => block.hash === hash)?.data : undefined);
  if (base64 === undefined) return { ...kept, data: undefined };
  const data = Buffer.from(base64, 'base64');
  const isIntact = height !== null && timestamp !== null && blockHash({ height, parent, timestamp, data }) === hash;
  return { ...kept, data, damage: damage || (isIntact ? '' : 'its hash does not match its content') };
}

/**
 * The hash is checked here like the hash of a server's answer. The file's digest shows that the file is complete, not
 * that it is true.
 */
function entryOf(
  line: BundleLine,
  block: number,
  epoch: number,
  owner: string,
  withData: boolean,
): Entry | DamagedEntry {
  const { height } = line;
  const {
    hash,
    parent,
    timestamp,
    size,
    data: base64,
    dataSha256,
  } = line.blocks[block] as BundleLine['blocks'][number];
  const entry: Entry = { height, hash, parent, timestamp, epoch, owner, size };
  if (!withData) return entry;
  const data = base64 === undefined ? undefined : Buffer.from(base64, 'base64');
  const digest = data === undefined ? Buffer.from(dataSha256 ?? '', 'hex') : createHash('sha256').update(data).digest();
  if (blockHashOf({ height, parent, timestamp }, digest) !== hash)
    return { id: `${height}-${epoch}`, height, why: 'its hash does not match its content' };
  return data === undefined ? entry : { ...entry, data };
}
