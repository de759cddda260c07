// Does a server let a key expire that must last? Pure.
import { redisAdmin, type NextStep } from '../../errors/steps.js';
import { duration } from '../../text/duration.js';
import { countText } from '../../text/names-text.js';
import type { Declarations } from '../view/findings/topic.js';
import type { CheckedNode, DoctorObservation, DoctorTopic } from './doctor-finding.js';

/** Keeps the printed command short. The next run of the doctor names the others. */
const MAX_KEYS_IN_FIX = 20;
const PERSIST_ALL = 'for _, key in ipairs(KEYS) do redis.call("PERSIST", key) end';

const FINDINGS = {
  KEY_EXPIRES: {
    kind: 'checkup',
    severity: 'CRIT',
    check: 'expiry',
    explanation: {
      meaning: 'A key of seq has an expiry that seq did not set. When it expires, the node loses that data.',
      causes: ['a clean-up job or an operator has run EXPIRE on keys that begin with `seq:`'],
      todo: ['remove the expiry with PERSIST, and exclude `seq:*` from the job that has set it'],
    },
  },
} satisfies Declarations;

export const EXPIRY: DoctorTopic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: (nodes) => nodes.flatMap(expiringKeys),
};

function expiringKeys({ id, url, checkup }: CheckedNode): DoctorObservation<keyof typeof FINDINGS>[] {
  const expiring = checkup.outcome === 'accepted' ? (checkup.value.expiringKeys ?? []) : [];
  const sorted = expiring.toSorted((a, b) => a.ttlMs - b.ttlMs);
  const [first] = sorted;
  if (first === undefined) return [];
  const others = sorted.length > 1 ? `, and ${countText(sorted.length - 1, 'more key')} will expire too` : '';
  const what = `the key ${first.key} expires in ${duration(first.ttlMs)}${others}`;
  const keys = sorted.slice(0, MAX_KEYS_IN_FIX).map(({ key }) => key);
  return [{ code: 'KEY_EXPIRES', node: id, what, fix: persistStep(url, keys) }];
}

function persistStep(url: string, keys: readonly string[]): NextStep {
  if (keys.length === 1) return redisAdmin(url, 'PERSIST', ...keys);
  return redisAdmin(url, 'EVAL', PERSIST_ALL, String(keys.length), ...keys);
}
