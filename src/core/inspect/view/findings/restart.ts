// The steps that start sequencers again, or add one. Every finding takes them from here. Pure.
import { startStep, type Launch } from '../../../base/launch.js';
import {
  advice,
  blank,
  essential,
  manual,
  seq,
  type NextStep,
  type StepFlags,
  type Word,
} from '../../../base/steps.js';
import { GUARDS } from '../../../format/settings-summary.js';
import type { SummarizeOptions } from '../cluster-view.js';
import { list, runStep, type Facts } from './facts.js';

type KnownSequencers = Pick<Facts, 'sequencers' | 'absent'>;
type StartOptions = Pick<SummarizeOptions, 'startSequencers' | 'hosts'>;

const WITH_ALL_FLAGS = essential(
  manual(
    { type: 'start-sequencers' },
    'start a sequencer again with the store and all flags that it had, such as --lanes, --http and --apply',
  ),
);

/** Undefined for a sequencer of an older release, and after the nodes have lost their data. */
export function launchOf(facts: KnownSequencers, options: StartOptions, id: Word): Launch | undefined {
  return [...facts.sequencers, ...facts.absent, ...(options.hosts ?? [])].find((one) => one.id === id && one.launch)
    ?.launch;
}

/** The starts of those of these sequencers whose launch is known. */
export function knownStarts(view: KnownSequencers, ids: readonly string[]): NextStep[] {
  return ids.flatMap((id) => {
    const launch = launchOf(view, {}, id);
    return launch ? startStep(id, launch) : [];
  });
}

/**
 * Starts each of these sequencers as it was last started. Where that is unknown, the step has blanks, because with the
 * defaults a sequencer would begin on an empty store, without its lanes, its address and its child.
 */
export function restartSteps(
  facts: KnownSequencers & Pick<Facts, 'producer'>,
  options: StartOptions,
  ...ids: Word[]
): NextStep[] {
  const ofLab = ids.flatMap((id) => options.startSequencers?.(typeof id === 'string' ? id : undefined) ?? []);
  if (ofLab.length > 0) return ofLab;
  const launches = ids.map((id) => launchOf(facts, options, id));
  const steps = ids.map((id, at) =>
    launches[at] ? startStep(id as string, launches[at]) : runStep(facts, { id, store: blank('DIR') }),
  );
  return launches.includes(undefined) ? [...steps, WITH_ALL_FLAGS] : steps;
}

/** Adds a sequencer that runs like the leader. Without the leader's child, backup or guards, it would harm the lane. */
export function additionSteps(facts: Facts, flags: StepFlags = {}): NextStep[] {
  const own = { ...flags, id: blank('NEW'), http: blank('HOST:PORT') };
  const candidates = [...facts.sequencers.filter(({ id }) => id === facts.leader?.id), ...facts.sequencers];
  const model = [...candidates, ...facts.absent].find(({ summary }) => summary !== undefined)?.summary;
  if (model === undefined) return [runStep(facts, own)];
  const { id, settings } = model;
  const start: NextStep =
    settings['child'] === 'apply'
      ? { ...seq('run', { ...own, apply: true }), child: [blank('CMD')] }
      : runStep(facts, own);
  const needed = ['backup', 'keep', ...GUARDS].flatMap((name) => (settings[name] === undefined ? [] : `--${name}`));
  if (needed.length === 0) return [start];
  return [start, essential(advice(`add the other flags of ${id}, above all ${list(needed)}`))];
}
