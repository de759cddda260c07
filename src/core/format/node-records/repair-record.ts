// The field `after` of the audit record of a repair: the head that the repair left. `seq repair undo` of every release
// reads it, so its beginning never changes.
import type { Hash, Height } from '../../protocol/types.js';

interface Head {
  height: Height;
  hash: Hash;
}

export function repairedHeadText({ height, hash }: Head): string {
  return `height ${height} ${hash}`;
}

/** The heights at which the change of this audit record kept one block and discarded another that may be committed. */
export function readDecidedHeights({ what, after = '' }: Record<string, string>): Height[] {
  if (what === 'repair undo') return [readRepairedHead(after)?.height ?? 0];
  return what === 'repair' ? [...after.matchAll(/ (\d+):[0-9a-f]{64}/g)].map(([, height]) => Number(height)) : [];
}

export function readRepairedHead(text: string): Head | undefined {
  const [, height, hash] = /^height (\d+) ([0-9a-f]{64})/.exec(text) ?? [];
  return hash === undefined ? undefined : { height: Number(height), hash };
}
