// Damage that a scrub or `seq verify` has found, and that is not cured yet (docs/VERIFY.md). Pure.
import { advice, blank, seq } from '../../../errors/steps.js';
import { storeCure } from '../../../errors/store-cures.js';
import type { FoundDamage } from '../../../format/node-records/copy-check.js';
import type { ReportedCheck } from '../sequencers/checks.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { formatHeightRange } from '../text/words.js';

import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FAULT = {
  kind: 'service',
  severity: 'WARN',
  check: 'stream',
  alert: { runbook: 'A copy is damaged' },
} as const;

const FINDINGS = {
  NODE_BLOCK_DAMAGED: {
    ...FAULT,
    explanation: {
      meaning: 'A check has found a corrupt or contradicting block on a node, and the node still holds it.',
      causes: ["the server's memory or disk has corrupted the block", 'somebody has edited the stream'],
      todo: ['run `seq repair`, which rebuilds the node from the intact copies'],
    },
  },
  STORE_CHECK_FAILED: {
    ...FAULT,
    explanation: {
      meaning:
        'A check has found damage in the files or the snapshots of a store, which its sequencer has not repaired.',
      causes: ['the disk has corrupted a file', 'a file was truncated, or replaced by an older one'],
      todo: ['follow the steps of `seq status`, which depend on what is damaged'],
    },
  },
  BACKUP_CHECK_FAILED: {
    ...FAULT,
    explanation: {
      meaning: 'A check has found damage in a backup, and no later check has passed.',
      causes: ['a file of the backup is corrupt or missing', 'the backup holds another chain'],
      todo: [
        'run `seq verify --backup TARGET`, follow its steps, and run it again',
        'if you no longer need that backup, move it away and run the same command',
      ],
    },
  },
} satisfies Declarations;

export const DAMAGE: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { checks = [], sequencers, forgotten = [] } }) => [
    ...sequencers.filter(isRunning).flatMap(storeFaults),
    ...checks.flatMap((check) =>
      check.damage && !(check.kind === 'store' && forgotten.includes(check.name))
        ? remembered(check, check.damage)
        : [],
    ),
  ],
};

/** Whether a finding reports damage that a check has found. */
export function isDamageFinding({ code }: { code: string }): boolean {
  return code in FINDINGS;
}

/** STORE_DELETED and STORE_DAMAGED say more about the faults that they cover. */
function storeFaults({ id, storeFaults: faults = [], storeDeleted, storeDamaged }: SequencerRow): Observation[] {
  const [fault] = storeDeleted ? [] : faults.filter(({ code }) => !(storeDamaged && code === 'STORE_UNREADABLE'));
  if (fault === undefined) return [];
  const reason = [`the store of ${id} is damaged`, fault.why];
  return [aboutSequencer(id, observed('STORE_CHECK_FAILED', reason, [], storeCure(fault, id)))];
}

function remembered({ kind, name }: ReportedCheck, damage: FoundDamage): Observation {
  if (kind === 'node') return damagedNode(name, damage);
  if (kind === 'store') {
    const verify = advice(`on the host of ${name}, this prints the cure`, seq('verify', { store: blank('DIR') }));
    const reason = [`the store of ${name} is damaged`, damage.why];
    return aboutSequencer(name, observed('STORE_CHECK_FAILED', reason, [], [verify]));
  }
  // That command prints the cure, and withdraws the record when it is run again afterwards.
  const verify = seq('verify', { backup: name });
  return observed('BACKUP_CHECK_FAILED', [`the backup in ${name} is damaged`, damage.why], [], [verify]);
}

function damagedNode(id: string, { heights, why }: FoundDamage): Observation {
  const where = formatHeightRange('height', heights!.from, heights!.to);
  return id === ''
    ? observed(
        'NODE_BLOCK_DAMAGED',
        ['the nodes contradict each other', `at ${where}: ${why}`],
        [],
        [seq('repair plan')],
      )
    : observed('NODE_BLOCK_DAMAGED', [`${id} holds a damaged block`, `at ${where}: ${why}`], [id], [seq('repair')]);
}
