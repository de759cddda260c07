// Doubts about blocks that no node and no store shows, although the nodes agree with each other (docs/PROTOCOL.md
// section 8). Pure.
import { namesText } from '../../base/names-text.js';
import { advice } from '../../base/steps.js';
import { beginningOf } from '../../protocol/provenance.js';
import type { Height } from '../../protocol/types.js';
import { doubt, type Doubt } from './doubts.js';
import type { AnsweringNode } from './evidence.js';
import type { Scene } from './scene.js';

const ASK_STORES = advice('start the sequencers, or give their stores by --store DIR');

/** `top`: the head of the chosen chain. The stores of a whole roster hold all that was acknowledged. */
export function unseenBlocks(scene: Scene, top: Height): Doubt[] {
  return scene.roster?.isVouched ? [] : [interrupted(scene, top) ?? afterDumps(scene, top) ?? []].flat();
}

/** Nothing but dumps was read. They may be older than a recovery, whose sequencers may still run. */
export function hasOnlyDumps({ ours, quorum, stores, roster }: Scene): boolean {
  if (ours.filter(isFromDump).length < quorum) return false;
  return roster === undefined ? stores.every(({ chain }) => chain === null) : roster.isUnwitnessed === true;
}

function isFromDump({ view }: AnsweringNode): boolean {
  return view.admission === 'restarted' && view.info?.['aof_enabled'] === '0';
}

/** A recovery marks the nodes with the head of its chain, and empties them before it fills them. */
function interrupted({ newest, configuration }: Scene, top: Height): Doubt | undefined {
  const height = beginningOf(newest, configuration?.settings.began)?.height ?? 0;
  if (height <= top) return undefined;
  const text = `an earlier recovery had a chain up to block ${height}, which no node and no store that was read has`;
  return doubt('outdone', text, ASK_STORES);
}

/** Dumps of one moment agree with each other, however old they are. */
function afterDumps({ ours, quorum, stores, without = [] }: Scene, top: Height): Doubt | undefined {
  const dumped = ours.filter(isFromDump);
  if (dumped.length < quorum) return undefined;
  const known = new Set(ours.flatMap(({ view }) => [...view.sequencers, ...(view.absent ?? [])].map(({ id }) => id)));
  const read = stores.filter(({ chain }) => chain !== null).length + without.length;
  if (read >= Math.max(known.size, Math.min(top, 1))) return undefined;
  // A store that was given by its directory does not say whose it is.
  const unnamed = [...known]
    .filter(
      (id) => !without.includes(id) && !stores.some((one) => one.chain !== null && (one.seat?.name ?? one.id) === id),
    )
    .sort();
  const some =
    unnamed.length === known.size - read
      ? `no store of ${namesText(unnamed)} was read`
      : `not every store of ${namesText(unnamed)} was read`;
  const unread = read === 0 ? 'no store was read' : some;
  const text = `${namesText(dumped.map(({ id }) => id))} came back from dumps, which lack later blocks, and ${unread}`;
  return doubt('unknown', text, ASK_STORES);
}
