// `seq node replace` → lines before the question, and Result. Pure. The names in `data` are a contract
// (schemas/node.replace.json).
import { withFlags } from '../../../core/errors/given-step.js';
import { advice, type GivenStep } from '../../../core/errors/steps.js';
import type { ReplaceDone, ReplacePlan } from '../../../core/change/membership/replace-node.js';
import { KEEP_SERVER } from './members.js';
import type { HomeResult } from './every-lane.js';

const OLD = {
  retire: 'reachable; it will be retired, and will then reject every request',
  gone: 'unreachable; you confirmed that it is permanently gone',
  done: 'already retired',
} as const;

/** The question and the answer of a replacement, for the home lane. `digest`: that of many lanes takes its place. */
export function replaceChange(command: GivenStep, context: string | null) {
  return {
    question: ({ plan }: ReplaceDone) => ({
      level: 'decides-data' as const,
      what: `replace ${plan.id} at ${plan.from} with ${plan.to}`,
      effect: replaceEffect(plan),
      digest: plan.digest,
    }),
    answer: (
      done: ReplaceDone,
      { isLast, digest }: { isLast: boolean; digest: string | null },
    ): HomeResult<'node.replace'> =>
      replaceResult({ ...done, plan: { ...done.plan, digest: digest ?? done.plan.digest } }, command, context, isLast),
  };
}

function replaceEffect(plan: ReplacePlan): string[] {
  return [
    `  old: ${plan.from} (${OLD[plan.old]})`,
    `  new: ${plan.to}, Redis ${plan.version || 'of unknown version'}, ` +
      `${plan.successor === 'empty' ? 'empty' : 'backfill already started'}`,
    `  node failures tolerated ${plan.margin} → ${plan.marginMeanwhile} until ${plan.leader || 'a leader'} has ` +
      'backfilled and admitted the new server',
    `digest ${plan.digest.slice(0, 16)}`,
  ];
}

/** `isLast`: no other lane counts the old server. */
function replaceResult(
  { plan, admitted, warnings }: ReplaceDone,
  command: GivenStep,
  context: string | null,
  isLast: boolean,
): HomeResult<'node.replace'> {
  const { digest, id, from, to, old, successor, version, leader, margin, marginMeanwhile } = plan;
  const facts: [string, string | number][] = [
    ['node', id],
    ['old', from === to ? OLD[old] : `${from}: ${OLD[old]}`],
    ['new', `${to}${version === '' ? '' : `, Redis ${version}`}`],
    [
      'margin',
      admitted === null
        ? `${margin} now, ${marginMeanwhile} during the replacement`
        : `${margin} before, ${admitted.margin} now`,
    ],
    ...(admitted === null
      ? [['digest', digest.slice(0, 16)] as [string, string]]
      : [['admitted', `at height ${admitted.head} after ${admitted.waitedMs} ms`] as [string, string]]),
  ];
  return {
    data: {
      node: id,
      from,
      to,
      old,
      successor,
      version,
      leader,
      digest,
      margin: { before: margin, meanwhile: marginMeanwhile, after: admitted?.margin ?? null },
      waitedMs: admitted?.waitedMs ?? null,
      head: admitted?.head ?? null,
      dryRun: admitted === null,
    },
    warnings,
    facts,
    next:
      admitted === null
        ? [withFlags(command, { confirm: digest.slice(0, 8) })]
        : !isLast
          ? [KEEP_SERVER]
          : [
              // Only its own data keeps the old server from voting.
              ...(old === 'gone' || from === to ? [] : [advice(`stop ${from}, which is no longer used`)]),
              context === null
                ? advice(`use --node ${id}=${to} from now on`)
                : advice(`set the address of ${id} to ${to} in context ${context}`),
              advice(`give every sequencer --node ${id}=${to} before its next start`),
            ],
  };
}
