// Hold and resume → Result. Pure. The names in `data` are a contract (schemas/hold.json, schemas/resume.json).
import { advice, seq, type GivenStep } from '../../../core/errors/steps.js';
import type { HoldDone } from '../../../core/change/leadership/hold.js';
import { seconds } from './cluster-view.js';
import type { ResultOf } from '../result.js';

export function holdResult(done: HoldDone, dryRun: boolean, command: GivenStep, forMs: number): ResultOf<'hold'> {
  const { before, after, leader, nodes, warnings } = done;
  const undo = { ...seq('resume'), isOwnUndo: true } as const;
  return {
    data: { hold: after, replaced: before, leader, forMs, nodes, dryRun },
    warnings,
    facts: [
      dryRun
        ? ['would hold', `failover for ${seconds(forMs)}`]
        : [
            'hold',
            after === null
              ? 'already ended'
              : `by ${after.by} for ${seconds(after.ttlMs)}, on ${after.nodes} nodes (${after.reason})`,
          ],
      ...(before === null ? [] : [['replaces', `hold by ${before.by} (${before.reason})`] as [string, string]]),
      [
        'meanwhile',
        leader === null
          ? 'there is no leader, and no sequencer can become one'
          : `${leader} remains the leader; if it fails, no other sequencer takes over`,
      ],
    ],
    next: [dryRun ? command : undo],
  };
}

export function resumeResult(done: HoldDone, dryRun: boolean, command: GivenStep): ResultOf<'resume'> {
  const { before, after, leader, nodes, warnings } = done;
  const rest = `a failover pause (seq hold) that reached only ${done.heldOn.join(', ')}`;
  const none = done.heldOn.length === 0 ? 'there was none' : dryRun ? rest : `ended (${rest})`;
  const missed = nodes.filter(({ outcome }) => outcome !== 'accepted').map(({ id }) => id);
  const again =
    missed.length === 0
      ? []
      : [
          advice(
            `the failover pause (seq hold) may remain on ${missed.join(', ')}; run seq resume again when ` +
              'every node is reachable',
          ),
        ];
  return {
    data: { released: before, hold: after, leader, nodes, dryRun },
    warnings,
    facts: [
      [
        dryRun ? 'would end' : 'hold',
        before === null
          ? none
          : dryRun
            ? `the failover pause set by ${before.by} (${before.reason})`
            : after === null
              ? `ended (it was set by ${before.by}: ${before.reason})`
              : `set again by ${after.by}`,
      ],
    ],
    next: dryRun ? [command] : again,
  };
}
