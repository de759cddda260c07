// The failures of a submission, in words. A fault becomes a SeqError once it is known what the failed call has changed:
// one fault may end many calls, and each has made different progress.
import { advice, seq, type NextStep } from '../errors/steps.js';
import { RAISE_BLOCK_LIMIT, searchForKey, SUBMIT_MISSING_LINES } from '../errors/remedies.js';
import { isErrorCode, type ErrorCode } from '../errors/error-codes.js';
import { EXIT, type ExitCode, type Fault } from '../errors/errors.js';

export type { Fault };

/** What a sequencer may ask of its callers. */
const ACCESS: Partial<Record<string, { what: string; runWith: string; step: string }>> = {
  TOKEN_NEEDED: { what: 'token', runWith: '--http-token-file', step: '--http-token-file FILE' },
  CERTIFICATE_NEEDED: { what: 'certificate', runWith: '--http-client-ca', step: '--http-cert FILE --http-key FILE' },
};

export function isAccessCode(code: string): boolean {
  return Object.hasOwn(ACCESS, code);
}

/** These sequencers have refused the caller with this code. Undefined for a code that says nothing about the caller. */
export function accessFault(code: string | undefined, by: readonly { url: string }[], why?: string): Fault | undefined {
  if (code === undefined || !isAccessCode(code)) return undefined;
  const { what, runWith, step } = ACCESS[code]!;
  return {
    code: code as ErrorCode,
    exit: EXIT.denied,
    message: `${by.map(({ url }) => url).join(', ')} ${why === undefined ? 'requires a' : 'rejected the'} ${what}`,
    why: why ?? `the sequencers run with ${runWith}`,
    next: [advice(step)],
  };
}

/** These sequencers know the token, and do not even give it their status. */
export function otherLanesFault(by: readonly { url: string }[], lane: string | undefined): Fault {
  return {
    code: 'TOKEN_SCOPE',
    exit: EXIT.denied,
    message: `${by.map(({ url }) => url).join(', ')} rejected the token`,
    why: lane
      ? `the token is not valid for lane ${lane}`
      : 'the token is valid only for certain lanes, and no lane was given',
    next: [advice('select a lane that the token allows with --lane, or use another token')],
  };
}

/** The token is for this lane, and not for submitting. */
export function scopeFault(url: string, why: string): Fault {
  return {
    code: 'TOKEN_SCOPE',
    exit: EXIT.denied,
    message: `${url} rejected the token`,
    why,
    next: [advice('use a token that has the submit scope for this lane')],
  };
}

export function laneRemovedFault(url: string): Fault {
  return {
    code: 'LANE_REMOVED',
    message: `${url}: the lane is closed or removed`,
    why: 'a removal has closed the lane, so no sequencer runs it',
    next: [seq('lane ls')],
  };
}

export function wrongClusterFault(why: string, statusSteps: NextStep[]): Fault {
  return {
    code: 'WRONG_CLUSTER',
    message: 'the sequencers at these addresses belong to another cluster, generation or lane',
    why,
    next: [...statusSteps, advice('point --http to a sequencer of the right cluster and lane, or omit --lane')],
  };
}

/** `named`: the caller has named a lane, which a process may still start. */
export function laneNotFoundFault(named: boolean, why: string): Fault {
  return {
    code: 'LANE_NOT_FOUND',
    message: named
      ? 'no sequencer at these addresses runs the lane'
      : 'the sequencers run several lanes, and no lane was given',
    why,
    next: [advice('select a lane with --lane (GET /v1/lanes lists them)')],
    retryable: named,
  };
}

export function unknownLaneFault(lane: string, url: string): Fault {
  return {
    code: 'LANE_NOT_FOUND',
    message: `lane ${lane} does not exist`,
    why: `${url}: the lane registry has no such lane`,
    next: [seq('lane ls')],
  };
}

/** `name` is that of the item, such as `line 3`. */
export function itemTooLargeFault(name: string, bytes: number, why: string): Fault {
  return {
    code: 'ITEM_TOO_LARGE',
    message: `${name} has ${bytes} bytes, and does not fit into one block`,
    why,
    next: [advice(`split ${name}, or ${RAISE_BLOCK_LIMIT}`), advice('then run the same command with --resume')],
  };
}

export function bodyTooLargeFault(name: string, bytes: number, why: string): Fault {
  return {
    code: 'BODY_TOO_LARGE',
    message: `${name} has ${bytes} bytes, which is more than a proxy accepts`,
    why,
    next: [
      advice('raise the request body limit of the proxy in front of the sequencers (nginx: client_max_body_size)'),
      advice('or bypass the proxy by pointing --http directly to the sequencers'),
    ],
  };
}

export function keyConflictFault(name: string, key: string, why: string): Fault {
  return {
    code: 'KEY_CONFLICT',
    message: `${name}: its key ${key} was already used for different data`,
    why,
    next: [
      advice('other lines of this input may already be in the chain; seq stream tail --items shows them'),
      advice(SUBMIT_MISSING_LINES),
    ],
  };
}

export function beyondWindowFault(name: string, key: string, lane: string, why: string): Fault {
  return {
    code: 'OUTCOME_UNKNOWN',
    message: `it is unknown whether ${name} was sequenced, and a retry could sequence it twice`,
    why,
    next: [{ ...searchForKey(key), lane }, advice(`check the lines after it too, and ${SUBMIT_MISSING_LINES}`)],
    retryable: false,
  };
}

/** `why` is the producer's reason. */
export function itemRefusedFault(name: string, why: string): Fault {
  return {
    code: 'ITEM_REFUSED',
    message: `the application refused ${name}`,
    why,
    next: [advice('fix the item and submit it separately; its key can be reused')],
  };
}

export function itemSetAsideFault(name: string, why: string): Fault {
  return {
    code: 'ITEM_SET_ASIDE',
    exit: EXIT.data,
    message: `${name} was set aside, because the block producer fails on it`,
    why,
    next: [
      advice(`change ${name}, or fix the child process and wait 30 s or more`),
      advice('then run the same command with --resume'),
    ],
  };
}

export function itemChangedFault(name: string): Fault {
  return {
    code: 'USAGE',
    message: `the buffer of ${name} was modified before the item was sent`,
    why:
      'the client copies item data only up to a memory limit; above that limit it sends from your ' +
      'buffer, so the buffer must not change',
    next: [advice('give each item its own buffer, or wait for the receipt before you reuse the buffer')],
  };
}

/** A refusal for which this file has no specific message. `steps` are those that the sequencer has named. */
export function refusedFault(url: string, name: string, code: string, why: string, steps: unknown): Fault {
  const named = Array.isArray(steps) ? steps.filter((step) => typeof step === 'string').slice(0, 4) : [];
  return {
    code: isErrorCode(code) ? code : 'REFUSED',
    exit: EXIT.data,
    message: `${url} refused ${name}`,
    why: named.length === 0 ? why : `${why}; the sequencer suggests: ${named.join(', ').slice(0, 500)}`,
    next: [
      advice(
        'check that the address belongs to a sequencer, and that the client and the sequencer run the same version',
      ),
    ],
  };
}

export interface GivingUp {
  giveUpMs: number;
  /** How many items this run has sequenced, and the name of the last one. */
  sequenced: number;
  last: string;
  /** What went wrong last. */
  problem: string;
  /** Why the outcome of items that were sent is not known. '' when it is known. */
  doubt: string;
  /** No sequencer has answered. */
  nobody: boolean;
  /** No trusted authority has signed the certificate of some address. */
  untrusted: boolean;
  statusSteps: NextStep[];
}

export function givingUpFault(facts: GivingUp): Fault {
  const { giveUpMs, sequenced, last, problem, doubt, nobody, untrusted, statusSteps } = facts;
  const next = [
    ...(untrusted ? [advice('run the same command with --http-ca FILE')] : []),
    advice(`run the same command with --resume to continue after ${last}`),
    ...statusSteps,
  ];
  const told = `${sequenced} items were sequenced, then there was no progress for ${giveUpMs} ms`;
  if (doubt !== '')
    return {
      code: 'OUTCOME_UNKNOWN',
      message: `${told}; the outcome of the last items sent is unknown`,
      why: doubt === problem ? doubt : `${doubt}; last error: ${problem}`,
      next,
      retryable: true,
    };
  return {
    code: nobody ? 'NO_SEQUENCER' : 'NO_PROGRESS',
    message: nobody ? `no sequencer was available; ${told}` : told,
    why: problem,
    next,
    retryable: true,
  };
}

/** `reason` is that of the signal. The signal of a command names the exit code in it. */
export function interruptedFault(items: number, reason: unknown): Fault {
  const { exit } = (reason ?? {}) as { exit?: unknown };
  return {
    code: 'INTERRUPTED',
    exit: typeof exit === 'number' ? (exit as ExitCode) : EXIT.sigint,
    message: `interrupted after ${items} items`,
    why:
      reason instanceof Error
        ? reason.message
        : 'the submission was cancelled; a batch that was already sent may still be sequenced',
    next: [advice('run the same command with --resume; no item is sequenced twice')],
    retryable: true,
    cause: reason,
  };
}
