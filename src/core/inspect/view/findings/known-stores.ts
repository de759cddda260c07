// What is known about sequencers that do not run: where their stores are, and which were retired. Pure.
import { isOn, type Roster } from '../../../protocol/roster.js';
import type { SummarizeOptions } from '../cluster-view.js';
import { verb } from '../text/words.js';
import { list, type Facts } from './facts.js';

/** Undefined unless the lane's sequencers register their stores, and the roster was read completely. */
export function rosterOf({ autoRecover }: Facts, { roster, sharedRoster }: SummarizeOptions): Roster | undefined {
  const seen = roster ?? sharedRoster;
  return autoRecover && seen?.trouble === '' && isOn(seen.roster) ? seen.roster : undefined;
}

/**
 * Leaves out the sequencers whose stores were forgotten, because nobody expects them back. The roster keeps no name for
 * a forgotten store, so they are recognised by having no store on it. Without a roster, the nodes have a record.
 */
export function withoutRetired(all: Facts, options: SummarizeOptions): Facts {
  const { forgotten = [] } = all;
  const facts = forgotten.length > 0 ? { ...all, absent: all.absent.filter(({ id }) => !forgotten.includes(id)) } : all;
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
  return ids.length === 0
    ? []
    : [`${list(ids)} ${verb(ids, 'was', 'were')} retired by a drain, seq store forget or a recovery`];
}

/** Those of `ids` that are not on a roster which has forgotten a store. That roster may be incomplete. */
export function unregisteredIds(ids: readonly string[], { roster: seen }: SummarizeOptions): string[] {
  if (seen === undefined || !isOn(seen.roster) || seen.roster.gone.size === 0) return [];
  return ids.filter((id) => ![...seen.roster.stores.values()].some(({ name }) => name === id));
}
