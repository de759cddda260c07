// Findings about the tokens, certificates and passwords of sequencers. Pure.
import { describeReload, type Launch } from '../../../errors/launch.js';
import { advice } from '../../../errors/steps.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  TOKEN_FILE_INVALID: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'Credentials and certificates' },
    explanation: {
      meaning:
        'A sequencer cannot load its token file. It accepts only the loaded tokens whose lines are ' +
        'unchanged, and would fail to restart. A token is revoked once its line has been missing for 2 s. Nothing ' +
        'new is granted, because the first half of a wrapped line would have full access.',
      causes: [
        'the file has a bad line, or cannot be read',
        'a template left scopes without a token, or a variable that was not expanded',
      ],
      todo: ['correct the file; the sequencer reloads it by itself, or under the printed unit at systemctl reload'],
    },
  },
  SECRET_INVALID: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'Credentials and certificates' },
    explanation: {
      meaning:
        'A certificate, key, CA or password of a sequencer was replaced by one that cannot be used. The sequencer ' +
        'still runs, but its next start may fail.',
      causes: [
        'a certificate was replaced without its key',
        'the file is missing, empty, truncated or unreadable, or the password command fails',
        'a node does not accept the new password',
      ],
      todo: ['correct the file; the sequencer reloads it by itself, or under the printed unit at systemctl reload'],
    },
  },
} satisfies Declarations;

export const CREDENTIALS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts }) => [
    ...facts.sequencers.filter((one) => one.alive && one.tokenFileProblem).map(invalidTokenFile),
    ...facts.sequencers.filter((one) => one.alive && one.secretProblem).map(invalidSecret),
    ...facts.sequencers.flatMap((one) => deniedRelay(one, facts.leader?.id ?? '') ?? []),
  ],
};

/** A process has no heartbeat in the lanes of other groups, so only its HTTP errors show that they reject it. */
function deniedRelay(process: SequencerRow, leader: string): Observation | undefined {
  const { id, alive, lanes, httpErrors } = process;
  if (!alive || lanes === undefined || !httpErrors?.some(({ code }) => code === 'FORWARD_DENIED')) return undefined;
  if (deniedForwarding('FORWARDING_DEGRADED', process, leader)) return undefined;
  const reason = [
    `other sequencers have rejected the credentials of ${id}`,
    `requests through ${id} to any of their lanes get FORWARD_DENIED`,
  ];
  const fix = 'give all processes the same first token in --http-token-file, and check any client certificates';
  return aboutSequencer(id, observed('FORWARDING_DEGRADED', reason, [], [advice(fix)]));
}

function invalidTokenFile({ id, tokenFileProblem, launch }: SequencerRow): Observation {
  const reason = [
    `${id} cannot load its token file, and accepts only the tokens whose lines are unchanged`,
    tokenFileProblem,
  ];
  const fix = advice(`correct the token file of ${id} before any restart; ${describeNextStep(launch)}`);
  return aboutSequencer(id, observed('TOKEN_FILE_INVALID', reason, [], [fix]));
}

function invalidSecret({ id, secretProblem, launch }: SequencerRow): Observation {
  const reason = [`${id} cannot use a certificate or password, so its next start may fail`, secretProblem];
  const fix = advice(`correct that file of ${id} before any restart; ${describeNextStep(launch)}`);
  return aboutSequencer(id, observed('SECRET_INVALID', reason, [], [fix]));
}

/** What makes a changed file take effect. `more` follows a step that the operator has to take. */
function describeNextStep(launch: Launch | undefined, more = ''): string {
  const step = describeReload(launch);
  return step === undefined ? 'it is reloaded automatically' : `then ${step}${more}`;
}

/** Undefined unless the leader answers the follower and rejects its credentials. A handover would not help then. */
export function deniedForwarding(
  code: 'FORWARDING_DEGRADED' | 'LEADER_UNREACHED',
  { id, tokenDeniedBy, certificateDeniedBy, launch }: SequencerRow,
  leader: string,
): Observation | undefined {
  const isToken = tokenDeniedBy?.includes(leader);
  if (!isToken && !certificateDeniedBy?.includes(leader)) return undefined;
  const reason = [
    `the leader ${leader} rejects the ${isToken ? 'token' : 'client certificate'} of ${id}`,
    `submissions through ${id} fail with FORWARD_DENIED`,
  ];
  const reload = describeNextStep(launch, `, and do likewise for ${leader} if its file changes`);
  const fix = isToken
    ? `give ${id} and ${leader} the same first token in --http-token-file; ${reload}`
    : `give ${id} a client certificate that is signed by the --http-client-ca of ${leader}; ${reload}`;
  return aboutSequencer(id, { ...observed(code, reason, [], [advice(fix)]), describes: [`forwarding ${id}`] });
}
