// What the roster says about sequencers that do not run: where their stores are, and which were retired. Pure.
import { shellWord } from '../../../base/step-lines.js';
import { blank, isBlank, isSeq, type NextStep } from '../../../base/steps.js';
import { isOn, type Roster } from '../../../protocol/roster.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { Facts } from './facts.js';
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
