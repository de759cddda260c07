// The finding for a lane that has stopped because two chains exist (docs/RECOVERY.md, "A forked chain"). Pure. No step
// chooses a side, so every command in it is advice.
import { DEFAULT_LANE } from '../../../base/default-lane.js';
import { namesText } from '../../../base/names-text.js';
import { advice, seq } from '../../../base/steps.js';
import { forkText } from '../../../nodes/roster-posts.js';
import { openForks } from '../../../protocol/roster.js';
import type { Finding, SummarizeOptions } from '../cluster-view.js';
import { crit, type Facts } from './facts.js';

/** Puts an unresolved fork first. The steps of other findings could forget or empty one side, so they get its steps. */
export function withFork(found: readonly Finding[], facts: Facts, options: SummarizeOptions): Finding[] {
  const fork = forkFinding(facts, options);
  return fork === undefined ? [...found] : [fork, ...found.map((one) => ({ ...one, next: fork.next }))];
}

/** The default lane reports the forks of all lanes, because a survey of many lanes reads the roster only there. */
function forkFinding({ lane }: Facts, { roster: seen }: SummarizeOptions): Finding | undefined {
  const forks = [...(seen ? openForks(seen.roster) : [])].filter(([name]) => lane === DEFAULT_LANE || name === lane);
  if (forks.length === 0) return undefined;
  const [name, fork] = forks.sort(([a], [b]) => a.localeCompare(b))[0]!;
  const more = forks.length > 1 ? ` (also forked: ${namesText(forks.slice(1).map(([other]) => other))})` : '';
  const reason =
    `${name === DEFAULT_LANE ? 'the chain' : `lane ${name}`} has forked and is stopped: ` + `${forkText(fork)}${more}`;
  const stores = forks.map(([, { store }]) => store);
  const plan = (store: string[]) => ({ ...seq('cluster recover', { store, 'dry-run': true }), lane: DEFAULT_LANE });
  const hosts = [...new Set(stores.map(({ host }) => host))];
  const where =
    hosts.length === 1 ? `on ${hosts[0]}` : `on one host, with copies of the stores from ${namesText(hosts)}`;
  return crit(
    'FORKED',
    reason,
    [],
    [
      advice(
        'copy the stores of both chains first; when you choose one chain, the items that only the other ' +
          'chain has are lost',
      ),
      advice('to continue with the chain that is now on the nodes', plan([])),
      advice(`to keep the chain of ${fork.store.name}, run ${where}`, plan([...new Set(stores.map(({ dir }) => dir))])),
    ],
  );
}
