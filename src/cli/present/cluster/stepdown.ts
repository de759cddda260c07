// A hand-over → Result, and what is shown before it is confirmed. Pure. The names in `data` are a contract
// (schemas/stepdown.json).
import type { GivenStep } from '../../../core/errors/steps.js';
import type { StepdownDone } from '../../../core/change/leadership/stepdown.js';
import type { StepdownPlan } from '../../../core/change/leadership/stepdown-plan.js';
import type { ResultOf, Table } from '../result.js';
import type { FreedLocks, FreeLocksPlan } from '../../../core/change/leadership/free-locks.js';

export function stepdownEffect(plan: StepdownPlan): string[] {
  return [
    `${plan.leader.id} is the leader in epoch ${plan.leader.epoch}, at height ${plan.height}`,
    ...plan.candidates.map(
      (one) =>
        `  ${one.id}: ` +
        `${one.ready ? 'ready' : `not ready, ${one.why}`}${one.lag ? `, ${one.lag} blocks behind` : ''}`,
    ),
    `block production pauses until ${plan.to} has taken over`,
  ];
}

export function stepdownResult({ plan, done, warnings }: StepdownDone, command: GivenStep): ResultOf<'stepdown'> {
  const { leader, candidates } = plan;
  const data = {
    from: leader.id,
    to: done?.to ?? plan.to,
    epochFrom: leader.epoch,
    epochTo: done?.epoch ?? null,
    height: done?.height ?? null,
    gapMs: done?.gapMs ?? null,
    gapBy: done?.gapBy ?? null,
    gapBlocks: done?.gapBlocks ?? null,
    blockTimeMs: plan.blockTimeMs,
    candidates,
    dryRun: done === null,
  };
  if (done === null) {
    return {
      data,
      warnings,
      tables: [candidateTable(candidates)],
      next: [command],
      facts: [
        ['would ask', `${leader.id}, epoch ${leader.epoch}`],
        ['to hand over to', plan.to],
      ],
    };
  }
  return {
    data,
    warnings,
    facts: [
      ['leader', `${done.to} (was ${leader.id})`],
      ['epoch', `${done.epoch} (was ${leader.epoch})`],
      ['committed', done.height],
      [
        'gap',
        `${done.gapMs} ms` +
          (done.gapBy === 'timestamps' ? ' according to the block timestamps' : '') +
          (done.gapBy === 'request' ? ' from the request to the first block' : '') +
          (plan.blockTimeMs === null || done.gapBy === 'request'
            ? ''
            : ` between two blocks (block time ${plan.blockTimeMs} ms)`) +
          (done.gapBlocks === null ? '' : `, ${done.gapBlocks} ${done.gapBlocks === 1 ? 'block' : 'blocks'} missed`),
      ],
    ],
  };
}

function candidateTable(candidates: StepdownPlan['candidates']): Table {
  return {
    columns: [
      { key: 'candidate' },
      { key: 'ready' },
      { key: 'height', align: 'right' },
      { key: 'lag', align: 'right' },
      { key: 'config' },
      { key: 'host', wide: true },
      { key: 'why' },
    ],
    rows: candidates.map((one) => ({
      candidate: one.id,
      ready: one.ready ? 'yes' : 'no',
      height: one.height,
      lag: one.lag,
      config: one.configDrift ? 'differs' : 'same',
      host: one.host,
      why: one.why,
    })),
  };
}

export function freeLocksEffect({ locks, candidates }: FreeLocksPlan): string[] {
  return [
    ...locks.map((lock) => `  ${lock.node}: ${lock.why}`),
    'if a former lock holder comes back, these nodes reject its writes and it becomes a follower; ' +
      'committed blocks do not change',
    candidates.length === 0
      ? 'no sequencer is running, so start one afterwards'
      : `${candidates.join(', ')} can lead afterwards`,
  ];
}

export function freedLocksResult(
  { plan, nodes, warnings, next }: FreedLocks,
  dryRun: boolean,
  command: GivenStep,
): ResultOf<'stepdown.revoke'> {
  return {
    data: { ...plan, nodes, dryRun },
    warnings,
    facts: [
      [
        dryRun ? 'would free' : 'freed',
        plan.locks.map((lock) => `the lock of ${lock.holder} on ${lock.node}`).join(', '),
      ],
    ],
    tables: [
      {
        columns: [{ key: 'node' }, { key: 'holder' }, { key: 'why' }],
        rows: plan.locks.map(({ node, holder, why }) => ({ node, holder, why })),
      },
    ],
    next: dryRun ? [command] : next,
  };
}
