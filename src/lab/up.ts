// `seq lab up`: brings a lab to its first commit. It starts from nothing, from where an earlier `up` was interrupted,
// or from what `down --keep` or a restart of the machine left. Invariant: it starts only processes that were never
// started, and sequencers that a recovery of their cluster ended. Any other process that is dead now was killed by
// somebody; it stays dead until `lab start`. A kept lab, and one of which nothing lives any more, is like one after a
// power cut: all of it is started, and a recovery gives it a new generation before anything is written.
import { isDeepStrictEqual } from 'node:util';
import { advice, seq } from '../core/errors/steps.js';
import { amended, SeqError } from '../core/errors/errors.js';
import { makeFolder } from '../core/base/home.js';
import { isPortTaken } from './answering.js';
import { ensureTokenFile } from './application.js';
import { fleetLimitMs, waitForLeaders } from './fleet/leaders.js';
import { freePort } from './free-port.js';
import {
  checkSettings,
  singleLaneDefaults,
  FLEET_SETTINGS,
  laneNames,
  lanesOf,
  nodeNames,
  pathsOf,
  sequencerNames,
  tokenFileOf,
  urlOf,
  type LabSettings,
  type ProcessKind,
} from './plan.js';
import { lastLines, stopProcess, waitUntil } from './processes.js';
import { stateOf } from './process-identity.js';
import { findRedisServer } from './redis-server.js';
import { getJson } from './http-get.js';
import { startRecorded } from './start.js';
import { readState, type LabState, type ProcessRecord } from './state.js';
import { withLabLock, writeState } from './state-writer.js';
import { rowsOf, type ProcessRow } from './status.js';

/** What the lab needs from the rest of the program. */
export interface LabOutside {
  /** The same bootstrap as `seq cluster init`, on nodes that answer. */
  bootstrap(nodes: { id: string; url: string }[], signal?: AbortSignal): Promise<void>;
  /** The same as `seq lane add`. Returns how many of the lanes were not there before. */
  addLanes(state: LabState, names: string[]): Promise<number>;
  /** Whether the nodes show a leader of the default lane. */
  isLed(state: LabState): Promise<boolean>;
  /** Makes `seq … -c lab` find these nodes and sequencers. */
  writeContext(nodes: { id: string; url: string }[], sequencerUrls: string[], tokenFile?: string): Promise<void>;
  /**
   * The same recovery as `seq cluster recover`, confirmed, on all nodes of a kept lab. Throws when it is not confirmed.
   */
  recover(
    nodes: { id: string; url: string }[],
    stores: { id: string; dir: string }[],
    signal?: AbortSignal,
  ): Promise<Recovered>;
}

/** What a kept lab continues from. */
export interface Recovered {
  cluster: string;
  head: number;
  warnings: string[];
}

export interface UpOptions {
  directory: string;
  /** Only the settings that were asked for. The rest come from the existing lab or from the defaults. */
  wanted: Partial<LabSettings>;
  outside: LabOutside;
  report: (line: string) => void;
  signal?: AbortSignal;
}

export interface UpResult {
  processes: ProcessRow[];
  started: string[];
  settings: LabSettings;
  /** Null when there was nothing to recover from. */
  recovered: Recovered | null;
}

const PORT_ATTEMPTS = 3;

export async function labUp(options: UpOptions): Promise<UpResult> {
  return withLabLock(options.directory, () => up(options));
}

async function up(options: UpOptions): Promise<UpResult> {
  const { directory, report } = options;
  const there = afterRestart(readState(directory));
  const state = agree(there, options.wanted);
  // More lanes are work that an interrupted `up` has to go on with.
  if (state.phase === 'committed' && state.settings.lanes !== there?.settings.lanes) state.phase = 'bootstrapped';
  const missing = state.processes.some((record) => isToStart(directory, state, record));
  if (missing) {
    // Checked before anything is written: without a Redis server there is no lab.
    findRedisServer();
    makeFolder(directory, 0o700);
  }
  writeState(directory, state);
  ensureTokenFile(directory, state.settings);
  const started = await startMissing(options, state, 'redis');

  const nodes = state.processes
    .filter((record) => record.kind === 'redis')
    .map((record) => ({ id: record.name, url: urlOf(record) }));
  if (state.phase === 'starting') {
    await options.outside.bootstrap(nodes, options.signal);
    state.phase = 'bootstrapped';
    writeState(directory, state);
    report(`initialised the cluster on ${nodes.length} nodes`);
  }
  let recovered: Recovered | null = null;
  if (state.kept) {
    // Written before the recovery: an operator who does not confirm it at once wants to see the present state.
    await options.outside.writeContext(nodes, []);
    const stores = state.processes
      .filter((record) => record.kind === 'sequencer')
      .map((record) => ({ id: record.name, dir: pathsOf(directory, record.name).data }));
    if (state.settings.persist === 'none')
      report('the nodes ran with --persist none, so the stores of the sequencers are the last copy of the chain');
    recovered = await options.outside.recover(nodes, stores, options.signal);
    report(`recovered cluster ${recovered.cluster} at height ${recovered.head}`);
  }
  const lanes = laneNames(state.settings.lanes ?? 0);
  if (state.phase === 'bootstrapped' && lanes.length > 0)
    report(`added ${await options.outside.addLanes(state, lanes)} lanes`);
  started.push(...(await startMissing(options, state, 'sequencer')));
  const urls = state.processes.filter((record) => record.kind === 'sequencer').map(urlOf);
  await options.outside.writeContext(nodes, urls, tokenFileOf(directory, state.settings));
  if (recovered !== null || state.phase === 'bootstrapped') {
    const isFleet = lanesOf(state.settings) !== undefined;
    report(await (isFleet ? untilAllLed(options, state, lanes) : untilCommit(options, state, recovered)));
    const { kept: _over, ...rest } = state;
    writeState(directory, { ...rest, phase: 'committed' });
  }
  return { processes: rowsOf(state), started, settings: state.settings, recovered };
}

async function untilCommit({ directory, signal }: UpOptions, state: LabState, from: Recovered | null): Promise<string> {
  const height = await commitAbove(from?.head ?? 0, directory, state, signal).catch((error: unknown) => {
    if (!state.settings.application || !(error instanceof SeqError) || error.code !== 'WAIT_TIMED_OUT') throw error;
    const why = 'a sequencer leads only after its child process has started; the log shows what the child has printed';
    throw amended(error, { why, next: [seq('lab logs', 'seq-a'), seq('lab down')] });
  });
  return `${from === null ? 'first' : 'next'} commit: height ${height}`;
}

/** Lanes without work commit nothing. A fleet is up when all are led, also the default lane, which keeps their list. */
async function untilAllLed({ outside, signal }: UpOptions, state: LabState, lanes: string[]): Promise<string> {
  await waitForLeaders(state, lanes, signal);
  const wait = { what: 'a leader of the default lane', timeoutMs: fleetLimitMs(state), everyMs: 250 };
  await waitUntil({ ...wait, signal }, async () => (await outside.isLed(state)) || undefined);
  return lanes.length > 0 ? `all ${lanes.length} lanes have a leader` : 'the lab is ready for new lanes';
}

/**
 * A lab of which nothing lives any more is like a kept one: the machine was restarted, or all of it was killed. What is
 * left of it goes on.
 */
function afterRestart(there: LabState | null): LabState | null {
  if (there === null || there.phase !== 'committed') return there;
  const gone = there.processes.every(({ identity }) => identity !== null && stateOf(identity) === 'dead');
  return gone ? { ...there, kept: true } : there;
}

/**
 * The lab as wanted: a new one, or the existing one with sequencers or lanes added. Throws SeqError (76) when the
 * existing lab differs in anything else.
 */
function agree(there: LabState | null, wanted: Partial<LabSettings>): LabState {
  if (there === null) {
    const settings = {
      ...((wanted.lanes ?? wanted.pattern) === undefined ? singleLaneDefaults(wanted) : FLEET_SETTINGS),
      ...wanted,
    };
    checkSettings(settings);
    return withPlaces({ version: 1, settings, phase: 'starting', processes: [] });
  }
  const differing = (Object.keys(wanted) as (keyof LabSettings)[]).filter(
    (name) => wanted[name] !== undefined && !isDeepStrictEqual(wanted[name], there.settings[name]),
  );
  const settings = { ...there.settings, ...wanted };
  const grows = (name: keyof LabSettings): boolean =>
    (name === 'sequencers' || name === 'lanes') && wanted[name]! > (there.settings[name] ?? Infinity);
  const refused = differing.filter((name) => !grows(name));
  if (refused.length > 0) {
    const differences = refused.map((name) => describeDifference(name, there.settings, settings));
    throw new SeqError({
      code: 'LAB_DIFFERS',
      message: `the ${there.kept ? 'kept' : 'running'} lab has different settings: ` + differences.join('; '),
      why:
        'the only possible changes to an existing lab are more sequencers, and more lanes if it was ' +
        'started with --lanes N',
      changed: 'nothing',
      next: there.kept
        ? [seq('lab up'), advice('or remove the kept data with seq lab down')]
        : [seq('lab down'), advice('then run seq lab up again with the new flags')],
    });
  }
  checkSettings(settings);
  return withPlaces({ ...there, settings });
}

/** The child's command is not shown, because it may contain a secret. */
function describeDifference(name: keyof LabSettings, present: LabSettings, wanted: LabSettings): string {
  if (name === 'application') return 'the child process, its flags or its working directory differ';
  return `${name} is ${String(present[name] ?? (name === 'pattern' ? 'not set' : 0))}, not ${String(wanted[name])}`;
}

function withPlaces(state: LabState): LabState {
  const known = new Map(state.processes.map((record) => [record.name, record]));
  const placesOf = (kind: ProcessKind, names: string[]) =>
    names.map((name) => known.get(name) ?? { name, kind, port: 0, identity: null });
  return {
    ...state,
    processes: [
      ...placesOf('redis', nodeNames(state.settings.nodes)),
      ...placesOf('sequencer', sequencerNames(state.settings.sequencers)),
    ],
  };
}

async function startMissing(options: UpOptions, state: LabState, kind: ProcessKind): Promise<string[]> {
  const { directory, report, signal } = options;
  const missing = state.processes.filter((record) => record.kind === kind && isToStart(directory, state, record));
  const anotherPort = async (record: ProcessRecord): Promise<void> => {
    record.port = await freePort(new Set(state.processes.map((other) => other.port)));
  };
  // All ports are chosen first, because a sequencer's command names its peers.
  for (const record of missing) if (record.port === 0) await anotherPort(record);
  for (let at = 0, lost = 0; at < missing.length;) {
    const record = missing[at]!;
    try {
      await startRecorded({ directory, state, record, signal });
    } catch (error) {
      // A free port may be taken a moment later. With another port it may work.
      lost += 1;
      if (lost === PORT_ATTEMPTS || !isPortTaken(error)) throw error;
      await anotherPort(record);
      if (kind === 'redis') continue;
      for (const started of missing.slice(0, at)) await forget(started, directory, state);
      at = 0;
      continue;
    }
    report(`started ${record.name} (pid ${pidOf(record)}, port ${record.port})`);
    at += 1;
  }
  return missing.map((record) => record.name);
}

/** True for a process that was never started, and for a dead one of a kept lab: nobody killed that one. */
function isToStart(directory: string, state: LabState, record: ProcessRecord): boolean {
  const { identity } = record;
  if (identity === null) return true;
  return stateOf(identity) === 'dead' && (state.kept === true || endedByRecovery(directory, record));
}

/** Nobody killed it: no term of the old generation may act any more, so it ended by itself. Its last lines say so. */
function endedByRecovery(directory: string, { kind, name }: ProcessRecord): boolean {
  if (kind !== 'sequencer') return false;
  return lastLines(pathsOf(directory, name).log, 6).some((line) => line.startsWith('CLUSTER_RECOVERED:'));
}

/** Its command names a peer's port that has changed, so it must be started again. */
async function forget(record: ProcessRecord, directory: string, state: LabState): Promise<void> {
  if (record.identity !== null) await stopProcess(record.identity, 2000);
  record.identity = null;
  writeState(directory, state);
}

function pidOf(record: ProcessRecord): number | string {
  return record.identity?.pid ?? 'none';
}

/** Waits until a sequencer has a committed block in its store. The block was on a quorum of nodes before that (I10). */
async function commitAbove(head: number, directory: string, state: LabState, signal?: AbortSignal): Promise<number> {
  const sequencers = state.processes.filter((record) => record.kind === 'sequencer');
  const timeoutMs = 3 * state.settings.ttlMs + 20_000;
  return waitUntil(
    {
      what: head === 0 ? 'the first committed block' : `a committed block above height ${head}`,
      timeoutMs,
      everyMs: 25,
      signal,
    },
    async () => {
      for (const record of sequencers) {
        const height = await storedHeight(record.port);
        if (height !== null && height > head) return height;
      }
      const dead = sequencers.filter((record) => record.identity === null || stateOf(record.identity) === 'dead');
      if (dead.length < sequencers.length) return undefined;
      const first = dead[0]!;
      throw new SeqError({
        code: 'LAB_NO_SEQUENCER',
        message: `all sequencers exited before the ${head === 0 ? 'first' : 'next'} commit`,
        why: `the log of ${first.name} ends with: ${lastLines(pathsOf(directory, first.name).log, 3).join(' | ')}`,
        changed: 'some',
        changedNodes: state.processes.filter((record) => record.kind === 'redis').map((record) => record.name),
        next: [seq('lab logs', first.name), seq('lab down')],
      });
    },
  );
}

/** The height in a sequencer's store. Null when the sequencer does not answer. */
async function storedHeight(port: number, limitMs = 500): Promise<number | null> {
  const height = (await getJson(port, 'getStatus', limitMs))?.['height'];
  return typeof height === 'number' ? height : null;
}
