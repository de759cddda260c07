// The failures of a submission, in words. A fault becomes a SeqError once it is known what the failed call has changed:
// one fault may end many calls, and each has made different progress.
import { advice, seq, type NextStep } from '../base/steps.js';
import { RAISE_BLOCK_LIMIT, SUBMIT_MISSING_LINES } from '../base/remedies.js';
import { isErrorCode, type ErrorCode } from '../base/error-codes.js';
import { EXIT, type ExitCode, type Fault } from '../base/errors.js';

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
    message: `${by.map(({ url }) => url).join(', ')} ${why === undefined ? 'asked for a' : 'refused the'} ${what}`,
    why: why ?? `the sequencers run with ${runWith}`,
    next: [advice(step)],
  };
}

/** These sequencers know the token, and do not even give it their status. */
export function otherLanesFault(by: readonly { url: string }[], lane: string | undefined): Fault {
  return {
    code: 'TOKEN_SCOPE',
    exit: EXIT.denied,
    message: `${by.map(({ url }) => url).join(', ')} refused the token`,
    why: lane ? `the token is not for lane ${lane}` : 'the token is only for certain lanes, and none of them was named',
    next: [advice('name a lane of the token with --lane, or use another token')],
  };
}

/** The token is for this lane, and not for submitting. */
export function scopeFault(url: string, why: string): Fault {
  return {
    code: 'TOKEN_SCOPE',
    exit: EXIT.denied,
    message: `${url} refused the token`,
    why,
    next: [advice('use a token that has the scope submit for this lane')],
  };
}

export function laneRemovedFault(url: string): Fault {
  return {
    code: 'LANE_REMOVED',
    message: `${url}: the lane is closed or removed`,
    why: 'seq lane rm has closed it, so no process runs it',
    next: [seq('lane ls')],
  };
}

export function wrongClusterFault(why: string, statusSteps: NextStep[]): Fault {
  return {
    code: 'WRONG_CLUSTER',
    message: 'the addresses lead to sequencers of another cluster, generation or lane',
    why,
    next: [...statusSteps, advice('name a sequencer of that cluster and lane with --http, or leave out --lane')],
  };
}

/** `named`: the caller has named a lane, which a process may still start. */
export function laneNotFoundFault(named: boolean, why: string): Fault {
  return {
    code: 'LANE_NOT_FOUND',
    message: named ? 'no process at these addresses runs the lane' : 'the processes run many lanes, and none is named',
    why,
    next: [advice('name one of their lanes with --lane: GET /v1/lanes lists them')],
    retryable: named,
  };
}

/** `name` is that of the item, such as `line 3`. */
export function itemTooLargeFault(name: string, bytes: number, why: string): Fault {
  return {
    code: 'ITEM_TOO_LARGE',
    message: `${name} has ${bytes} bytes, and does not fit into one block`,
    why,
    next: [advice(`split ${name}, or ${RAISE_BLOCK_LIMIT}`), advice('then the same command with --resume')],
  };
}

export function bodyTooLargeFault(name: string, bytes: number, why: string): Fault {
  return {
    code: 'BODY_TOO_LARGE',
    message: `${name} has ${bytes} bytes, which is more than a proxy accepts`,
    why,
    next: [
      advice('raise the limit of the proxy before the sequencers (nginx: client_max_body_size)'),
      advice('or name the sequencers themselves with --http'),
    ],
  };
}

export function keyConflictFault(name: string, key: string, why: string): Fault {
  return {
    code: 'KEY_CONFLICT',
    message: `${name}: its key ${key} was used before for other bytes`,
    why,
    next: [
      advice('other lines of this input may be in the chain: seq stream tail --items shows them'),
      advice(SUBMIT_MISSING_LINES),
    ],
  };
}

/** `why` is the producer's reason. */
export function itemRefusedFault(name: string, why: string): Fault {
  return {
    code: 'ITEM_REFUSED',
    message: `the producer refused ${name}`,
    why,
    next: [advice('change the item, and send it alone; its key may be used again')],
  };
}

export function itemChangedFault(name: string): Fault {
  return {
    code: 'USAGE',
    message: `the bytes of ${name} were changed while it waited`,
    why: 'the client holds as many copies as it may, so this item was to be read when its turn came',
    next: [advice('give each item a buffer of its own, or wait for the receipt before you use the buffer again')],
  };
}

/** A refusal for which this file has no specific message. `steps` are those that the sequencer has named. */
export function refusedFault(url: string, name: string, code: string, why: string, steps: unknown): Fault {
  const named = Array.isArray(steps) ? steps.filter((step) => typeof step === 'string').slice(0, 4) : [];
  return {
    code: isErrorCode(code) ? code : 'REFUSED',
    exit: EXIT.data,
    message: `${url} refused ${name}`,
    why: named.length === 0 ? why : `${why}; it advises: ${named.join(', ').slice(0, 500)}`,
    next: [advice('check that the caller and seq run are of one version, and that the address is that of a sequencer')],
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
    ...(untrusted ? [advice('the same command with --http-ca FILE')] : []),
    advice(`the same command with --resume: it goes on after ${last}`),
    ...statusSteps,
  ];
  const told = `${sequenced} items were sequenced; nothing more for ${giveUpMs} ms`;
  if (doubt !== '')
    return {
      code: 'OUTCOME_UNKNOWN',
      message: `${told}, and the fate of those sent last is not known`,
      why: `${doubt}; last: ${problem}`,
      next,
      retryable: true,
    };
  return {
    code: nobody ? 'NO_SEQUENCER' : 'NO_PROGRESS',
    message: nobody ? `no sequencer answered; ${told}` : told,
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
        : 'it was asked to stop; a batch that was under way may still be sequenced',
    next: [advice('the same command with --resume: nothing is sent twice')],
    retryable: true,
    cause: reason,
  };
}
