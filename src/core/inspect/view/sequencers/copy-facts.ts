// What one sequencer's heartbeat says about the copies of its lane. Pure.
import { DEFAULT_LIMITS, DEFAULT_UNCOPIED_BYTES } from '../../../timings/config.js';
import type { HeightRange, UncopiedLimit } from '../../../format/heartbeat/copy-reports.js';
import { factOf } from '../../../format/heartbeat/presence.js';
import type { Height, Presence } from '../../../protocol/types.js';

export interface Heights {
  heightFrom: Height;
  heightTo: Height;
}

export interface CopyFacts {
  /** Present with `--backup`. `saved` is null before the first round. */
  backup?: { ageMs: number; saved: Heights | null; lost: Heights | null };
  /** What a leader retains on the nodes beyond the ordinary range. */
  uncopied?: { blocks: number; bytes: number; lastsMs: number | null };
  /** The limit that leaves no node room for blocks without a second copy. */
  noRoomBy?: UncopiedLimit;
  /** What the nodes have trimmed without a second copy. `isChosen`: the operator has accepted that limit. */
  singleCopy?: Heights & { limit: UncopiedLimit; isChosen: boolean; capBytes: number };
}

export function copyFacts(presence: Presence): CopyFacts {
  const facts: CopyFacts = {};
  const lagMs = factOf(presence, 'backupLagMs');
  if (lagMs !== undefined) {
    // A quiet lane of a fleet rarely rewrites its record, and only `seenAtMs` comes from its process.
    const sinceMs = (factOf(presence, 'seenAtMs') ?? 0) - (factOf(presence, 'backupAsOfMs') ?? Infinity);
    const saved = factOf(presence, 'backupRange');
    const lost = factOf(presence, 'backupLost');
    const ageMs = Math.round(Math.max(lagMs, sinceMs));
    facts.backup = { ageMs, saved: saved ? heightsOf(saved) : null, lost: lost ? heightsOf(lost) : null };
  }
  const blocks = factOf(presence, 'uncopiedBlocks');
  if (blocks !== undefined) {
    const lastsMs = factOf(presence, 'uncopiedLastsMs') ?? null;
    facts.uncopied = { blocks, bytes: factOf(presence, 'uncopiedBytes') ?? 0, lastsMs };
  }
  const noRoomBy = factOf(presence, 'noRoomBy');
  if (noRoomBy !== undefined) facts.noRoomBy = noRoomBy;
  const trimmed = factOf(presence, 'singleCopy');
  if (trimmed !== undefined) {
    const limit = factOf(presence, 'singleCopyLimit') ?? 'cap';
    const capBytes = factOf(presence, 'uncopiedCapBytes') ?? 0;
    facts.singleCopy = { ...heightsOf(trimmed), limit, isChosen: isChosen(limit, presence), capBytes };
  }
  return facts;
}

function isChosen(limit: UncopiedLimit, presence: Presence): boolean {
  if (factOf(presence, 'acceptsSingleCopy') === false) return false;
  if (limit === 'retain-bytes') return factOf(presence, 'retainBytes') !== DEFAULT_LIMITS.retainBytes;
  // Nodes that had more room than those without a maxmemory ran out because of the outage, and not of the setting.
  if (limit === 'maxmemory')
    return (factOf(presence, 'uncopiedCapBytes') ?? 0) <= DEFAULT_UNCOPIED_BYTES.withoutMaxmemory;
  return limit !== 'cap';
}

function heightsOf({ from, to }: HeightRange): Heights {
  return { heightFrom: from, heightTo: to };
}

export function blocksText({ heightFrom, heightTo }: Heights): string {
  return heightFrom === heightTo ? `block ${heightFrom}` : `blocks ${heightFrom} to ${heightTo}`;
}
