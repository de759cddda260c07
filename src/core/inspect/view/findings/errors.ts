// Notices about errors that a sequencer reports and that need not be a fault of the cluster. Pure.
import { seq } from '../../../errors/steps.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { list, type Facts } from './facts.js';
import { nodesFailingOnlyFor, REPORT_PERIOD } from './links.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  REQUESTS_REJECTED: {
    kind: 'notice',
    explanation: {
      meaning: 'A sequencer keeps answering one kind of HTTP request with the same error.',
      causes: [
        'callers use a wrong token, or send invalid requests',
        'the limit of consumers is reached, or a consumer asks for blocks that were trimmed',
        'the child process does not answer queries',
      ],
      todo: ['run `seq explain CODE` with the error code in the message'],
    },
  },
  BACKUP_RUN_FAILED: {
    kind: 'notice',
    explanation: {
      meaning: "A sequencer's latest backup run failed. After three intervals without a backup, BACKUP_BEHIND follows.",
      causes: ['the target is unreachable, full or read-only', 'the credentials for the target have expired'],
      todo: ['fix the error in the message; the sequencer retries by itself'],
    },
  },
} satisfies Declarations;

export const ERRORS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts }) => {
    const reporting = facts.sequencers.filter((one) => one.alive && (one.httpErrors ?? one.backupFailure));
    return [...rejectedRequests(reporting, facts), ...reporting.flatMap(failedBackup)];
  },
};

function rejectedRequests(sequencers: readonly SequencerRow[], facts: Facts): Observation[] {
  const errors = sequencers.flatMap(({ id, httpErrors = [], load }) =>
    httpErrors
      // SUBMISSIONS_FAILING reports these.
      .filter(({ code }) => !(code === 'BUSY' && load?.sustained.busy) && code !== 'OUTCOME_UNKNOWN')
      .map((error) => ({ id, ...error })),
  );
  return [...Map.groupBy(errors, ({ code, caller }) => JSON.stringify([code, caller])).values()].map((same) => {
    const { code, caller, callers } = same[0]!;
    const names = (field: 'id' | 'route'): string => list([...new Set(same.map((one) => one[field]))]);
    const requests = same.reduce((sum, one) => sum + one.requests, 0);
    const reason =
      `${names('id')} rejected ${requests} requests (${names('route')})${callers ? ` from ${callers}` : ''} ` +
      `with ${code} ${REPORT_PERIOD}`;
    const found = observed('REQUESTS_REJECTED', reason, [], [seq('explain', code)]);
    // A follower checks its leader with this route.
    const denied = facts.sequencers.find(({ tokenDeniedBy }) =>
      same.every(({ id, route }) => route === 'getStatus' && tokenDeniedBy?.includes(id)),
    );
    if (denied && code === 'TOKEN_NEEDED') found.resultOf = { fault: `forwarding ${denied.id}` };
    if (code === 'NO_LEADER') {
      const cutOff = sequencers.find((one) => one.id === names('id') && nodesFailingOnlyFor(one, facts).length > 0);
      const text = `${requests} requests${callers ? ` from ${callers}` : ''} were rejected ${REPORT_PERIOD}`;
      found.resultOf = { fault: cutOff ? `link ${cutOff.id}` : 'outage', text, lane: null };
    }
    return caller === undefined ? found : { ...found, subject: { kind: 'caller', id: caller } };
  });
}

function failedBackup({ id, backupFailure, backupBehind }: SequencerRow): Observation[] {
  if (backupFailure === undefined || backupBehind !== undefined) return [];
  const reason = `the latest backup run of ${id} failed (${backupFailure})`;
  const found = observed('BACKUP_RUN_FAILED', reason, [], []);
  return [{ ...found, subject: { kind: 'backup', id }, sharedError: backupFailure, describes: [`backup ${id}`] }];
}
