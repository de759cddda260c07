// What the roster says about sequencers that do not run: where their stores are, and which were retired. Pure.
import { restartedId } from '../../../base/launch.js';
import { shellWord } from '../../../base/step-lines.js';
import { blank, isBlank, isSeq, type NextStep } from '../../../base/steps.js';
import { isOn, type Roster } from '../../../protocol/roster.js';
import type { SummarizeOptions } from '../cluster-view.js';
import { verb } from '../words.js';
import { list, type Facts } from './facts.js';
import type { Observation } from './topic.js';

/** Undefined unless the lane's sequencers register their stores, and the roster was read completely. */
function rosterOf({ autoRecover }: Facts, { roster, sharedRoster }: SummarizeOptions): Roster | undefined {
  const seen = roster ?? sharedRoster;
  return autoRecover && seen?.trouble === '' && isOn(seen.roster) ? seen.roster : undefined;
}

/**
 * Leaves out the sequencers whose stores were forgotten, because nobody expects them back. The roster keeps no name for
 * a forgotten store, so they are recognised by having no store on it.
 */
export function withoutRetired(facts: Facts, options: SummarizeOptions): Facts {
  const roster = rosterOf(facts, options);
  if (roster === undefined || roster.gone.size === 0) return facts;
  const names = new Set([...roster.stores.values()].map(({ name }) => name));
  return {
    ...facts,
    sequencers: facts.sequencers.filter(({ id, alive }) => alive || names.has(id)),
    absent: facts.absent.filter(({ id }) => names.has(id)),
  };
}

export function retiredIds(facts: Facts, options: SummarizeOptions): string[] {
  const { sequencers, absent } = withoutRetired(facts, options);
  const isExpected = (id: string): boolean => [...sequencers, ...absent].some((one) => one.id === id);
  return [...facts.sequencers, ...facts.absent].flatMap(({ id }) => (isExpected(id) ? [] : id));
}

/** One reason, or none. */
export function describeRetired(ids: string[]): string[] {
  return ids.length === 0 ? [] : [`${list(ids)} ${verb(ids, 'was', 'were')} retired by a drain or by seq store forget`];
}

/** Without a leader, a retired sequencer is still the last resort. So its start stays, after those of the others. */
export function withRetiredLast(finding: Observation, facts: Facts, options: SummarizeOptions): Observation {
  if (finding.code !== 'NO_LEADER') return finding;
  const idsIn = (steps: readonly NextStep[]): string[] => steps.flatMap((step) => restartedId(step) ?? []);
  const retired = retiredIds(facts, options);
  const late = finding.next.filter((step) => retired.includes(restartedId(step) ?? ''));
  const others = finding.next.filter((step) => !late.includes(step));
  const at = others.findLastIndex((step) => restartedId(step) !== undefined) + 1;
  if (late.length === 0 || at === 0) return finding;
  const ids = [...new Set(idsIn(late))];
  const marked = late.map((step) =>
    step.kind === 'advice' ? { ...step, text: `${step.text} only as a last resort, because it was retired` } : step,
  );
  const reason = [finding.reason, ...describeRetired(ids)].join('; ');
  return { ...finding, reason, next: others.toSpliced(at, 0, ...marked) };
}

/** Puts the real directory into each restart. It stays a blank, because the command still lacks the other flags. */
export function withStoreDirectories(finding: Observation, facts: Facts, options: SummarizeOptions): Observation {
  const roster = rosterOf(facts, options);
  if (roster === undefined) return finding;
  const next = finding.next.map((step): NextStep => {
    if (!isSeq(step, 'run') || !isBlank(step.flags['store'])) return step;
    const seats = [...roster.stores.values()].filter(({ name }) => name === step.flags['id']);
    return seats.length === 1 ? { ...step, flags: { ...step.flags, store: blank(shellWord(seats[0]!.dir)) } } : step;
  });
  return { ...finding, next };
}
