// What an unfinished rollout leaves on the nodes (docs/PROTOCOL.md section 2). The record is a mark among the cordons,
// under an id that no sequencer can have. It never has the operator's command, which may contain secrets. Pure.
import { parseObject } from '../../net/http-answer.js';

export const ROLLOUT_KINDS = ['sequencers', 'nodes'] as const;
export type RolloutKind = (typeof ROLLOUT_KINDS)[number];

/** The process of a restart command, which outlives a rollout that stops. */
export interface CommandProcess {
  host: string;
  pid: number;
  /** Tells it from a later process with the same id. */
  identity: string;
}

export interface RolloutRecord {
  /** user@host */
  by: string;
  reason: string;
  /** By the operator's clock. */
  sinceMs: number;
  /** The targets that are not done. Null if they are too many for a mark. */
  left: readonly string[] | null;
  /** Present while the command for the first of them may be running. */
  command?: CommandProcess | undefined;
}

export interface RolloutMark {
  /** The higher version wins. It is 0 if there has been no rollout. */
  version: number;
  /** Undefined after the rollout has finished. */
  record: RolloutRecord | undefined;
}

/** With these limits, the JSON stays below the 4096 bytes of a mark, whatever the characters are. */
const MAX_TEXT_LENGTH = 120;
const MAX_LIST_BYTES = 2000;

export function rolloutMarkId(kind: RolloutKind): string {
  return `!rollout:${kind}`;
}

/** The JSON has no `atMs`, so no release reads it as a cordon. */
export function writeRolloutMark({ version, record }: RolloutMark): string {
  if (record === undefined) return `${version} `;
  const [by, reason] = [record.by, record.reason].map((text) => text.slice(0, MAX_TEXT_LENGTH));
  const left = Buffer.byteLength(JSON.stringify(record.left)) > MAX_LIST_BYTES ? null : record.left;
  return `${version} ${JSON.stringify({ by, reason, sinceMs: record.sinceMs, left, command: record.command })}`;
}

export function newestRolloutMark(kind: RolloutKind, marks: readonly { id: string; mark: string }[]): RolloutMark {
  let newest: RolloutMark = { version: 0, record: undefined };
  for (const { mark } of marks.filter(({ id }) => id === rolloutMarkId(kind))) {
    const [, version, text = ''] = /^(\d{1,15}) (.*)$/s.exec(mark) ?? [];
    if (Number(version) > newest.version) newest = { version: Number(version), record: readRecord(text) };
  }
  return newest;
}

function readRecord(text: string): RolloutRecord | undefined {
  const { by, reason, sinceMs, left, command } = parseObject(text) ?? {};
  if (typeof by !== 'string' || typeof reason !== 'string' || typeof sinceMs !== 'number') return undefined;
  const isList = Array.isArray(left) && left.every((id) => typeof id === 'string');
  return { by, reason, sinceMs, left: isList ? left : null, command: readCommand(command) };
}

function readCommand(value: unknown): CommandProcess | undefined {
  const { host, pid, identity } = (value ?? {}) as Record<string, unknown>;
  const isPid = typeof pid === 'number' && Number.isSafeInteger(pid) && pid > 0;
  return typeof host === 'string' && isPid && typeof identity === 'string' ? { host, pid, identity } : undefined;
}
