// Reads and changes the lane registry on the nodes (docs/PROTOCOL.md section 2, docs/decisions/0015). A change counts
// when q members that remember the registry stored it, and a reader needs the answers of q such members. So a reader
// sees every change that counted. Who the members are is agreed by the default lane.
import { advice, seq, type NextStep } from '../errors/steps.js';
import { quorumOf } from '../timings/config.js';
import { SeqError } from '../errors/errors.js';
import { LIST_WAS_LOST, PROCESS_LANE } from '../format/heartbeat/process-lane.js';
import type { Clock, NodePort } from '../ports/ports.js';
import { rejectIfDenied } from '../nodes/denied-write.js';
import { incarnationNamed, newest, versionText, whyStray, type Configuration } from '../protocol/configuration.js';
import { describeReply } from '../protocol/describe.js';
import type { CallResult, LanesFill, NodeReply } from '../protocol/types.js';
import {
  entriesOf,
  entryText,
  judgeLanes,
  parseEntries,
  refuseNewerEntries,
  type Judged,
  type LaneEntry,
  type Lanes,
} from './entries.js';
import { orderCall, REREAD } from './processes.js';
import { readLanesOn, type ReadCall } from './read-lanes.js';
import { HOST_TIMES } from '../timings/times.js';

export interface RegistryNodes {
  /** The members, as far as they are known. */
  nodes: readonly NodePort[];
  /** Opens a member that is not among them, or has moved. It is asked again and again: one port for one address. */
  openMember?: (member: { id: string; url: string }) => Promise<NodePort>;
  /** For one call. A large registry gets more time. */
  limitMs: number;
  clock: Clock;
}

/**
 * Which entries are read. `active` leaves out removed lanes, except those in `names`, and `named` reads only `names`.
 * Both include the entry that marks a lost registry. Only `all` grows with the number of removed lanes.
 */
export interface RegistryScope {
  part: 'all' | 'active' | 'named';
  names?: readonly string[];
  /** For `active`: a node without an index builds one, instead of filtering all its entries at every reading. */
  buildsIndex?: boolean;
}

/** What one member has. */
export interface NodeLanes {
  port: NodePort;
  /** The incarnation that answered. */
  incarnation: string;
  /** False: it lost its data since, and what it has may be old. */
  remembers: boolean;
  /** It has the incarnation that the bootstrap gave it, so it has never lost anything. */
  isOriginal: boolean;
  lanes: Lanes;
  /** The number of all its entries. */
  size: number;
  /** The cursor of its newest removal. '' if that is unknown. */
  last: string;
}

/** `lanes`, `possible` and `highest` are what the members say that remember the registry. */
export interface Registry extends Judged {
  /** The version of the configuration whose members were counted. '' when there is none. */
  version: string;
  /** The members' addresses in that configuration. */
  urls: readonly string[];
  members: number;
  answers: ReadonlyMap<string, NodeLanes>;
  /** Why a member did not answer, by node. */
  silent: readonly { node: string; why: string }[];
}

type Reply = NodeReply<CallResult['read_lanes']>;

/** Entries that one call carries (lua/note_lanes.lua). */
const BATCH = 128;
/** A member that was just found may know a later configuration. */
const MEMBER_ROUNDS = 3;
const ATTEMPTS = 3;

/** Asks every member. Never throws: see `requireQuorum`. */
export async function surveyRegistry(at: RegistryNodes, scope: RegistryScope = { part: 'active' }): Promise<Registry> {
  const { part, names = [] } = scope;
  const call: ReadCall =
    part === 'named'
      ? namedCall([LIST_WAS_LOST, ...names])
      : { script: 'read_lanes', ...(part === 'active' && { part, selector: scope.buildsIndex ? 'indexed' : '' }) };
  const asked = new Map<string, { port: NodePort; reply: Reply }>();
  await ask(at, at.nodes, asked, call);
  let configuration: Configuration | null = null;
  for (let round = 0; round < MEMBER_ROUNDS; round += 1) {
    configuration = newest(...[...asked.values()].map(({ reply }) => configOf(reply)));
    const others = await otherPorts(at, configuration, asked);
    if (others.length === 0) break;
    await ask(at, others, asked, call);
  }
  if (part === 'active') await addRemoved(at, asked, names);
  const members = configuration?.members ?? at.nodes;
  const answers = new Map<string, NodeLanes>();
  const silent: { node: string; why: string }[] = [];
  for (const { id } of members) {
    const one = asked.get(id);
    const why = one === undefined ? 'the node was not queried' : whySilent(id, one.reply, configuration);
    if (why !== '') silent.push({ node: id, why });
    else answers.set(id, whatItHas(one!.port, one!.reply as Accepted, scope));
  }
  const remembering = [...answers.values()].filter(({ remembers }) => remembers).map(({ lanes }) => lanes);
  return {
    ...judgeLanes(remembering, members.length),
    version: configuration === null ? '' : versionText(configuration.version),
    urls: members.map(({ url }) => url),
    members: members.length,
    answers,
    silent,
  };
}

async function ask(
  at: RegistryNodes,
  ports: readonly NodePort[],
  asked: Map<string, { port: NodePort; reply: Reply }>,
  call: ReadCall,
): Promise<void> {
  const replies = await Promise.all(ports.map((port) => readLanesOn(port, call, at)));
  // A lane appends to its list of nodes when a member joins, so `ports` may be longer by now.
  replies.forEach((reply, i) => asked.set(ports[i]!.id, { port: ports[i]!, reply }));
}

function namedCall(names: readonly string[]): ReadCall {
  return { script: 'read_lanes', part: 'named', selector: names.join(' ') };
}

/** A lane that is active on one node may be removed on another, which then has to show that entry. */
async function addRemoved(
  at: RegistryNodes,
  asked: Map<string, { port: NodePort; reply: Reply }>,
  names: readonly string[],
): Promise<void> {
  const accepted = [...asked.values()].flatMap(({ port, reply }) =>
    reply.outcome === 'accepted' ? { port, reply } : [],
  );
  const withRemoved = accepted.filter(({ reply: { value } }) => value.size > value.entries.length);
  if (withRemoved.length === 0) return;
  const wanted = new Set([...names, ...accepted.flatMap(({ reply }) => reply.value.entries.map(({ name }) => name))]);
  await Promise.all(
    withRemoved.map(async ({ port, reply: first }) => {
      const shown = new Set(first.value.entries.map(({ name }) => name));
      const missing = [...wanted].filter((name) => !shown.has(name));
      if (missing.length === 0) return;
      await ask(at, [port], asked, namedCall(missing));
      const second = asked.get(port.id)!.reply;
      if (second.outcome !== 'accepted') return;
      const entries = [...first.value.entries, ...second.value.entries];
      // A node that was re-admitted between the two calls fails the check of its incarnation.
      asked.set(port.id, { port, reply: { ...second, value: { ...first.value, entries } } });
    }),
  );
}

/** A version that the node cannot know was written by hand. */
function configOf(reply: Reply): string {
  if (reply.outcome !== 'accepted') return '';
  const { config, epoch } = reply.value;
  return whyStray(config, epoch) === '' ? config : '';
}

/** Members that nobody has asked, and members that are elsewhere by now. */
async function otherPorts(
  { openMember }: RegistryNodes,
  configuration: Configuration | null,
  asked: ReadonlyMap<string, { port: NodePort; reply: Reply }>,
): Promise<NodePort[]> {
  if (openMember === undefined || configuration === null) return [];
  const elsewhere = configuration.members.filter(({ id, url, incarnation }) => {
    const one = asked.get(id);
    if (one === undefined) return true;
    const { port, reply } = one;
    return port.url !== url && !(reply.outcome === 'accepted' && reply.incarnation === incarnation);
  });
  // A member that cannot be opened has not answered. The others decide.
  const opened = await Promise.allSettled(elsewhere.map((member) => openMember(member)));
  return opened.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
}

type Accepted = Extract<Reply, { outcome: 'accepted' }>;

/** Why a node's answer does not count. '' when it does. */
function whySilent(id: string, reply: Reply, configuration: Configuration | null): string {
  if (reply.outcome !== 'accepted') return describeReply(reply);
  const { config, epoch } = reply.value;
  const stray = whyStray(config, epoch);
  if (stray !== '' || configuration === null) return stray;
  const version = versionText(configuration.version);
  if (config.split(' ', 1)[0] !== version) return `the node does not have membership version ${version} yet`;
  if (incarnationNamed(configuration, id) !== reply.incarnation)
    return `the server holds outdated data, from before node ${id} was last re-admitted or replaced`;
  return '';
}

/** An incarnation that the bootstrap made has forgotten nothing (lua/note_lanes.lua). */
function whatItHas(port: NodePort, { incarnation, value }: Accepted, { part }: RegistryScope): NodeLanes {
  const { mark, entries, size, last } = value;
  const isOriginal = incarnation.includes('.');
  const lanes = part === 'named' ? parseEntries(entries) : entriesOf(entries);
  return { port, incarnation, isOriginal, remembers: isOriginal || mark === incarnation, lanes, size, last };
}

/** The members that have answered, and have a complete copy. */
export function votersOf({ answers }: Registry): NodeLanes[] {
  return [...answers.values()].filter(({ remembers }) => remembers);
}

/** A quorum answers, and too few of them remember the registry. */
export function isForgotten({ answers, members }: Registry): boolean {
  const quorum = quorumOf(members);
  return answers.size >= quorum && [...answers.values()].filter(({ remembers }) => remembers).length < quorum;
}

/** Throws NO_QUORUM or LANES_FORGOTTEN: a change that counted may be on the other members alone. */
export function requireQuorum(registry: Registry): Registry {
  const { answers, silent, members } = registry;
  const quorum = quorumOf(members);
  const forgot = [...answers].flatMap(([id, { remembers }]) => (remembers ? [] : [id]));
  if (answers.size - forgot.length >= quorum) return registry;
  if (answers.size >= quorum)
    throw new SeqError({
      code: 'LANES_FORGOTTEN',
      message:
        `only ${answers.size - forgot.length} of ${members} nodes still have the lane registry, but ${quorum} ` +
        `are needed; ${forgot.join(', ')} restarted or lost their data` +
        (silent.length === 0 ? '' : `, and ${saidBy(silent)}`),
      why: 'some lanes, or names of removed lanes, may have been recorded only on those nodes',
      changed: 'nothing',
      next: [
        ...(silent.length === 0 ? [] : [advice('bring back the unreachable nodes, which may still have the registry')]),
        seq('cluster recover', { 'dry-run': true }),
        seq('explain', 'LANES_FORGOTTEN'),
      ],
    });
  throw new SeqError({
    code: 'NO_QUORUM',
    message:
      `only ${answers.size} of ${members} nodes returned the lane registry, but ${quorum} are needed ` +
      `(${saidBy(silent)})`,
    why: 'a new lane may be registered only on the nodes that could not be read',
    changed: 'nothing',
    next: [seq('status')],
    retryable: true,
  });
}

function saidBy(silent: Registry['silent']): string {
  return silent.map(({ node, why }) => `${node}: ${why}`).join('; ');
}

export async function readRegistry(at: RegistryNodes, scope?: RegistryScope): Promise<Registry> {
  return requireQuorum(await surveyRegistry(at, scope));
}

interface NoteOptions {
  version: string;
  /** The incarnation that is being given a complete copy. */
  fills?: string;
  /** More of that copy follows. */
  isPartial?: boolean;
  onReply?: (reply: NodeReply<unknown>) => void;
  limitMs: number;
}

/** Stores the entries on one node, in pieces. Why it did not store all of them; '' when it did. */
export async function noteOn(
  port: NodePort,
  entries: readonly LaneEntry[],
  { version, fills, limitMs, isPartial = false, onReply }: NoteOptions,
): Promise<string> {
  const texts = entries
    .filter(({ state }) => state !== 'newer')
    .map((entry) => ({ name: entry.name, text: entryText(entry) }));
  const limit = Math.max(limitMs, HOST_TIMES.registryLimitMs);
  for (let at = 0; at < texts.length || (at === 0 && fills !== undefined && !isPartial); at += BATCH) {
    const fill: { fills?: LanesFill } =
      fills === undefined ? {} : { fills: { incarnation: fills, marks: !isPartial && at + BATCH >= texts.length } };
    const call = { script: 'note_lanes', version, entries: texts.slice(at, at + BATCH), ...fill } as const;
    const reply: NodeReply<unknown> = await port.call(call, limit);
    onReply?.(reply);
    if (reply.outcome !== 'accepted') return describeReply(reply);
  }
  return '';
}

/** Every node has refused the change for lack of memory, so none has stored any of it. */
export class NodesFullError extends SeqError {}

/** Which nodes have stored all of the entries, and why the others have not. */
export interface Noted {
  stored: string[];
  failed: { node: string; why: string }[];
}

async function noteLanes(
  { answers, silent, version }: Registry,
  entries: readonly LaneEntry[],
  options: Pick<NoteOptions, 'limitMs' | 'onReply'>,
): Promise<Noted> {
  const named = await Promise.all(
    [...answers].map(async ([node, { port, remembers }]) => {
      const why = remembers
        ? await noteOn(port, entries, { version, ...options })
        : 'the node does not have the lane registry yet';
      return { node, why };
    }),
  );
  return {
    stored: named.filter(({ why }) => why === '').map(({ node }) => node),
    failed: [...named.filter(({ why }) => why !== ''), ...silent],
  };
}

/**
 * Stores the entries on the members. Throws PARTIAL or OUTCOME_UNKNOWN when fewer than q have stored them. A member
 * refuses when the members, or the incarnation of one of them, changed since the registry was read: then it is read
 * again.
 */
export async function changeLanes(
  at: RegistryNodes,
  given: Registry,
  entries: readonly LaneEntry[],
  next: readonly NextStep[],
): Promise<Noted> {
  refuseNewerEntries(
    given,
    entries.map(({ name }) => name),
  );
  const replies: NodeReply<unknown>[] = [];
  const options = { limitMs: at.limitMs, onReply: (reply: NodeReply<unknown>) => void replies.push(reply) };
  let registry = given;
  let noted = await noteLanes(registry, entries, options);
  for (let attempt = 1; attempt < ATTEMPTS && !isEnough(noted, registry); attempt += 1) {
    registry = await surveyRegistry(at, { part: 'named' });
    noted = await noteLanes(registry, entries, options);
  }
  if (isEnough(noted, registry)) {
    const ports = [...registry.answers.values()].map(({ port }) => port);
    if (entries[0] !== undefined) await askToReread(ports, entries[0], at.limitMs);
    return noted;
  }
  rejectIfDenied(replies);
  const some = noted.stored.length > 0;
  const isFull = replies.length > 0 && replies.every((one) => one.outcome === 'refused' && one.reason === 'OOM');
  throw new (isFull ? NodesFullError : SeqError)({
    code: some ? 'PARTIAL' : 'OUTCOME_UNKNOWN',
    message:
      `the lane change was stored on only ${noted.stored.length} of ${registry.members} nodes, but ` +
      `${quorumOf(registry.members)} are needed (${saidBy(noted.failed)})`,
    why: 'a lane change takes effect when a quorum has stored it; run the same command again to resume',
    changed: some ? 'some' : 'unknown',
    changedNodes: noted.stored,
    next,
    retryable: true,
  });
}

/** Processes read a large registry rarely, and pause after a failed start. A lost order only makes them late. */
export async function askToReread(
  nodes: readonly NodePort[],
  { writer, by }: Pick<LaneEntry, 'writer' | 'by'>,
  limitMs: number,
): Promise<void> {
  const ports = nodes.flatMap((node) => node.inLane?.(PROCESS_LANE) ?? []);
  await Promise.all(ports.map((port) => port.call(orderCall(REREAD, writer, by), limitMs).then(() => port.close())));
}

function isEnough({ stored }: Noted, { members }: Registry): boolean {
  return stored.length >= quorumOf(members);
}
