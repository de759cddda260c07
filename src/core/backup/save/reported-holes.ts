// `seq backup create` fails once for each hole that it leaves. A hole usually stays until a prune, and a nightly job
// that failed every time would hide the next one. So the backup has an empty file for each hole that was reported.
import { SeqError } from '../../errors/errors.js';
import { clusterDigest, REGISTRY_FOLDER } from '../layout/files.js';
import { union, within, without, type Range } from '../ranges.js';
import type { BackupTarget } from '../target.js';

/** Blocks that the backup lacks, although it has or had older ones. */
export interface Hole extends Range {
  /** The folder of their chain. */
  folder: string;
  lane: string;
}

const PREFIX = `${REGISTRY_FOLDER}/reported-hole-`;

/** The name of a purged lane must not stay in the backup, so the folder is hashed. */
const prefixOf = (folder: string): string => `${PREFIX}${clusterDigest(folder)}-`;
const markerOf = (folder: string, { from, to }: Range): string => `${prefixOf(folder)}${from}-${to}`;

/** Returns the holes that no earlier call has returned. Throws BACKUP_UNREACHABLE. */
export async function takeNewHoles(target: BackupTarget, holes: readonly Hole[]): Promise<Hole[]> {
  if (holes.length === 0) return [];
  const reported = await listReported(target);
  const fresh = holes.filter((hole) => without([hole], union(reported.get(prefixOf(hole.folder)) ?? [])).length > 0);
  for (const hole of fresh) await target.write(markerOf(hole.folder, hole), Buffer.alloc(0));
  return fresh;
}

/**
 * Limits the markers of these chains to the holes that remain, so that a later loss of the filled blocks is new.
 * Returns a warning if that fails, because a writer need not have the right to delete.
 */
export async function forgetFilledHoles(
  target: BackupTarget,
  folders: readonly string[],
  holes: readonly Hole[],
): Promise<string[]> {
  if (folders.length === 0) return [];
  try {
    const reported = await listReported(target);
    for (const folder of folders) {
      const open = union(holes.filter((hole) => hole.folder === folder));
      for (const marked of reported.get(prefixOf(folder)) ?? []) {
        if (without([marked], open).length === 0) continue;
        for (const rest of within(open, marked.from, marked.to))
          await target.write(markerOf(folder, rest), Buffer.alloc(0));
        await target.remove(markerOf(folder, marked));
      }
    }
    return [];
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    return [`a hole was filled, but a new loss of its blocks will not change the exit code: ${error.why}`];
  }
}

/** By the prefix of their chain. */
async function listReported(target: BackupTarget): Promise<Map<string, Range[]>> {
  const reported = new Map<string, Range[]>();
  for await (const { name } of target.list(PREFIX)) {
    const [, prefix, from, to] = /^(.*-)(\d+)-(\d+)$/.exec(name) ?? [];
    if (prefix !== undefined) reported.getOrInsert(prefix, []).push({ from: Number(from), to: Number(to) });
  }
  return reported;
}
