// `seq backup create` fails once for each hole that it leaves. A hole usually stays until a prune, and a nightly job
// that failed every time would hide the next one. So the backup has an empty file for each hole that was reported.
import { clusterDigest, REGISTRY_FOLDER } from '../layout/files.js';
import { union, without, type Range } from '../ranges.js';
import type { BackupTarget } from '../target.js';

/** Blocks that the backup lacks, although it has or had older ones. */
export interface Hole extends Range {
  /** The folder of their chain. */
  folder: string;
  lane: string;
}

const PREFIX = `${REGISTRY_FOLDER}/reported-hole-`;

/** The name of a purged lane must not stay in the backup, so the folder is hashed. */
const prefixOf = ({ folder }: Hole): string => `${PREFIX}${clusterDigest(folder)}-`;

/** Returns the holes that no earlier call has returned. Throws BACKUP_UNREACHABLE. */
export async function takeNewHoles(target: BackupTarget, holes: readonly Hole[]): Promise<Hole[]> {
  if (holes.length === 0) return [];
  const reported = new Map<string, Range[]>();
  for await (const { name } of target.list(`${REGISTRY_FOLDER}/`)) {
    const [, prefix, from, to] = /^(.*-)(\d+)-(\d+)$/.exec(name) ?? [];
    if (prefix !== undefined) reported.getOrInsert(prefix, []).push({ from: Number(from), to: Number(to) });
  }
  const fresh = holes.filter((hole) => without([hole], union(reported.get(prefixOf(hole)) ?? [])).length > 0);
  for (const hole of fresh) await target.write(`${prefixOf(hole)}${hole.from}-${hole.to}`, Buffer.alloc(0));
  return fresh;
}
