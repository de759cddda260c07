// Sequencers that are refused because their store holds another chain. After a mistaken initialisation, nothing else
// shows that the healthy cluster on the nodes is not the one that issued the earlier receipts. Pure.
import { seq } from '../../../base/steps.js';
import { codeOfLastWord } from '../../../format/final-record.js';
import { lastSeen } from '../why-unable.js';
import { list } from './facts.js';
import { observed, type Declarations, type Observation, type RuleContext, type Topic } from './topic.js';

/** Twice the longest restart back-off of Kubernetes, so the finding lasts while a supervisor keeps trying. */
const RECENT_MS = 600_000;

const FINDINGS = {
  STORE_FOREIGN: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { next: seq('explain', 'STORE_FOREIGN') },
    explanation: 'shared',
  },
} satisfies Declarations;

export const FOREIGN_STORES: Topic<typeof FINDINGS> = { findings: FINDINGS, rule: findForeignStores };

function findForeignStores({ facts }: RuleContext): Observation[] {
  const refused = facts.absent.filter(
    ({ lastWord, seenMs }) => codeOfLastWord(lastWord) === 'STORE_FOREIGN' && seenMs < RECENT_MS,
  );
  if (refused[0] === undefined) return [];
  const reason =
    `${list(refused.map(({ id }) => id))} cannot run with the store of another cluster; if the nodes were ` +
    `initialised again, this chain lacks the earlier items; ${lastSeen(refused[0])}`;
  const finding = observed('STORE_FOREIGN', reason, [], [seq('explain', 'STORE_FOREIGN')]);
  return [{ ...finding, toldAbsent: refused }];
}
