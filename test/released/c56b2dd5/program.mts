// A program that was written against release 1.0.0. It calls every method, reads every field at its type, and makes a
// value of every type, as the test doubles of its users do. So a field that is gone, wider or newly required fails it.
//   node program.mjs URL LANE KEY     submits three items to a sequencer that runs tally.mjs, and prints what it saw
import { childDataOf, isErrorCode, itemsOf, SeqError, SequencerClient } from 'seqctl';
import type { CallOptions, ChainItem, ClientOptions, CommittedBlock, ConfirmedHead, Epoch, ErrorCode } from 'seqctl';
import type { FollowItemsOptions, FollowOptions, Hash, Height, ItemReceipt, NewItem, QueryAnswer } from 'seqctl';
import type { QueryOptions, SequencerAnswer, SequencerLimits, SequencerStatus, SubmitEachOptions } from 'seqctl';
import type { AddedLane, RemovedLane, RemoveLaneOptions, SubmitOptions, SubmitResult } from 'seqctl';
import type { FollowLanesOptions, LaneCheckpoint, LaneComplete, LaneEvent, LaneHandle, LaneItem, LaneNotice, LaneProblem, ListedLane, ListLanesOptions } from 'seqctl';
import { serve, setAvailable, setUnavailable } from 'seqctl/app';
import type { Application, Block as KitBlock, Item as KitItem } from 'seqctl/app';

declare const process: { argv: string[] };

/** Compiles when each of the two types can stand for the other. */
function same<Released>() {
  return <Today extends Released>(..._: [Released] extends [Today] ? [] : ['a released value is refused']) => {};
}
/** Compiles when what a program gave is still taken. */
function taken<Today>() {
  return <_Released extends Today>() => {};
}

interface Block { height: number; hash: string; parent: string; timestamp: number; epoch: number; data: Uint8Array }
interface Receipt { key: string; height: number; index: number; epoch: number; fence?: string; result?: unknown; resultUnknown?: string; resultCode?: string; askAgain?: true }
interface Limits { maxBlockBytes: number; maxItemBytes: number; maxKeyBytes: number; maxBatchItems: number; maxBodyBytes: number }
interface Status {
  id: string; role: 'follower' | 'promoting' | 'leader' | 'stopping'; cluster: string; lane: string;
  height: number; hash: string; firstHeight?: number; keysFrom?: number; keysWholeAt?: number; backfillTo?: number; backfillSuspended?: boolean; canTakeOver?: boolean; epoch: number; fence?: string;
  leaseMs: number; leader: { id: string; epoch: number; url: string } | null; seenHeight: number;
  ready: boolean; why: string; blocked: string; config?: string; lossless?: string; provenance?: { generation: number; timeUs?: string | undefined };
  nodes: { id: string; state: SequencerStatus['nodes'][number]['state']; why: string }[];
  inbox: { items: number; bytes: number; limitBytes: number }; startedAtMs: number; loopAgeMs: number;
}
interface Call { signal?: AbortSignal }
interface Submit extends Call { wait?: 'result'; onRefused?(refusal: { key: string; reason: string }): void; firstSentAt?: Date | number }

same<number>()<Height>();
same<number>()<Epoch>();
same<string>()<Hash>();
same<Block>()<CommittedBlock>();
same<Receipt>()<ItemReceipt>();
same<Limits>()<SequencerLimits>();
same<Status>()<SequencerStatus>();
same<{ key: string; data: string | Uint8Array }>()<NewItem>();
same<{ height: number; answer: unknown }>()<QueryAnswer>();
same<{ items: number; retries: number }>()<SubmitResult>();
same<{ height: number; hash: string; epoch: number }>()<ConfirmedHead>();
same<{ lane?: string; height: number; index: number; key: string | undefined; data: Uint8Array | null; digest: string; timestamp: number; cursor: string }>()<ChainItem>();
same<
  | { url: string; answered: true; status: Status & { limits: Limits } }
  | { url: string; answered: false; why: string; code?: ErrorCode }
>()<SequencerAnswer>();
same<Call>()<CallOptions>();
same<Submit>()<SubmitOptions>();
same<Call & { after?: { height: number } | number | string }>()<QueryOptions>();
same<Call & { from?: number; after?: { height: number; hash: string }; since?: Date | number | string; removed?: boolean; to?: number; idleMs?: number }>()<FollowOptions>();
same<Call & { from?: number; after?: string | { height: number; index: number }; since?: Date | number | string; removed?: boolean; to?: number; idleMs?: number }>()<FollowItemsOptions>();
taken<SubmitEachOptions>()<Submit & { onReceipt?(receipt: Receipt): void }>();
taken<SubmitEachOptions>()<{ onReceipt(receipt: Receipt): Promise<number> }>();
taken<ClientOptions>()<{
  urls: readonly string[]; token?: string; ca?: string | Uint8Array; cluster?: string; lane?: string; giveUpMs?: number;
  certificate?: { cert: string | Uint8Array; key: string | Uint8Array };
  credentials?: () => { token?: string; ca?: string | Uint8Array; certificate?: { cert: string; key: string } };
}>();
taken<ErrorCode>()<'USAGE' | 'KEY_CONFLICT' | 'OUTCOME_UNKNOWN' | 'CURSOR_LOST' | 'WRONG_CLUSTER' | 'INTERRUPTED'>();

// The kit. It is only compiled here: ../kit.test.ts runs it.
interface Item { key: string | undefined; bytes: Uint8Array; text: string }
interface At { height: number; timestamp: number }
interface Sum { total: bigint }
interface App<State, Saved> {
  version?: string;
  initial(lane: string): State;
  apply(state: State, item: Item, block: At): unknown;
  query?(state: State, question: any): unknown;
  save?(state: State): Saved | Promise<Saved>;
  load?(saved: Saved, version: string | undefined): State | undefined | Promise<State | undefined>;
  digest?(state: State): string | undefined;
  tick?(state: State, block: At): unknown;
  wakeAt?(state: State): number | undefined;
}
same<Item>()<KitItem>();
same<At>()<KitBlock>();
same<App<Sum, string>>()<Application<Sum, string>>();
same<App<Sum, Sum>>()<Application<Sum>>();
export function serveSums(): void {
  serve({ initial: () => ({ total: 0 }), apply: (state, { text }) => (state.total += text.length) });
  serve<Sum, string>({
    version: '1',
    initial: (lane) => ({ total: BigInt(lane.length) }),
    apply: async (state, { key, bytes }, { height }) => String((state.total += BigInt(bytes.length + height))) + (key ?? ''),
    query: ({ total }, question: { minus: string }) => String(total - BigInt(question.minus)),
    save: async ({ total }) => String(total),
    load: (saved, version) => (version === '0' ? undefined : { total: BigInt(saved) }),
    digest: ({ total }) => (total > 0n ? String(total) : undefined),
    tick: (state, { timestamp }) => void (state.total += BigInt(timestamp % 2)),
    wakeAt: () => undefined,
  }) satisfies void;
}

taken<ErrorCode>()<'LOCK_NESTED' | 'PRODUCER_BEHIND'>();

// What 0.5.0 added. It is only compiled here, because the sequencer has one lane.
interface Added { lane: string; created: boolean; warnings: string[] }
interface Removed { lane: string; changed: boolean; pendingStores?: string[]; warnings: string[] }
same<Added>()<AddedLane>();
same<Removed>()<RemovedLane>();
same<Call & { purge?: boolean }>()<RemoveLaneOptions>();
taken<ErrorCode>()<'LANE_LIMIT' | 'LANE_NOT_SERVED' | 'PRODUCER_UNAVAILABLE'>();
export async function changeLanes(fleet: SequencerClient, signal: AbortSignal): Promise<[Added[], Removed[]]> {
  return [
    [await fleet.addLane('a'), await fleet.addLane('b', { signal })],
    [await fleet.removeLane('a'), await fleet.removeLane('b', { purge: true, signal })],
  ];
}
export function reportOutage(): void[] {
  return [setUnavailable('no database'), setUnavailable('no table', 'a'), setAvailable('a'), setAvailable()];
}

// What 0.6.0 added.
taken<ErrorCode>()<'LANE_FROZEN'>();
taken<ClientOptions>()<{ urls: string[]; headers: Record<string, string | undefined> }>();
taken<ClientOptions>()<{ urls: string[]; headers: () => Record<string, string | undefined> | undefined }>();

// What 0.7.0 added. It is only compiled here, because the sequencer has one lane.
interface OfLane<Type> { type: Type; lane: string; more: boolean }
same<{ lane: string; group: string | null; removed: boolean; purged: boolean; finalHeight?: number }>()<ListedLane>();
same<Call & { removed?: boolean }>()<ListLanesOptions>();
same<Call & { cursors?: Readonly<Record<string, string>> | Iterable<readonly [string, string]>; since?: Date | number | string; follow?: boolean; idleMs?: number; onNotice?: (notice: Notice) => void }>()<FollowLanesOptions>();
same<OfLane<'item'> & ChainItem>()<LaneItem>();
same<OfLane<'complete'> & { cursor: string }>()<LaneComplete>();
same<OfLane<'checkpoint'> & { cursor: string; forget: string[] }>()<LaneCheckpoint>();
same<OfLane<'problem'> & { code: ErrorCode; message: string; why: string; retryable: boolean; acknowledge(): string; resume?: { height: number; accept(): string }; skips?: string[]; restarts?: string[] }>()<LaneProblem>();
same<LaneItem | LaneComplete | LaneCheckpoint | LaneProblem>()<LaneEvent>();
same<{ readonly name: string } & Pick<SequencerClient, 'submit' | 'submitEach' | 'query' | 'follow' | 'followItems' | 'head' | 'status'>>()<LaneHandle>();
export async function followFleet(fleet: SequencerClient, cursors: Map<string, string>): Promise<void> {
  for await (const { lane } of fleet.lanes('t-*', { removed: false })) await fleet.lane(lane).submit({ key: 'k', data: 'x' });
  for await (const event of fleet.followLanes('t-*', { cursors, follow: false }))
    cursors.set(event.lane, event.type === 'problem' ? event.acknowledge() : event.cursor);
}

// What 0.8.0 added. Its new fields are in the types above.
interface Notice { reason: string; message: string; lanes: string[] }
same<Notice>()<LaneNotice>();
taken<ErrorCode>()<'BLOCK_PENDING'>();

const made = new SeqError({ code: 'BUSY', exit: 75, message: 'busy', why: 'a test', changed: 'nothing', next: ['wait'] });
made satisfies Error & { code: string; exit: number; why: string; changed: 'nothing' | 'some' | 'unknown'; changedNodes: string[]; next: string[]; retryable: boolean };

const [url, lane, key] = process.argv.slice(2) as [string, string, string];
const client = new SequencerClient({ urls: [url], lane, headers: () => ({ 'x-request-id': key }) });
const textOf = ({ data }: ChainItem): string => new TextDecoder().decode(data ?? undefined);

const [first] = (await client.submit({ key: `${key}-1`, data: 'one' }, { wait: 'result', firstSentAt: new Date() })) as [Receipt];
const receipts: Receipt[] = [];
const more = [{ key: `${key}-2`, data: new TextEncoder().encode('two') }, { key: `${key}-3`, data: 'three' }];
const { items } = await client.submitEach(more, { onReceipt: (receipt) => receipts.push(receipt) });
const last = receipts.at(-1)!;
const { answer } = await client.query(null, { after: last });

const read: ChainItem[] = [];
for await (const item of client.followItems({ from: first.height, to: last.height })) read.push(item);
const afterCursor: string[] = [];
for await (const item of client.followItems({ after: read[0]!.cursor, to: last.height })) afterCursor.push(textOf(item));
const blocks: Block[] = [];
for await (const block of client.follow({ from: first.height, to: first.height, removed: true })) blocks.push(block);

for (const since of [blocks[0]!.timestamp, new Date(blocks[0]!.timestamp), new Date(blocks[0]!.timestamp).toISOString()]) {
  const keys: (string | undefined)[] = [];
  for await (const item of client.followItems({ since, to: first.height })) keys.push(item.key);
  if (keys.at(-1) !== first.key) throw new Error(`since ${String(since)}: ${keys.join()}`);
}

const refusal = await client.submit([{ key: `${key}-1`, data: 'other bytes' }]).catch((error: unknown) => error);
const head = await client.head({ signal: AbortSignal.timeout(60_000) });
const answers = await client.status();
client.close();

console.log(JSON.stringify({
  items,
  counted: (answer as { count: number }).count - (first.result as { count: number }).count,
  read: read.map(textOf),
  afterCursor,
  block: [itemsOf(blocks[0]!).map(textOf), childDataOf(blocks[0]!)],
  refusal: refusal instanceof SeqError && isErrorCode(refusal.code) ? refusal.code : refusal,
  confirmed: head.height >= last.height,
  answered: answers.map(({ answered }) => answered),
}));
taken<keyof ClientOptions>()<'credentials'>();
