// Tells a sequencer that runs, but that a command may not read from, from one that does not answer. The operator must
// then add a flag to the command, and must not be told to start the sequencer.
import { advice, type NextStep } from '../errors/steps.js';
import { rejectedCredential } from './leader-reach.js';

/** The sequencer rejected the command's `token` or `certificate`, or its own certificate is `untrusted`. */
export type AccessDenial = 'token' | 'certificate' | 'untrusted';

export class AccessDenied extends Error {
  constructor(
    message: string,
    readonly denial: AccessDenial,
  ) {
    super(message);
  }
}

/** The steps name no sequencer, so that any number of sequencers and lanes share one. */
const STEPS: Record<AccessDenial, NextStep> = {
  token: advice(
    'a running sequencer refused access without a valid token; run this command with --http-token-file FILE, ' +
      'using a token that may read blocks',
  ),
  certificate: advice(
    'a running sequencer refused access without a valid client certificate; run this command with ' +
      '--http-cert FILE --http-key FILE',
  ),
  untrusted: advice('the certificate of a running sequencer is not trusted; run this command with --http-ca FILE'),
};

/** Undefined for a call that failed for any other reason. */
export function denialOf(failure: { code?: string | undefined; untrusted?: true }): AccessDenial | undefined {
  return failure.untrusted ? 'untrusted' : rejectedCredential(failure);
}

/** One step for each kind of denial among these stores. */
export function stepsToGainAccess(stores: readonly { denial?: AccessDenial | undefined }[]): NextStep[] {
  return [...new Set(stores.flatMap(({ denial }) => (denial ? STEPS[denial] : [])))];
}
