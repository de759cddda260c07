// `seq lane freeze` → the question, and Result. Pure. The names in `data` are a contract (schemas/lane.freeze.json).
import { unconfirmed, withFlags, withoutFlags } from '../../../core/errors/given-step.js';
import { seq, type GivenStep, type NextStep } from '../../../core/errors/steps.js';
import { formatDuration } from '../../../core/text/units.js';
import type { FreezeOutcome, LanesFrozen } from '../../../core/change/freeze/freeze-lanes.js';
import { laneNamesText } from '../../../core/change/every-lane.js';
import type { FrozenLane } from '../../../core/change/freeze/frozen-lanes.js';
import { describeFreeze, formatFreezeEnd } from '../../../core/format/node-records/describe-freeze.js';
import type { Column, ResultOf } from '../result.js';
import { everyLaneLines } from './every-lane.js';

interface FreezeRequest {
  /** Null for --undo. */
  forMs: number | null;
  dryRun: boolean;
  command: GivenStep;
}

const EFFECT = 'new items get 503 LANE_FROZEN, and a call fails if the freeze outlasts its timeout';
const COLUMNS: Column[] = [
  { key: 'lane' },
  { key: 'state' },
  { key: 'height', align: 'right' },
  { key: 'since', wide: true },
  { key: 'until' },
  { key: 'reason', prose: true },
];

export function freezeQuestion(plan: readonly FreezeOutcome[], forMs: number): { what: string; effect: string[] } {
  return {
    what: `freeze ${laneNamesText(plan)} for ${formatDuration(forMs)}`,
    effect: [EFFECT, ...everyLaneLines(plan.filter(({ result }) => result?.before))],
  };
}

export function freezeResult({ lanes, warnings }: LanesFrozen, request: FreezeRequest): ResultOf<'lane.freeze'> {
  const { forMs, dryRun } = request;
  const items = lanes.map(({ lane, state, result }) => {
    const { before = null, after = null } = result ?? {};
    return { lane, state, height: after?.height ?? null, freeze: after, before };
  });
  const rows = lanes.map((one) => {
    const freeze = one.result?.after ?? one.result?.before;
    return {
      lane: one.lane || '(default)',
      state: describeState(one, request),
      height: freeze?.height,
      since: freeze && new Date(freeze.sinceMs).toISOString(),
      until: freeze && (forMs !== null || dryRun) ? formatFreezeEnd(freeze) : undefined,
      reason: freeze?.reason,
    };
  });
  const next = lanes.every(({ state }) => state === 'not-needed') ? [] : nextSteps(request);
  return {
    data: { forMs, dryRun, lanes: items, next },
    items,
    facts: forMs === null ? [] : [[`for ${formatDuration(forMs)}`, EFFECT]],
    tables: [{ columns: COLUMNS, rows }],
    warnings,
    next,
  };
}

/** Adds to the result of `seq resume` that it has left these freezes in place. */
export function withFreezeHint(result: ResultOf<'resume'>, frozen: readonly FrozenLane[]): ResultOf<'resume'> {
  const [first] = frozen;
  if (first === undefined) return result;
  const isOne = frozen.length === 1;
  const state = isOne ? `is still ${describeFreeze(first.freeze)}` : 'are still frozen';
  const undo = seq(
    'lane freeze',
    isOne ? { undo: true, lane: first.lane || false } : { undo: true, lanes: '*', 'dry-run': true },
  );
  return {
    ...result,
    warnings: [...(result.warnings ?? []), `${laneNamesText(frozen)} ${state}; seq resume does not end a freeze`],
    next: [...(result.next ?? []), undo],
  };
}

function describeState({ state, result }: FreezeOutcome, { forMs, dryRun }: FreezeRequest): string {
  if (state === 'not-needed') return 'not frozen';
  if (forMs === null) return dryRun ? 'would unfreeze' : 'unfrozen';
  return dryRun ? (result?.before ? 'would replace' : 'would freeze') : 'frozen';
}

function nextSteps({ forMs, dryRun, command }: FreezeRequest): NextStep[] {
  if (dryRun) return [withFlags(unconfirmed(command), { yes: forMs !== null })];
  return forMs === null ? [] : [withFlags(withoutFlags(unconfirmed(command), ['for', 'reason']), { undo: true })];
}
