// The finding for a lane that has stopped because two chains exist (docs/RECOVERY.md, "A forked chain"). Pure. No step
// chooses a side, so every command in it is advice.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { namesText } from '../../../text/names-text.js';
import { advice, seq } from '../../../errors/steps.js';
import { forkText } from '../../../nodes/records/roster-heartbeats.js';
import { openForks } from '../../../protocol/roster.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  FORKED: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'stream',
    alert: { runbook: 'A forked chain' },
    explanation: {
      meaning:
        'A lane has two chains, and both may have acknowledged items. The lane has stopped until an operator chooses ' +
        'the chain that continues.',
      causes: [
        'after a power cut, sequencers with outdated stores (removed earlier with `seq store forget`) ' +
          'started first and recovered their old chain; a sequencer with an up-to-date store then returned ' +
          'with different blocks',
      ],
      todo: [
        'copy the stores of both chains, and do not yet empty any of them or run `seq store forget`',
        '`seq status` prints one recovery command for each chain; run the command for the chain that you ' +
          'want to keep (docs/RECOVERY.md)',
        'then give empty stores to the sequencers of the discarded chain, and have clients resubmit the lost items',
      ],
    },
  },
} satisfies Declarations;

/** A fork also matters on nodes without a cluster, so verdict.ts calls `forkFindings`. */
export const FORK: Topic<typeof FINDINGS> = { findings: FINDINGS };

/** The default lane reports the forks of all lanes, because a survey of many lanes reads the roster only there. */
export function forkFindings({ lane }: Facts, { roster: seen }: SummarizeOptions): Observation[] {
  const forks = [...(seen ? openForks(seen.roster) : [])].filter(([name]) => lane === DEFAULT_LANE || name === lane);
  if (forks.length === 0) return [];
  const [name, fork] = forks.sort(([a], [b]) => a.localeCompare(b))[0]!;
  const more = forks.length > 1 ? ` (also forked: ${namesText(forks.slice(1).map(([other]) => other))})` : '';
  const reason =
    `${name === DEFAULT_LANE ? 'the chain' : `lane ${name}`} has forked and is stopped: ` + `${forkText(fork)}${more}`;
  const stores = forks.map(([, { store }]) => store);
  const plan = (store: string[]) => ({ ...seq('cluster recover', { store, 'dry-run': true }), lane: DEFAULT_LANE });
  const hosts = [...new Set(stores.map(({ host }) => host))];
  const where =
    hosts.length === 1 ? `on ${hosts[0]}` : `on one host, with copies of the stores from ${namesText(hosts)}`;
  const next = [
    advice(
      'copy the stores of both chains first; when you choose one chain, the items that only the other ' +
        'chain has are lost',
    ),
    advice('to continue with the chain that is now on the nodes', plan([])),
    advice(`to keep the chain of ${fork.store.name}, run ${where}`, plan([...new Set(stores.map(({ dir }) => dir))])),
  ];
  return [observed('FORKED', reason, [], next)];
}
