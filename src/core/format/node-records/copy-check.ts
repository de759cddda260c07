// What a check has found in one copy of a lane, as the nodes remember it in `ops:checks` (docs/PROTOCOL.md section 2).
// A record is `<version> <JSON>`, and the highest version of a field wins. Pure.
import { parseObject } from '../../net/http-answer.js';
import type { Height, NodeView } from '../../protocol/types.js';

/** `backup-read` has one record, about the latest backup that was read and found intact. */
const KINDS = ['node', 'store', 'backup', 'backup-read'] as const;
/** Keeps a record below the size that the nodes accept. */
const MAX_TEXT_LENGTH = 400;
const MAX_FILES = 10;

/** Damage of a backup whose cure `seq backup verify` can confirm, without a comparison with the other copies. */
export interface BackupFault {
  /** The damaged files. A record keeps only the first few. */
  files: string[];
  /** The backup has lost its newest files while it ends below this height. */
  minHeight: Height;
}

export interface FoundDamage {
  code: string;
  why: string;
  /** The lowest and the highest damaged height on a node. */
  heights?: { from: Height; to: Height } | undefined;
  /** By node id, the copies of the data in which it was found. A rebuilt node has another one. */
  incarnations?: Record<string, string> | undefined;
  backup?: BackupFault | undefined;
}

export interface CopyCheck {
  kind: (typeof KINDS)[number];
  /** The id of a node or of a sequencer, or the target of a backup. '' for a conflict between nodes. */
  name: string;
  /** The time of the check, which is also the version of the record. */
  atMs: number;
  /** Absent once a later check has found the copy intact. */
  damage?: FoundDamage | undefined;
}

export function checkField({ kind, name }: Pick<CopyCheck, 'kind' | 'name'>): string {
  return kind === 'backup-read' ? kind : `${kind} ${name}`;
}

export function checkText({ kind, name, atMs, damage }: CopyCheck): string {
  const backup = damage?.backup && { ...damage.backup, files: damage.backup.files.slice(0, MAX_FILES) };
  const bounded = damage && { ...damage, why: damage.why.slice(0, MAX_TEXT_LENGTH), backup };
  return `${atMs} ${JSON.stringify({ kind, name, damage: bounded })}`;
}

/** The newest record of each copy. A record that does not parse is ignored. */
export function checksIn(views: readonly NodeView[]): CopyCheck[] {
  const checks = [...new Set(views.flatMap(({ checks: texts = [] }) => texts))].flatMap(
    (text) => parseCheck(text) ?? [],
  );
  return [...new Map(checks.sort((a, b) => a.atMs - b.atMs).map((one) => [checkField(one), one])).values()];
}

function parseCheck(text: string): CopyCheck | undefined {
  const [, version, json = ''] = /^(\d{1,15}) (.*)$/s.exec(text) ?? [];
  const fields = parseObject(json) ?? {};
  const kind = KINDS.find((one) => one === fields['kind']);
  const { name, damage } = fields;
  if (kind === undefined || typeof name !== 'string') return undefined;
  return { kind, name, atMs: Number(version), damage: damage ? parseDamage(damage) : undefined };
}

function parseDamage({ code, why, heights, incarnations, backup }: Partial<FoundDamage>): FoundDamage {
  const { from = NaN, to = NaN } = heights ?? {};
  return {
    code: typeof code === 'string' ? code : '',
    why: typeof why === 'string' ? why : '',
    heights: Number.isSafeInteger(from) && Number.isSafeInteger(to) ? { from, to } : undefined,
    incarnations: incarnations ?? undefined,
    backup: Array.isArray(backup?.files) && Number.isSafeInteger(backup.minHeight) ? backup : undefined,
  };
}
