// Rewrites the advice of an error for callers of the client. The engine's advice is for an operator and names command
// flags; here the same codes get advice that a program can follow.
import { advice, isSeq } from '../core/errors/steps.js';
import type { ErrorCode } from '../core/errors/error-codes.js';
import { SeqError } from '../core/errors/errors.js';
import { isLaneName, LANE_NAME_RULE } from '../core/text/lane-name.js';
import { RAISE_BLOCK_LIMIT } from '../core/errors/remedies.js';
import { BlockTrimmed } from '../core/ports/trimmed.js';
import { TRUST_IT } from '../core/net/http-call.js';

const SAME_KEYS = 'submit the same items again with the same keys; with `firstSentAt`, none is sequenced twice';
const ONLY_MISSING = 'check the later items of the call too, and submit again only those that are not in the chain';
export const SHORTEN_UUID = "a UUID fits in 25 characters: BigInt('0x' + uuid.replaceAll('-', '')).toString(36)";

const NEXT: Partial<Record<ErrorCode, string[]>> = {
  OUTCOME_UNKNOWN: [SAME_KEYS],
  NO_PROGRESS: [SAME_KEYS, 'call status() to see what is wrong with the cluster'],
  INTERRUPTED: ['repeat the call; within the de-duplication window, each key is sequenced only once'],
  NO_SEQUENCER: [
    'compare `urls` with the addresses of the sequencers (--http of seq run)',
    'call status() to see the cause',
  ],
  CERTIFICATE_NEEDED: ["pass `certificate`, signed by the CA in the sequencers' --http-client-ca"],
  TOKEN_NEEDED: ["pass a `token` that is listed in the sequencers' --http-token-file"],
  TOKEN_SCOPE: [
    "pass another `token`, or add the missing scope to this token's line in the token file of the " + 'sequencers',
  ],
  ITEM_SET_ASIDE: [
    'change the item, or fix the producer (the child process that builds blocks) ' +
      'and submit it again after 30 s or more',
  ],
  WRONG_CLUSTER: ['list only sequencers of one cluster in `urls`', 'or omit `cluster` and `lane`'],
  LANE_NOT_FOUND: ['select a lane with lane(name); lanes() lists them, and addLane(name) creates one'],
  KEY_CONFLICT: [
    'give only this item a new key; keep the keys of the others, because they may already be in the chain',
  ],
  ITEM_TOO_LARGE: [`split the item, or ${RAISE_BLOCK_LIMIT}`],
  BODY_TOO_LARGE: [
    "raise the proxy's request body limit",
    'or bypass the proxy by listing the sequencers directly in `urls`',
  ],
  NOT_CONFIRMED: ['call head() again', 'call status() to see what is wrong with the cluster'],
  PEER_LACKS_BLOCKS: [
    'add a sequencer that has the complete chain to `urls`',
    'or start at a greater height with `from`',
  ],
  BLOCK_TRIMMED: ['read the older blocks from a backup with seq stream tail', 'or set `from` to `firstHeight`'],
  CHAIN_MISMATCH: [
    'compare the sequencers: seq stream verify',
    'do not use these blocks until the difference is explained',
  ],
};

/** The same failure with advice for a program. Anything else is passed on as it is. */
export function withClientAdvice(error: unknown, { missingLane }: { missingLane?: string | undefined } = {}): unknown {
  if (!(error instanceof SeqError)) return error;
  const isAboutLane = missingLane && (error.code === 'LANE_NOT_FOUND' || error.code === 'NO_SEQUENCER');
  const missing = isAboutLane ? explainMissingLane(missingLane, error.why) : undefined;
  const search = error.steps.find((step) => isSeq(step, 'trace'));
  const next = search
    ? [search, advice(ONLY_MISSING)]
    : (missing?.next ?? NEXT[error.code])?.map((text) => advice(text));
  if (next === undefined) return error;
  const { code, exit, message, why, changed, changedNodes, retryable } = error;
  const reworded = new SeqError({
    code,
    exit,
    message,
    why: forPrograms(missing?.why ?? why),
    changed,
    changedNodes,
    next,
    retryable,
    cause: error.cause,
  });
  return error instanceof BlockTrimmed ? Object.assign(reworded, error.facts) : reworded;
}

function explainMissingLane(lane: string, answers: string): { why: string; next: string[] } {
  if (!isLaneName(lane))
    return { why: `\`lane\` is not a valid name (${answers})`, next: [`pass ${LANE_NAME_RULE}`, SHORTEN_UUID] };
  return {
    why: `no process at \`urls\` runs lane ${lane} (${answers})`,
    next: [
      `if the lane is new, create it with addLane('${lane}')`,
      "otherwise compare the name with lanes(), and with the sequencers' --lanes",
    ],
  };
}

/** A reason that names the client's option in place of a command's flag. */
export function forPrograms(why: string): string {
  return why.replaceAll(TRUST_IT, "pass the CA that signed the sequencer's certificate as `ca`");
}

/** A call that cannot work. */
export function usage(message: string, ...next: string[]): SeqError {
  return new SeqError({
    code: 'USAGE',
    message,
    why: 'the client was called with a value that it cannot use',
    changed: 'nothing',
    next: next.map((text) => advice(text)),
  });
}
