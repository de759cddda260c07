// Forecasts how much memory each node will need once the retained range is full, and when that will be. The answer
// comes from what the leader says about its blocks (docs/PROTOCOL.md sections 6 and 8). It is a forecast from the
// newest blocks, not a promise. There is no forecast where nobody leads. Pure.
import { configStep } from '../../errors/config-step.js';
import { advice } from '../../errors/steps.js';
import { duration } from '../../text/duration.js';
import { formatSize } from '../../text/units.js';
import { factOf } from '../../format/heartbeat/presence.js';
import type { NodeView } from '../../protocol/types.js';
import { viewsOf, type CheckedNode, type DoctorObservation, type DoctorTopic } from './doctor-finding.js';
import type { Declarations } from '../view/findings/topic.js';

const FINDINGS = {
  MEMORY_FORECAST: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'memory',
    explanation: {
      meaning: 'The blocks that a node is configured to retain are expected to exceed 90% of its memory limit.',
      causes: [],
      todo: ['raise maxmemory, or lower --retain-blocks or --retain-bytes of every sequencer'],
    },
  },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const MEMORY: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: ofForecast };

export interface MemoryForecast {
  node: string;
  usedBytes: number;
  /** maxmemory, or else the host's memory. null when neither is known. */
  limitBytes: number | null;
  limited: boolean;
  /** Bytes once the retained range is full. null when no leader says how large its blocks are. */
  fullBytes: number | null;
  /** What the retained blocks of this lane take now, if all are as large as the newest. null as for `fullBytes`. */
  blockBytes: number | null;
  /** Time until the limit is reached, at the pace of the newest blocks. null: it is not expected. */
  reachedInMs: number | null;
}

/** What Redis stores for each block besides the payload: names, two hashes, the owner. */
const PER_BLOCK = 300;
const COMFORT = 0.9;
const MIB = 1024 * 1024;

export function forecastOf(nodes: readonly CheckedNode[]): MemoryForecast[] {
  const views = viewsOf(nodes);
  const leader = views
    .flatMap((view) => view.sequencers)
    .find((one) => one.role === 'leader' && (factOf(one, 'blockBytes') ?? -1) >= 0);
  const size = factOf(leader, 'blockBytes') ?? NaN;
  const everyMs = factOf(leader, 'blockEveryMs') ?? NaN;
  const retainBlocks = factOf(leader, 'retainBlocks') ?? NaN;
  const retainBytes = factOf(leader, 'retainBytes') ?? NaN;
  const perBlock = size + PER_BLOCK;
  const blocks = Math.min(retainBlocks, size > 0 ? retainBytes / size : Infinity);
  return nodes.flatMap(({ id, view, checkup }): MemoryForecast[] => {
    if (checkup.outcome !== 'accepted') return [];
    const { info } = checkup.value;
    const usedBytes = Number(info['used_memory'] ?? 0);
    const most = Number(info['maxmemory'] ?? 0);
    const host = Number(info['total_system_memory'] ?? 0);
    const limitBytes = most > 0 ? most : host > 0 ? host : null;
    const base = { node: id, usedBytes, limitBytes, limited: most > 0 };
    if (view.outcome !== 'accepted' || !Number.isFinite(blocks) || !Number.isFinite(perBlock))
      return [{ ...base, fullBytes: null, blockBytes: null, reachedInMs: null }];
    const missing = Math.max(0, Math.round(blocks) - retained(view.value));
    const fullBytes = Math.round(usedBytes + missing * perBlock);
    const reached = limitBytes !== null && fullBytes > COMFORT * limitBytes && everyMs > 0;
    return [
      {
        ...base,
        fullBytes,
        blockBytes: retained(view.value) * perBlock,
        reachedInMs: reached
          ? Math.max(0, Math.round(((COMFORT * limitBytes - usedBytes) / perBlock) * everyMs))
          : null,
      },
    ];
  });
}

function retained({ head, floor }: NodeView): number {
  return Math.max(0, head - floor);
}

function ofForecast(nodes: readonly CheckedNode[]): Found[] {
  return forecastOf(nodes).flatMap((one): Found[] => {
    if (one.reachedInMs === null || one.fullBytes === null || one.limitBytes === null) return [];
    const { url, checkup } = nodes.find(({ id }) => id === one.node)!;
    const info = checkup.outcome === 'accepted' ? checkup.value.info : {};
    const need = Math.ceil((one.fullBytes * 1.25) / MIB);
    const size = one.limitBytes < MIB ? formatSize(one.limitBytes) : mib(one.limitBytes);
    const limit = `${one.limited ? 'its maxmemory' : "its host's memory"} (${size})`;
    const what =
      one.reachedInMs === 0
        ? `memory use is ${mib(one.usedBytes)}, which is ${Math.round((100 * one.usedBytes) / one.limitBytes)}% of ` +
          `${limit}; at the current block size, the node needs about ${mib(one.fullBytes)} at its retention limit`
        : `memory use will grow from ${mib(one.usedBytes)} to about ${mib(one.fullBytes)} as the node fills up to ` +
          `its retention limit; 90% of ${limit} will be used in about ${duration(one.reachedInMs)}`;
    const isFilledByOthers = one.reachedInMs === 0 && one.blockBytes !== null && one.blockBytes < one.usedBytes / 4;
    const others =
      isFilledByOthers &&
      `blocks of that size account for only ${formatSize(one.blockBytes!)} in this lane, so check whether ` +
        'other lanes or applications use the server';
    return [
      {
        code: 'MEMORY_FORECAST',
        node: one.node,
        what: [what, others, one.limited && 'above 90%, the leader keeps fewer blocks on the nodes']
          .filter(Boolean)
          .join('; '),
        fix: one.limited
          ? configStep({ url, info }, 'maxmemory', `${need}mb`)
          : advice('lower --retain-blocks or --retain-bytes of every sequencer'),
      },
    ];
  });
}

export function mib(bytes: number): string {
  return `${(bytes / MIB).toFixed(bytes < 10 * MIB ? 1 : 0)} MiB`;
}

/** The value that a part of the values (0 to 1) does not exceed. */
export function partOf(sorted: readonly number[], part: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? 0;
}
