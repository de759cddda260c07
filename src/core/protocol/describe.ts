// Tallies, replies and verdicts as sentences, for status, logs and errors: "2 of 3 hold it; r2 did not answer". It
// never guesses: it names the nodes that did not answer, and says whether they could change the verdict. Pure
// functions. docs/PROTOCOL.md section 9.
import type { HeightVerdict } from './ledger.js';
import { describeUnknown } from './no-answer.js';
import { quorumOf, votesOf } from './quorum.js';
import { refusalText } from './refusals.js';
import type { Hash, NodeReply } from './types.js';

/** `r1`, `r1 and r2`, `r1, r2 and r3`. */
export function listed(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words[words.length - 1]}`;
}

/** The first 8 digits. A person can tell two blocks of one height apart by them; a program must never rely on them. */
export function shortHash(hash: Hash): string {
  return hash.slice(0, 8);
}

/** One node's reply, without its name. */
export function describeReply(reply: NodeReply<unknown>): string {
  switch (reply.outcome) {
    case 'accepted':
      return 'accepted';
    case 'refused':
      return refusalText(reply);
    case 'unknown':
      return describeUnknown(reply);
  }
}

function ofQuorum(yes: number, n: number, accepted: string): string {
  return `${yes} of ${n} ${accepted}, and the quorum is ${quorumOf(n)}`;
}

/** The tally, followed by the reply of every node that did not accept. */
export function describeReplies(
  replies: readonly { node: string; reply: NodeReply<unknown> | undefined }[],
  n: number,
  accepted = 'accepted',
): string {
  const votes = votesOf(
    replies.map((one) => one.reply),
    n,
  );
  const others = replies.flatMap(({ node, reply }) =>
    reply === undefined
      ? [`${node}: no response yet`]
      : reply.outcome === 'accepted'
        ? []
        : [`${node}: ${describeReply(reply)}`],
  );
  const unasked = n - replies.length;
  if (unasked > 0) others.push(`${unasked} ${unasked === 1 ? 'was' : 'were'} not asked`);
  return [ofQuorum(votes.yes, n, accepted), ...others].join('; ');
}

/** One height in one sentence. It names the nodes behind the verdict. */
export function describeVerdict(v: HeightVerdict): string {
  return [headline(v), ...besides(v)].join('; ');
}

function headline(v: HeightVerdict): string {
  const at = `height ${v.height}`;
  const block = v.hash === null ? '' : shortHash(v.hash);
  switch (v.verdict) {
    case 'committed':
      if (v.holders.length === 0) return `${at}: ${block} is committed, but no reachable node holds it`;
      return `${at}: ${block} is committed and on ${v.copies} of ${v.n} nodes`;
    case 'pending':
    case 'undetermined': {
      if (v.hash === null) return `${at}: unknown, because too few admitted nodes responded`;
      const epochs =
        v.epochs.length > 1 ? `; copies from different epochs (${v.epochs.join(', ')}) do not count together` : '';
      const state = v.mayBeCommitted || v.epochs.length > 1 ? 'not known to be committed' : 'uncommitted';
      const copies = `on ${v.copies} of ${v.n} nodes in epoch ${v.epoch}, quorum is ${quorumOf(v.n)}`;
      return `${at}: ${block} is ${state} (${copies})${epochs}`;
    }
    case 'orphan':
      return `${at}: ${block} is committed, but the reachable nodes hold only an orphan block`;
    case 'conflict':
      return `${at}: CONFLICT, ${v.why}`;
    case 'damaged':
      return `${at}: damaged, and too few valid copies remain to show which block is committed`;
    case 'missing':
      return `${at}: missing from a node that holds the blocks below and above it`;
    case 'trimmed':
      return `${at}: committed, and trimmed from the nodes`;
    case 'empty':
      return `${at}: no block`;
  }
}

function besides(v: HeightVerdict): string[] {
  const out: string[] = [];
  const damaged = v.damaged.map((one) => one.node);
  const orphans = v.orphans.map((one) => one.node);
  const without = v.lacking.filter((id) => !damaged.includes(id) && !orphans.includes(id) && !v.missing.includes(id));
  if (without.length > 0 && v.verdict !== 'empty' && v.hash !== null && v.verdict !== 'conflict') {
    out.push(`${listed(without)} ${without.length === 1 ? 'lacks' : 'lack'} it`);
  }
  for (const one of v.orphans)
    out.push(`${one.node} holds the orphan block ${shortHash(one.hash)} from epoch ${one.epoch}`);
  for (const one of v.damaged) out.push(`${one.node} is damaged there (${one.why})`);
  if (v.missing.length > 0) out.push(`${listed(v.missing)} ${v.missing.length === 1 ? 'has' : 'have'} a hole there`);
  if (v.trimmed.length > 0 && v.verdict !== 'trimmed')
    out.push(`${listed(v.trimmed)} ${v.trimmed.length === 1 ? 'has' : 'have'} trimmed it`);
  if (v.leftOut.length > 0) out.push(`${listed(v.leftOut)} ${v.leftOut.length === 1 ? 'is' : 'are'} not admitted`);
  if (v.unknown.length > 0) out.push(`it is unknown which block ${listed(v.unknown)} accepted`);
  return out;
}
