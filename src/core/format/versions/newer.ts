// What a later release has written is refused by name. It is never read by guesswork and never overwritten, and no
// next step deletes it.
import { advice, seq } from '../../errors/steps.js';
import { SeqError } from '../../errors/errors.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { NodeView } from '../../protocol/types.js';

export const USE_NEWER_RELEASE = advice('use the release of seq that wrote this data, or a later one');

/** `what` is a whole sentence that names the data and its format. */
export function formatNewer(what: string): SeqError {
  return new SeqError({
    code: 'FORMAT_NEWER',
    message: what,
    why: 'this release would misread the data, and could destroy it by overwriting it',
    changed: 'nothing',
    next: [USE_NEWER_RELEASE, seq('explain', 'FORMAT_NEWER')],
  });
}

/** Throws FORMAT_NEWER when some of a lane's `members` hold a newer format, and the others are no quorum. */
export function refuseNewerNodes(views: readonly NodeView[], members: number): void {
  const newer = views.filter((view) => view.newer);
  const usable = views.filter(({ admission }) => admission === 'admitted');
  if (newer.length === 0 || usable.length >= quorumOf(members)) return;
  throw formatNewer(`${newer.map(({ node }) => node).join(', ')}: ${newer[0]!.admissionWhy}`);
}
