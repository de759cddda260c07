// Initialises N empty servers as one cluster, in two phases under one nonce (docs/PROTOCOL.md section 8). In phase 1
// every node gets the nonce and nothing else. Only then phase 2 turns it into admission. So no node is admitted unless
// all N were empty at once, and nothing is ever overwritten. After an interruption the next run finds the nonce on the
// nodes and finishes with it. No other nonce can. Every call of phase 1 leaves a mark of its own, `<nonce>.<call>`, and
// phase 2 admits exactly that mark. A late call may arrive after the node was admitted, used and emptied. Its mark is
// another one, so no repeated call of phase 2 can admit it. Once a quorum is admitted, a leader may exist and fill the
// other nodes itself. A node that the leader has begun with no longer belongs to this bootstrap.
import { createHash } from 'node:crypto';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { refuseUnsupported } from '../../errors/unfit-server.js';
import { nextForServer } from '../../inspect/view/nodes/no-answer.js';
import { advice, seq } from '../../errors/steps.js';
import { EXIT, SeqError, type ExitCode } from '../../errors/errors.js';
import { FORMAT_LEVEL } from '../../format/versions/level.js';
import type { NodePort, Random } from '../../ports/ports.js';
import {
  configurationText,
  DEFAULT_AGREED,
  firstConfiguration,
  parseConfiguration,
  type AgreedSettings,
} from '../../protocol/configuration.js';
import { serverOf, type NodeReply, type NodeView } from '../../protocol/types.js';
import { margin, quorumOf } from '../../protocol/quorum.js';
import { beginRoster } from '../roster/edit-roster.js';
import { askAll, bounded } from '../../nodes/ask-all.js';
import { withLanePorts } from '../../nodes/discovery/mistaken-init.js';
import { reportName, type StartReport } from '../../format/node-records/start-report.js';
import { rejectIfDenied } from '../../nodes/denied-write.js';
import {
  checkStartReports,
  markOf,
  nonceOf,
  nonceToFinish,
  requireNewName,
  type NewChain,
  type Seen,
} from './bootstrap-refusals.js';
import { requireClusterSize, requireRecordable } from '../operator-change.js';
import { versionOf } from '../membership/unfit-nodes.js';

export interface BootstrapOptions extends NewChain {
  /** Members that take no part: the leader admits them later. The caller knows that this is safe (make-lane.ts). */
  absent?: readonly { id: string; url: string }[];
  random: Random;
  /** Other processes may be finishing the same bootstrap, as when applications add one lane at once. */
  mayRace?: boolean;
  /** What every sequencer of the cluster shall do alike; the defaults when it is not given. */
  settings?: AgreedSettings;
  /** Refuse to begin on servers beyond loopback that ask for no credentials. */
  refusesOpenNodes?: boolean;
  /** Do everything up to the first write. */
  dryRun?: boolean;
  /** Called right before the first write goes out. */
  changing?: () => void;
}

export interface BootstrapResult {
  cluster: string;
  nonce: string;
  /** new: from empty nodes. finished: one that was interrupted. planned: a dry run. */
  how: 'new' | 'finished' | 'planned';
  nodes: { id: string; url: string; before: 'pristine' | 'bootstrap' | 'admitted'; runId: string; version: string }[];
  quorum: number;
  margin: number;
  warnings: string[];
}

/** How often a call is made again when no answer came. */
const ATTEMPTS = 3;
/** The test for credentials opens a connection of its own, which takes longer than a call. */
const MIN_OPEN_TEST_MS = 2000;
const PHASES = { 1: 'phase 1 (reserving every node)', 2: 'phase 2 (admission)' };

export async function bootstrap(options: BootstrapOptions): Promise<BootstrapResult> {
  const { nodes, cluster, random } = options;
  requireNewName(options.lane ?? DEFAULT_LANE);
  requireClusterSize(nodes.length + (options.absent?.length ?? 0));
  nodes.forEach(requireRecordable);
  const seen = await probeAll(options);
  const found = await nonceToFinish(seen, options, quorumIn(options));
  const obsolete = await checkStartReports(seen, options);
  if (found === null && options.refusesOpenNodes) await refuseOpenNodes(options);
  const nonce = found ?? random.hex(8) + (options.absent ?? []).map(({ id }) => absenceTag(id)).join('');
  const result: BootstrapResult = {
    cluster,
    nonce,
    how: options.dryRun ? 'planned' : found === null ? 'new' : 'finished',
    nodes: seen.map(({ port, view }) => ({
      id: port.id,
      url: port.url,
      before: view.admission as 'pristine' | 'bootstrap' | 'admitted',
      runId: serverOf(view.runId),
      version: versionOf(view),
    })),
    quorum: quorumOf(nodes.length),
    margin: margin(nodes.length, nodes.length),
    warnings: [...sizeWarnings(nodes.length), ...new Set(obsolete.map(describeDeleted))],
  };
  if (options.dryRun) return result;

  options.changing?.();
  await withdrawReports(obsolete, options);
  const open = seen.filter(({ view }) => view.admission !== 'admitted').map(({ port }) => port);
  // One node first. When two bootstraps meet, only the one that gets this node goes on. The other has written nothing.
  const [gate, ...rest] = seen.filter(({ view }) => !isPrepared(view)).sort((a, b) => (a.port.id < b.port.id ? -1 : 1));
  const prepare = (some: Seen[], before: readonly string[] | 'gate'): Promise<void> =>
    phase(
      1,
      some.map(({ port }) => port),
      before,
      (port) => prepareOne(options, port, nonce, seen),
    );
  if (gate) await prepare([gate], found === null ? 'gate' : []);
  await prepare(rest, gate ? [gate.port.id] : []);
  const prepared = await confirm(options, nonce, 'prepared');
  let config = firstOf(prepared, nonce, options);
  // A cluster with this setting has no leader before a roster is allowed. The nodes allow it for one cluster only, so a
  // bootstrap that has lost the gate must not get here.
  if (options.lane === DEFAULT_LANE && parseConfiguration(config)?.settings.autoRecover) await beginRoster(options);
  if (options.mayRace && [...prepared.values()].every(({ admission }) => admission === 'bootstrap')) {
    // Concurrent runs may propose different settings. The text that one node has stored decides for all of them.
    const first = nodes.reduce((a, b) => (a.id < b.id ? a : b));
    await phase(2, [first], [], (port) => commitOne(options, port, prepared.get(port.id)!, config));
    config = firstOf(await confirm(options, nonce, 'prepared'), nonce, options);
  }
  await phase(2, open, [], (port) => commitOne(options, port, prepared.get(port.id)!, config));
  await confirm(options, nonce, 'admitted');
  return result;
}

/**
 * The first configuration, version 0.0: it names every node's mark. What an admitted node shows already is taken as it
 * is, so that the run that finishes a bootstrap writes the text that it was begun with. A node that a leader has taken
 * meanwhile bears no mark of this bootstrap: no incarnation of it is named.
 */
function firstOf(prepared: ReadonlyMap<string, NodeView>, nonce: string, options: BootstrapOptions): string {
  for (const { config } of prepared.values()) {
    const shown = parseConfiguration(config);
    if (shown?.version.epoch === 0) return config;
  }
  return configurationText(
    firstConfiguration(
      [...options.nodes, ...(options.absent ?? [])].map(({ id, url }) => {
        const mark = prepared.has(id) ? markOf(prepared.get(id)!) : '';
        return { id, incarnation: nonceOf(mark) === nonce ? mark : '', url };
      }),
      options.settings ?? { ...DEFAULT_AGREED, level: FORMAT_LEVEL },
    ),
  );
}

/** The nonce names the members that a bootstrap leaves out, so that another run can finish it on the same nodes. */
function absenceTag(id: string): string {
  return `x${createHash('sha256').update(id).digest('hex').slice(0, 6)}`;
}

/** Whether the bootstrap that has marked this node began without the member `id`. */
export function beganWithout(view: NodeView, id: string): boolean {
  return view.admission === 'bootstrap' && nonceOf(markOf(view)).includes(absenceTag(id));
}

function quorumIn({ nodes, absent = [] }: BootstrapOptions): number {
  return quorumOf(nodes.length + absent.length);
}

/** Warnings about the number of nodes, before anybody relies on it. */
export function sizeWarnings(n: number): string[] {
  const q = quorumOf(n);
  if (n === 1) return ['a cluster of one node tolerates no failure; three nodes tolerate one'];
  if (n % 2 === 0)
    return [
      `${n} nodes have a quorum of ${q} and tolerate ${n - q} ${n - q === 1 ? 'failure' : 'failures'}, the ` +
        `same as ${n - 1} nodes; the extra node only adds cost to each write`,
    ];
  return [];
}

function describeDeleted({ id, store }: StartReport): string {
  return (
    `the start report of ${id} no longer counts, because its process has ended and its store ${store} is gone; if ` +
    'that store was only moved, start no sequencer, and see "A mistaken cluster init" in docs/RECOVERY.md'
  );
}

/** A report that stayed on a node would hold back the first term of the new cluster. */
async function withdrawReports(reports: readonly StartReport[], options: BootstrapOptions): Promise<void> {
  if (reports.length === 0) return;
  const call = {
    script: 'report_start',
    name: '',
    text: '',
    ttlMs: 0,
    drop: [...new Set(reports.map(reportName))],
  } as const;
  for (const lane of new Set([DEFAULT_LANE, ...reports.map((report) => report.lane)])) {
    const failed = await withLanePorts(options, lane, async (ports) => {
      const replies = await askAll(ports, (port) => port.call(call, options.limitMs), options);
      return replies.flatMap((reply, at) => {
        // The ACL rule of a single lane has also kept the report's copy out of the default lane.
        const isOtherLane = lane !== options.lane && reply.outcome === 'refused' && reply.reason === 'NOPERM';
        return reply.outcome === 'accepted' || isOtherLane ? [] : [{ port: ports[at]!, reply }];
      });
    });
    if (failed.length > 0) throw notAnswering(failed, options);
  }
}

async function probeAll(options: BootstrapOptions): Promise<Seen[]> {
  const replies = await inspectAll(options);
  for (const { port, reply } of replies) refuseUnsupported(port, reply);
  const silent = replies.filter((r) => r.reply.outcome !== 'accepted');
  if (silent.length > 0) throw notAnswering(silent, options);
  return replies.map(({ port, reply }) => ({ port, view: (reply as { value: NodeView }).value }));
}

async function refuseOpenNodes(options: BootstrapOptions): Promise<void> {
  const timeoutMs = Math.max(MIN_OPEN_TEST_MS, options.limitMs);
  const tests = options.nodes.flatMap((port) => port.isOpen?.(timeoutMs).then((reply) => ({ port, reply })) ?? []);
  const replies = await Promise.all(tests);
  const open = replies.filter(({ reply }) => reply.outcome === 'accepted' && reply.value);
  if (open.length > 0)
    throw new SeqError({
      code: 'NODE_OPEN',
      message: `no credentials are needed to use ${open.map(({ port }) => `${port.id} (${port.url})`).join(', ')}`,
      why: 'anyone who reaches a server without a password could read the items and change the chain',
      changed: 'nothing',
      next: [
        advice('require a password on every server, also for its user default, and give it in SEQ_PASSWORD_FILE'),
        advice('or, if only trusted hosts can reach the servers, add --allow-open-nodes (SEQ_ALLOW_OPEN_NODES=true)'),
      ],
    });
  const silent = replies.filter(({ reply }) => reply.outcome !== 'accepted');
  if (silent.length > 0) throw notAnswering(silent, options);
}

async function inspectAll({
  nodes,
  limitMs,
  clock,
}: BootstrapOptions): Promise<{ port: NodePort; reply: NodeReply<NodeView> }[]> {
  const replies = await askAll(nodes, (port) => port.call({ script: 'inspect' }, limitMs), { limitMs, clock });
  return replies.map((reply, i) => ({ port: nodes[i]!, reply }));
}

function notAnswering(silent: { port: NodePort; reply: NodeReply<unknown> }[], options: BootstrapOptions): SeqError {
  const denied = silent.filter(
    ({ reply }) => reply.outcome === 'refused' && (reply.reason === 'NOAUTH' || reply.reason === 'NOPERM'),
  );
  const exit: ExitCode = denied.length > 0 ? EXIT.denied : EXIT.noQuorum;
  return new SeqError({
    code: denied.length > 0 ? 'NODE_DENIED' : 'NODE_UNREACHABLE',
    exit,
    message:
      `cannot query ${silent.length} of ${options.nodes.length} nodes: ` +
      `${silent.map(({ port, reply }) => `${port.id} (${port.url}): ${whyOf(reply)}`).join('; ')}`,
    why: 'initialisation needs every node to confirm that it is empty',
    changed: 'nothing',
    next: silent.map(({ port, reply }) => nextForServer(port.url, reply)),
    retryable: exit === EXIT.noQuorum,
  });
}

function whyOf(reply: NodeReply<unknown>): string {
  if (reply.outcome === 'unknown')
    return (
      `no response${reply.limitMs === undefined ? '' : ` within ${reply.limitMs} ms`} ` +
      `(${reply.step}: ${reply.cause})`
    );
  if (reply.outcome === 'accepted') return '';
  const detail = reply.detail.message ?? reply.detail.why;
  return detail ? `${reply.reason}: ${detail}` : reply.reason;
}

/** The node has its mark, and its server was not restarted since. Phase 1 has nothing left to do there. */
function isPrepared(view: NodeView): boolean {
  return view.admission === 'admitted' || (view.admission === 'bootstrap' && view.admittedRunId === view.runId);
}

/**
 * Each call has a mark of its own. A call that finds the mark of an earlier call has arrived after it; a read of the
 * node shows that. A node that was restarted keeps its mark, and its run id is noted anew.
 */
async function prepareOne(
  options: BootstrapOptions,
  port: NodePort,
  nonce: string,
  seen: readonly Seen[],
): Promise<NodeReply<unknown>> {
  const { limitMs, clock, random } = options;
  const shown = markOf(seen.find((one) => one.port.id === port.id)!.view);
  for (let attempt = 1; ; attempt += 1) {
    const reply = await bounded<unknown>(
      port.call({ script: 'bootstrap_prepare', nonce: shown || `${nonce}.${random.hex(4)}` }, limitMs),
      limitMs,
      clock,
    );
    if (attempt > 1 && reply.outcome === 'refused') {
      const probe = await bounded(port.call({ script: 'inspect' }, limitMs), limitMs, clock);
      if (
        probe.outcome === 'accepted' &&
        probe.value.admission === 'bootstrap' &&
        nonceOf(markOf(probe.value)) === nonce
      )
        return probe;
    }
    if (reply.outcome !== 'unknown' || attempt === ATTEMPTS) return reply;
  }
}

/** The other nodes may have elected a leader already, and that leader may have taken this node. */
async function commitOne(
  { limitMs, clock }: BootstrapOptions,
  port: NodePort,
  prepared: NodeView,
  config: string,
): Promise<NodeReply<unknown>> {
  const nonce = markOf(prepared);
  const { challenge = '' } = prepared;
  for (let attempt = 1; ; attempt += 1) {
    const reply = await bounded<unknown>(
      port.call({ script: 'bootstrap_commit', nonce, config, challenge }, limitMs),
      limitMs,
      clock,
    );
    if (reply.outcome === 'refused') {
      const probe = await bounded(port.call({ script: 'inspect' }, limitMs), limitMs, clock);
      if (probe.outcome === 'accepted' && isTaken(probe.value)) return probe;
    }
    if (reply.outcome !== 'unknown' || attempt === ATTEMPTS) return reply;
  }
}

function isTaken({ admission }: NodeView): boolean {
  return admission === 'admitting' || admission === 'admitted';
}

/** Runs one phase on these nodes. The nodes in `before` have done it already. */
async function phase(
  which: 1 | 2,
  ports: readonly NodePort[],
  before: readonly string[] | 'gate',
  one: (port: NodePort) => Promise<NodeReply<unknown>>,
): Promise<void> {
  const replies = await Promise.all(ports.map(async (port) => ({ port, reply: await one(port) })));
  const failed = replies.filter(({ reply }) => reply.outcome !== 'accepted');
  if (failed.length === 0) return;
  if (before === 'gate' && failed.every(({ reply }) => reply.outcome === 'refused')) {
    rejectIfDenied(failed.map(({ reply }) => reply));
    throw new SeqError({
      code: 'BOOTSTRAP_BROKEN_OFF',
      message:
        'a node rejected the first write ' +
        `(${failed.map(({ port, reply }) => `${port.id}: ${whyOf(reply)}`).join('; ')})`,
      why: 'all nodes were empty when this command checked them, so another initialisation may have started first',
      changed: 'nothing',
      retryable: true,
      next: [advice('run the command again; if another initialisation is incomplete, the command finishes it')],
    });
  }
  const done = [
    ...(before === 'gate' ? [] : before),
    ...replies.filter(({ reply }) => reply.outcome === 'accepted').map(({ port }) => port.id),
  ];
  throw brokenOff(
    PHASES[which],
    failed.map(({ port, reply }) => `${port.id}: ${whyOf(reply)}`),
    done,
  );
}

/**
 * All N must show it: a phase rests on what the nodes say afterwards, not on the replies to the writes. What each
 * node shows.
 */
async function confirm(
  options: BootstrapOptions,
  nonce: string,
  now: 'prepared' | 'admitted',
): Promise<Map<string, NodeView>> {
  const replies = await inspectAll(options);
  const led =
    replies.filter(({ reply }) => reply.outcome === 'accepted' && reply.value.admission === 'admitted').length >=
    quorumIn(options);
  const lacking = replies.filter(({ reply }) => {
    if (reply.outcome !== 'accepted') return true;
    if (led && isTaken(reply.value)) return false;
    const { admission } = reply.value;
    return (
      nonceOf(markOf(reply.value)) !== nonce ||
      (admission !== 'admitted' && (now === 'admitted' || admission !== 'bootstrap'))
    );
  });
  if (lacking.length === 0)
    return new Map(replies.map(({ port, reply }) => [port.id, (reply as { value: NodeView }).value]));
  throw brokenOff(
    PHASES[now === 'prepared' ? 1 : 2],
    lacking.map(
      ({ port, reply }) =>
        `${port.id}: ${reply.outcome === 'accepted' ? `its state is ${reply.value.admission}` : whyOf(reply)}`,
    ),
    replies.filter((r) => !lacking.includes(r)).map(({ port }) => port.id),
  );
}

function brokenOff(phase: string, reasons: string[], done: string[]): SeqError {
  return new SeqError({
    code: 'BOOTSTRAP_BROKEN_OFF',
    exit: done.length > 0 ? EXIT.partial : EXIT.outcomeUnknown,
    message: `initialisation stopped in ${phase}: ${reasons.join('; ')}`,
    why:
      'every node must complete both phases of the initialisation; the cluster has no data yet, so ' +
      'nothing can be lost',
    changed: done.length > 0 ? 'some' : 'unknown',
    changedNodes: done,
    retryable: true,
    next: [seq('cluster init')],
  });
}
