// What a chaos run ends with: the history of each lane, completed from logs, stores and nodes, and the report's counts.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { genesisHash } from '../../core/format/chain/block.js';
import type { PrivateCluster } from '../private-cluster.js';
import { only, type Anomaly, type ChainBlock, type Entry, type History } from './history.js';
import type { Lane } from './lane.js';
import { readLogFacts } from './logs.js';
import { readNode, readStore, type OpenStore } from './outcome.js';
import type { LongStall } from './stalls.js';
import { familyOf } from '../../core/format/chain/generation.js';

export interface FaultCount {
  fault: string;
  injected: number;
  skipped: number;
  why: string;
}

export interface ChaosReport {
  seed: number;
  durationMs: number;
  nodes: number;
  sequencers: number;
  ttlMs: number;
  nodeTimeoutMs: number;
  tls: boolean;
  exec: boolean;
  apply: boolean;
  autoRecover: boolean;
  /** 0: the default lane alone. */
  lanes: number;
  groups: number;
  rounds: number;
  faults: FaultCount[];
  counts: {
    blocks: number;
    terms: number;
    /** Hand-overs for the sake of placement. */
    moves: number;
    items: number;
    acknowledged: number;
    refused: number;
    unknown: number;
    unknownInChain: number;
    attempts: number;
    blocksRead: number;
    heads: number;
    statuses: number;
    /** Receipts with a result, receipts that said that it is unknown, and answers to queries. */
    results: number;
    resultsUnknown: number;
    answers: number;
    readmissions: number;
  };
  /**
   * From the checks after healing: ms until the next commit, until all sequencers had it, until all nodes were admitted
   * and had it.
   */
  healing: { commitMs: number[]; followersMs: number[]; nodesMs: number[]; boundMs: number };
  longestGapMs: number;
  /** Times without a commit although a sequencer, a quorum and the links between them were healthy. */
  stalls: { longestMs: number; overTwoLeases: number; list: LongStall[] };
  /**
   * How late this process's timers were at worst, and how long they were slow in total: the machine's share of every
   * delay.
   */
  machine: { worstLateMs: number; slowMs: number };
  /** Alarms in the sequencers' logs, by code. */
  alarms: { code: string; count: number; first: string }[];
  anomalies: Anomaly[];
}

/** Alarm codes that mean that the chain itself is broken. */
const BROKEN = new Set(['CONFLICT', 'CHAIN_MISMATCH', 'BUG', 'STORE_AHEAD', 'STATE_DIVERGED']);

/** Adds what the sequencers have logged to the record of each lane. Returns their alarms. */
export async function readLogs(cluster: PrivateCluster, lanes: readonly Lane[]): Promise<ChaosReport['alarms']> {
  const records = new Map(lanes.map(({ name, record }) => [name, record]));
  const alarms = new Map<string, ChaosReport['alarms'][number]>();
  for (const { name } of cluster.sequencers) {
    const facts = await readLogFacts(name, cluster.logFile(name), cluster.settings.ttlMs);
    // A log does not tell a move between groups from one by placement, and only the latter must wait.
    const entries = facts.entries.filter(({ entry }) => entry.is !== 'move' || cluster.settings.groups === undefined);
    for (const { lane, entry } of entries) records.get(lane)?.add(entry);
    for (const [code, { count, first }] of facts.alarms) {
      const known = alarms.get(code);
      alarms.set(code, { code, count: count + (known?.count ?? 0), first: known?.first ?? `${name}: ${first}` });
      if (BROKEN.has(code)) lanes[0]!.record.trouble(name, 'alarm', first);
    }
  }
  return [...alarms.values()];
}

/** One history for each lane, when no sequencer runs any more. Writes what stores and nodes hold to final.json. */
export async function readHistories(
  cluster: PrivateCluster,
  lanes: readonly Lane[],
  clusterName: string,
  open: OpenStore,
): Promise<History[]> {
  const names = lanes.map(({ name }) => name);
  const stored = new Map<string, ChainBlock[][]>();
  for (const { name } of cluster.sequencers)
    stored.set(name, await readStore(open(cluster.dataDirectory(name)), names));
  const histories: History[] = [];
  for (const [at, lane] of lanes.entries()) {
    const stores = [...stored].map(([who, chains]) => ({ who, blocks: chains[at]! }));
    histories.push({
      genesis: genesisHash(familyOf(clusterName), lane.name),
      entries: lane.record.entries,
      chain: stores.reduce((a, b) => (b.blocks.length > a.blocks.length ? b : a)).blocks,
      stores,
      nodes: await Promise.all(lane.nodes.map((node) => readNode(node, 1000))),
    });
  }
  const final = histories.map(({ genesis, chain, nodes, stores }, at) => ({
    lane: names[at],
    genesis,
    chain,
    nodes,
    stores: stores.map(({ who, blocks }) => ({ who, blocks: blocks.length })),
  }));
  writeFileSync(join(cluster.directory, 'final.json'), JSON.stringify(final));
  return histories;
}

export function countsOf(histories: readonly History[]): Omit<ChaosReport['counts'], 'readmissions'> {
  const all = <K extends Entry['is']>(is: K) => histories.flatMap((history) => only(history, is));
  const items = all('item');
  const blocks = histories.flatMap(({ chain }) => chain);
  const inChain = new Set(blocks.flatMap((block) => block.items.map(({ token }) => token)));
  return {
    blocks: blocks.length,
    terms: histories.reduce((sum, one) => sum + new Set(only(one, 'term').map(({ epoch }) => epoch)).size, 0),
    moves: all('move').length,
    items: items.length,
    acknowledged: items.filter(({ outcome }) => outcome === 'committed').length,
    refused: items.filter(({ outcome }) => outcome === 'refused').length,
    unknown: items.filter(({ outcome }) => outcome === 'unknown').length,
    unknownInChain: items.filter(({ outcome, token }) => outcome === 'unknown' && inChain.has(token)).length,
    attempts: items.reduce((sum, { attempts }) => sum + attempts, 0),
    blocksRead: all('block').length,
    heads: all('head').length,
    statuses: all('status').length,
    results: all('result').filter((one) => 'result' in one).length,
    resultsUnknown: all('result').filter((one) => 'unknown' in one).length,
    answers: all('answer').length,
  };
}

export function healingTimes(history: Pick<History, 'entries'>): Omit<ChaosReport['healing'], 'boundMs'> {
  const sorted = (what: 'commitMs' | 'followersMs' | 'nodesMs'): number[] =>
    only(history, 'healing')
      .flatMap((healing) => healing[what] ?? [])
      .sort((a, b) => a - b);
  return { commitMs: sorted('commitMs'), followersMs: sorted('followersMs'), nodesMs: sorted('nodesMs') };
}
