// Puts the steps of several findings into the order in which they must be taken. Pure.
//
// A rule lists the steps of its own finding, and that order is kept, because a sentence may be the condition for the
// command after it. Such a list is a remedy, and its first step decides its stage.
import { isRestart } from '../../../errors/launch.js';
import { distinct, isSeq, seqIn, type NextStep } from '../../../errors/steps.js';

/**
 * A hold, cordon or drain would defeat a start or a handover. A sequencer that has a store is started before a new one
 * is added, and a handover needs a running successor. Repairs end no outage, and a leader does most of them by itself.
 */
const STAGES = ['unblock', 'start', 'add', 'hand-over', 'observe', 'repair'] as const;

type Stage = (typeof STAGES)[number];

const STAGE_OF_COMMAND: Partial<Record<string, Stage>> = {
  'cluster upgrade': 'unblock',
  resume: 'unblock',
  run: 'add',
  'lab start': 'start',
  'lab unpause': 'start',
  stepdown: 'hand-over',
  cordon: 'hand-over',
  'lane drain': 'hand-over',
  status: 'observe',
  wait: 'observe',
  explain: 'observe',
  repair: 'repair',
  'repair plan': 'repair',
  'epoch heal': 'repair',
};

/** Undefined for a step that needs a decision or is about the nodes themselves, such as a recovery. */
export function stageOf(step: NextStep | undefined): Stage | undefined {
  if (isRestart(step) || (step?.kind === 'advice' && step.action?.type === 'start-sequencers')) return 'start';
  if (!isSeq(step)) return undefined;
  return step.flags['undo'] || step.flags['revoke'] ? 'unblock' : STAGE_OF_COMMAND[step.command];
}

type Remedy = readonly NextStep[];

/** -1 without a stage. */
function rankOf([first]: Remedy): number {
  return STAGES.findIndex((stage) => stage === stageOf(first));
}

/** One plan for `own` and `others`. If `own` has no stage it stays first, and others without a stage are left out. */
export function planSteps(own: Remedy, others: readonly Remedy[]): NextStep[] {
  const added = others
    .filter((remedy) => rankOf(remedy) >= 0)
    .map((remedy) => remedy.filter((step) => !(isSeq(step) && step.fallback)));
  return distinct([own, ...added].sort((a, b) => rankOf(a) - rankOf(b)).flat());
}

/** `own`, after those of `others` that must be taken before it. */
export function withPreconditions(own: Remedy, others: readonly Remedy[]): NextStep[] {
  return planSteps(
    own,
    others.filter((remedy) => rankOf(remedy) < rankOf(own)),
  );
}

/** Steps with the same key do the same to different lanes, sequencers or keys. Undefined if it changes nothing. */
export function effectOf(step: NextStep): string | undefined {
  if (step.kind === 'redis') return step.words[0] === 'ping' ? undefined : `redis ${step.url}`;
  const stage = stageOf(step);
  if (stage === undefined || stage === 'observe') return undefined;
  if (stage !== 'start') return `${stage} ${seqIn(step)?.command}`;
  // Advice that names no sequencer is a remark on the other starts.
  return step.kind === 'advice' && step.action?.type === 'start-sequencers' && !step.action.ids ? undefined : stage;
}
