// Findings about single nodes, each with the command that helps. Pure.
import { advice, redis, seq, type NextStep } from '../../../base/steps.js';
import { generationOf, replaces } from '../../../format/generation.js';
import { USE_NEWER_RELEASE } from '../../../format/newer.js';
import { isNearEnd, MAX_EPOCH_LEAP } from '../../../protocol/types.js';
import { deleteConfiguration, deleteEpoch, forgetRecord, setStreamAside } from '../epochs.js';
import type { Finding, NodeRow, ReasonCode, SummarizeOptions } from '../cluster-view.js';
import { letWrite, whyNoWrites } from '../write-refusal.js';
import { isMisnamed, isOfFamily, letIn, members, reach, warning, type Facts } from './facts.js';

export function nodeFindings(facts: Facts, options: SummarizeOptions): Finding[] {
  return facts.nodes.flatMap((n): Finding[] => {
    const warn = (code: ReasonCode, reason: string, next: NextStep): Finding[] => [
      { verdict: 'WARN', code, reason, nodes: [n.id], next: [next] },
    ];
    // No admission and no repair reaches it before that.
    if (whyNoWrites(n) !== '' && n.state !== 'FOREIGN' && n.state !== 'STRANGER')
      return [warning('NODE_REFUSED', `${n.id}: ${whyNoWrites(n)}`, [n.id], ...letWrite(n))];
    switch (n.state) {
      case 'OK':
        return [];
      case 'DOWN':
        return warn('NODE_DOWN', `${n.id}: ${n.note}`, reach(n, options));
      case 'REFUSED':
        return warn('NODE_REFUSED', `${n.id} refuses: ${n.note}`, letIn(n, options));
      case 'FOREIGN':
        return [foreignFinding(facts, n)];
      case 'STRANGER':
        return [warning('NOT_MEMBER', `${n.id}: ${n.note}`, [n.id], seq('config show'), unlist(n))];
      case 'EMPTY':
        return warn('NODE_NOT_ADMITTED', `${n.id} is not admitted: ${n.note}`, admit(facts, n));
      case 'OUT':
        if (n.strayConfig)
          return warn(
            'NODE_NOT_ADMITTED',
            `${n.id} is not admitted: ${n.note}`,
            deleteConfiguration(n.url, facts.lane),
          );
        return warn(
          'NODE_NOT_ADMITTED',
          `${n.id} is not admitted: ${n.note}`,
          n.admission === 'admitting' && !facts.locksOnly ? seq('status', { watch: true }) : admit(facts, n),
        );
      case 'WARN':
        if (isNearEnd(n) || (n.epoch ?? 0) > (facts.leader?.epoch ?? Infinity) + MAX_EPOCH_LEAP)
          return warn('NODE_FENCED', `${n.id}: ${n.note}`, deleteEpoch(n.url, facts.lane));
        if (n.diverged !== null) return [divergedFinding(facts, n)];
        if (n.lockStuck !== '')
          return facts.leader === null
            ? []
            : warn('LOCK_STUCK', `${n.id}: ${n.note}`, seq('stepdown', { revoke: true }));
        if ((n.lag ?? 0) > 0) return warn('NODE_LAGGING', `${n.id} is ${n.note}`, seq('stream diff', { on: n.id }));
        if (facts.leader !== null && n.epoch !== null && n.epoch > facts.leader.epoch)
          return warn('NODE_FENCED', `${n.id}: ${n.note}`, seq('epoch show'));
        if (facts.conflicts.some((one) => one.height === n.head && one.nodes.includes(n.id))) return [];
        if (n.head === facts.committed?.height && n.headHash !== facts.committed?.hash && facts.committed?.hash) {
          return warn('NODE_ORPHAN', `${n.id} ${n.note}`, seq('stream diff', { on: n.id }));
        }
        if (facts.leader !== null && n.owner === facts.leader.owner && (n.epoch ?? 0) < facts.leader.epoch)
          return warn('EPOCH_BEHIND', `${n.id}: ${n.note}`, seq('epoch heal'));
        return warn('NODE_UNLEASED', `${n.id}: ${n.note}`, seq('status', { watch: true }));
    }
  });
}

function unlist({ id }: NodeRow): NextStep {
  return advice(`take ${id} out of the nodes that the context, --node or SEQ_NODE names`);
}

/** Only a leader answers `node admit`. A repair takes a term of its own. */
function admit({ locksOnly }: Facts, { id }: NodeRow): NextStep {
  return locksOnly ? seq('repair') : seq('node admit', { on: id });
}

/** A copy of another node is emptied by hand. Any other data is not ours to touch: the address may be wrong. */
function foreignFinding(facts: Facts, n: NodeRow): Finding {
  const { id, url, note } = n;
  if (facts.newer.includes(id)) return warning('NODE_FOREIGN', `${id}: ${note}`, [id], USE_NEWER_RELEASE);
  const copy = facts.copied.find((one) => one.id === id);
  const others = members(facts).filter((one) => one.admitted).length;
  // Another generation of this cluster. What counts stands on the others: it has nothing that is missing there.
  if (copy === undefined && isOfFamily(facts.cluster, n) && n.cluster !== facts.cluster && others >= facts.quorum) {
    const isOlder = !isMisnamed(facts, n) && generationOf(n.cluster) < generationOf(facts.cluster);
    if (isOlder) {
      const missed = `${id} has missed a recovery: ${note}; the others are ${facts.cluster}`;
      // One command hands it to the leaders of all lanes, and keeps its streams aside.
      return warning('NODE_FOREIGN', missed, [id], seq('cluster recover', { 'dry-run': true }));
    }
    const byHand = isMisnamed(facts, n) ? ', which no recovery can have written' : '';
    const reason =
      `${id}: ${note}${byHand}; the others are ${facts.cluster}; ` +
      'once it has forgotten that, the leader fills it anew';
    return warning('NODE_FOREIGN', reason, [id], forgetRecord(url, facts.lane));
  }
  if (copy === undefined && replaces(facts.cluster, n.cluster) && others >= facts.quorum) {
    const reason =
      `${id} holds the chain in whose place the lane was made anew: ${note}; ` +
      'once it has let go of that, the leader fills it';
    const aside = (n.head ?? 0) > (n.floor ?? 0) ? [setStreamAside(url, facts.lane, n.cluster)] : [];
    return warning('NODE_FOREIGN', reason, [id], ...aside, forgetRecord(url, facts.lane));
  }
  if (copy === undefined) return warning('NODE_FOREIGN', `${id}: ${note}`, [id], seq('config show'));
  const reason =
    `${id} holds a copy of ${copy.of}: ${note}; once it has forgotten that` +
    `${copy.isReplica ? ', and is a master again,' : ''} the leader fills it anew`;
  const next = [...(copy.isReplica ? [redis(url, 'replicaof', 'no', 'one')] : []), forgetRecord(url, facts.lane)];
  return warning('NODE_FOREIGN', reason, [id], ...next);
}

/** A leader replaces an uncommitted block of an earlier epoch by itself. It never replaces one of the same epoch. */
function divergedFinding(facts: Facts, n: NodeRow): Finding {
  const replaced = n.diverged !== null && (n.headEpoch ?? 0) < n.diverged.epoch && facts.leader !== null;
  return {
    verdict: 'WARN',
    code: 'DIVERGED',
    reason: `${n.id}: ${n.note}${replaced ? '; the leader replaces it' : ''}`,
    nodes: [n.id],
    next: [replaced ? seq('status', { watch: true }) : seq('repair plan')],
  };
}
