// Looks up the names that completion offers. Contexts come from the config file, a lab's processes from its record,
// codes from the catalogue of `explain`, and the rest from the nodes (completion-nodes.ts).
import type { Surroundings } from '../cluster/settings.js';
import type { NameKind } from '../support/flags/completes.js';

/** Counted from the start of the process, so that the shell has its answer within a second of the key. */
const GIVE_UP_AT_MS = 800;

/** A machine that has used up that time for the start alone also needs longer to read the replies of healthy nodes. */
function waitForNodesMs(): number {
  const startMs = performance.now();
  return Math.max(GIVE_UP_AT_MS - startMs, Math.min(startMs / 2, GIVE_UP_AT_MS));
}

/** Never fails, because a shell that completes must not show an error. The result is sorted. */
export async function lookUpNames(kinds: readonly NameKind[], around: Surroundings): Promise<string[]> {
  const lists = await Promise.all(kinds.map((kind) => namesOf(kind, around).catch(() => [])));
  return [...new Set(lists.flat())].sort();
}

async function namesOf(kind: NameKind, around: Surroundings): Promise<string[]> {
  if (kind === 'codes') return [...(await import('../codes/codes.js')).allCodes().keys()];
  if (kind === 'contexts') return Object.keys(around.sources.config?.contexts ?? {});
  if (kind === 'processes' || kind === 'lab nodes') {
    const rows = (await import('../compose/target.js')).labRows();
    return rows.filter((row) => kind === 'processes' || row.kind !== 'sequencer').map(({ name }) => name);
  }
  const settings = around.clusterSettings();
  const ids = settings.nodes.flatMap(({ id }) => id ?? []);
  if (kind === 'nodes' && ids.length === settings.nodes.length) return ids;
  const { namesOnNodes } = await import('./completion-nodes.js');
  return namesOnNodes(kind, { settings, env: around.sources.env, waitMs: waitForNodesMs });
}
