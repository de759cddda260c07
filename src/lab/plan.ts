// What does a lab consist of? Names, ports, directories and the exact command of each process. Pure: nothing is started
// or read here. Nodes are r1 … rN. Sequencers are seq-a, seq-b, … and use that name as their --id, so that a leader id
// names a process.
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { seq } from '../core/errors/steps.js';
import { SeqError } from '../core/errors/errors.js';
import { checkTiming, DEFAULT_TIMING } from '../core/timings/config.js';
import { isEager } from '../core/timings/pace.js';
import { lanePattern } from '../core/fleet/pattern.js';
import type { ProcessSpec } from './processes.js';
import type { Persistence } from './redis-server.js';

export interface LabSettings {
  nodes: number;
  sequencers: number;
  persist: Persistence;
  ttlMs: number;
  blockTimeMs: number;
  eager: boolean;
  /** Every sequencer runs this many lanes, tile-0001 and so on. Absent: the sequencers run the default lane. */
  lanes?: number;
  /** With `lanes`, the sequencers are divided in their order into this many groups. */
  groups?: number;
  /** Instead of `lanes`: the sequencers run the lanes that match, which callers create with the lab's token. */
  pattern?: string;
  application?: LabApplication;
}

export interface LabApplication {
  /** The last arguments of `seq run`: the flags for the child, `--` and its command. */
  runArgs: string[];
  /** Where `seq lab up` was run. The command may have relative paths. */
  cwd: string;
}

export const DEFAULT_SETTINGS: LabSettings = {
  nodes: 3,
  sequencers: 2,
  persist: 'none',
  ttlMs: 3000,
  blockTimeMs: 1000,
  eager: false,
};

/** A fleet has a standby left after a kill. Its lanes rest, so a block is made as soon as there is work. */
export const FLEET_SETTINGS: LabSettings = { ...DEFAULT_SETTINGS, sequencers: 3, eager: true };

/** A lab of one lane paces its blocks as `seq run` does with the same flags. */
export function singleLaneDefaults({ eager, blockTimeMs, application }: Partial<LabSettings>): LabSettings {
  const hasExecProducer = application !== undefined && application.runArgs[0] !== '--apply';
  return { ...DEFAULT_SETTINGS, eager: isEager({ eager, hasBlockTime: blockTimeMs !== undefined, hasExecProducer }) };
}

export const LAB_LANES = 'tile-*';

export type ProcessKind = 'redis' | 'sequencer';

/** A process of the lab and where it listens. */
export interface Place {
  name: string;
  kind: ProcessKind;
  port: number;
}

const MOST_NODES = 9;
const MOST_SEQUENCERS = 26;
const MOST_LANES = 10_000;

/** This program, started as a separate process. The file is the same in a clone and in an installed package. */
export const SELF = fileURLToPath(new URL('../../bin/run.js', import.meta.url));
/** The child of `seq chaos --producer exec`. */
export const JOURNAL = join(SELF, '../../examples/journal.mjs');
/** The child of `seq chaos --apply`. */
export const TALLY = join(SELF, '../../examples/tally.mjs');

export function nodeNames(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `r${index + 1}`);
}

export function sequencerNames(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `seq-${String.fromCharCode(97 + index)}`);
}

export function laneNames(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `tile-${String(index + 1).padStart(4, '0')}`);
}

export function groupNames(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `group-${index + 1}`);
}

/** Throws SeqError (78) for settings that cannot work. */
export function checkSettings(settings: LabSettings): void {
  checkCount('nodes', settings.nodes, MOST_NODES);
  checkCount('sequencers', settings.sequencers, MOST_SEQUENCERS);
  if (settings.lanes !== undefined) checkCount('lanes', settings.lanes, MOST_LANES);
  if (settings.pattern !== undefined) lanePattern(settings.pattern);
  checkTiming({ ...DEFAULT_TIMING, ttlMs: settings.ttlMs, blockTimeMs: settings.blockTimeMs });
}

/** The `--lanes` of the sequencers. Undefined if they run the default lane. */
export function lanesOf({ lanes, pattern }: LabSettings): string | undefined {
  return lanes === undefined ? pattern : LAB_LANES;
}

export function tokenFileOf(directory: string, { pattern }: LabSettings): string | undefined {
  return pattern === undefined ? undefined : join(directory, 'token');
}

export function urlOf(place: Place): string {
  return `${place.kind === 'redis' ? 'redis' : 'http'}://127.0.0.1:${place.port}`;
}

export interface Paths {
  /** All files of this process; removed by `wipe` and `down`. */
  home: string;
  data: string;
  /** Redis only. */
  config: string;
  log: string;
}

export function pathsOf(directory: string, name: string): Paths {
  const home = join(directory, name);
  return {
    home,
    data: join(home, 'data'),
    config: join(home, 'redis.conf'),
    log: join(directory, 'logs', `${name}.log`),
  };
}

export function redisSpec(directory: string, place: Place, program: string): ProcessSpec {
  const paths = pathsOf(directory, place.name);
  return {
    name: place.name,
    command: program,
    args: [paths.config],
    cwd: paths.home,
    logFile: paths.log,
    env: cleanEnvironment(directory),
  };
}

export interface SequencerPlan {
  directory: string;
  place: Place;
  /** Every process of the lab. */
  places: readonly Place[];
  settings: LabSettings;
  /** The address under which this sequencer reaches a node, when it is not the node's own; '' leaves the node out. */
  nodeUrl?: (sequencer: string, node: Place) => string;
  extraArgs?: readonly string[];
  env?: Readonly<Record<string, string>>;
}

export function sequencerSpec(plan: SequencerPlan): ProcessSpec {
  const { directory, place, places, settings } = plan;
  const paths = pathsOf(directory, place.name);
  const args = [SELF, 'run', '--id', place.name];
  for (const node of places.filter((other) => other.kind === 'redis')) {
    const url = plan.nodeUrl?.(place.name, node) ?? urlOf(node);
    if (url !== '') args.push('--node', `${node.name}=${url}`);
  }
  args.push(
    '--store',
    paths.data,
    '--ttl',
    `${settings.ttlMs}ms`,
    '--block-time',
    `${settings.blockTimeMs}ms`,
    '--http',
    `127.0.0.1:${place.port}`,
  );
  for (const peer of places.filter((other) => other.kind === 'sequencer' && other.name !== place.name))
    args.push('--peer', urlOf(peer));
  if (settings.eager) args.push('--eager');
  const lanes = lanesOf(settings);
  const tokenFile = tokenFileOf(directory, settings);
  if (lanes !== undefined) args.push('--lanes', lanes);
  if (tokenFile !== undefined) args.push('--http-token-file', tokenFile);
  if (settings.groups !== undefined) {
    const index = sequencerNames(settings.sequencers).indexOf(place.name);
    args.push('--group', groupNames(settings.groups)[Math.floor((index * settings.groups) / settings.sequencers)]!);
  }
  args.push(...(plan.extraArgs ?? []), ...(settings.application?.runArgs ?? []));
  return {
    name: place.name,
    command: process.execPath,
    args,
    cwd: settings.application?.cwd ?? paths.home,
    logFile: paths.log,
    // A lab has one disk, and nothing on it is meant to last.
    env: { ...cleanEnvironment(directory), SEQ_ACCEPT_SINGLE_COPY: 'true', ...plan.env },
  };
}

/**
 * The operator's own SEQ_* variables, contexts and configuration must not reach the lab's processes: a lane set there
 * would split the lab.
 */
function cleanEnvironment(directory: string): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !/^(SEQ_|VITEST|NODE_OPTIONS$|NODE_CHANNEL)/.test(name));
  return { ...Object.fromEntries(kept), NODE_ENV: 'production', XDG_CONFIG_HOME: join(directory, 'no-config') };
}

function checkCount(what: 'nodes' | 'sequencers' | 'lanes', count: number, most: number): void {
  if (Number.isSafeInteger(count) && count >= 1 && count <= most) return;
  throw new SeqError({
    code: 'BAD_LAB_SIZE',
    message: `--${what} ${count} is out of range (1 to ${most})`,
    why: 'all processes of a lab run on this machine',
    changed: 'nothing',
    next: [seq('lab up', { [what]: { nodes: 3, sequencers: 2, lanes: 100 }[what] })],
  });
}
