// Who makes the blocks of the lanes of one `seq run`? Each lane batches its items, or one exec child serves them all.
// With --apply, the lanes batch their items and the child applies them.
import { resolve } from 'node:path';
import type { HostPorts } from '../../core/host/ports.js';
import type { SeqLog } from '../../adapters/log/log.js';
import { batchProducer } from '../../core/child/batch.js';
import { LARGEST_BLOCK_BYTES, type AgreedSettings } from '../../core/protocol/configuration.js';
import { ChildChain } from '../../core/lane/older-blocks.js';
import type { RunSettings } from '../run/settings.js';
import type { RunMachine } from './run-machine.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { formatProgress, type Progress } from '../../core/text/progress.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { namesDefaultLane, onlyHolds } from '../../core/fleet/run-pattern.js';

/** The child ends when the last of its producers is closed. `own`: of the lane that the cluster was opened for. */
export async function producersOf(
  { clock, loadChildSpawner }: RunMachine,
  { id, exec, lanes, rests, restsInDefaultLane = rests, trustsState, maxAckMs }: RunSettings,
  own: AgreedSettings,
  log: SeqLog,
  { storeDir, failHost }: { storeDir: string; failHost: (error: SeqError) => void },
): Promise<HostPorts['makeProducer']> {
  if (!exec) return ({ maxBlockBytes }) => batchProducer({ maxBlockBytes });
  const [{ ChildHost }, { execProducer }, { applyProducer }, childSpawner] = await Promise.all([
    import('../../core/child/child-host.js'),
    import('../../core/child/exec.js'),
    import('../../core/child/apply.js'),
    loadChildSpawner(),
  ]);
  const manyLanes = lanes !== '';
  const host = new ChildHost({
    spawn: childSpawner({ ...exec, clock, log: (line) => log.line('info', line, { from: 'producer' }) }),
    applies: exec.applies,
    id,
    manyLanes,
    // Otherwise the process would stay up, and its default lane would never be ready.
    ...(namesDefaultLane(lanes) && { onSingleLaneChild: () => failHost(singleLaneChild()) }),
    clock,
    // Each lane agrees on its own size, also one that is added later.
    maxBlockBytes: manyLanes ? LARGEST_BLOCK_BYTES : own.maxBlockBytes,
    warn: (text) => log.line('warn', text, { event: 'producer' }),
    progress: ({ ready, total, elapsedMs, pace }) => {
      const text = `the child process has loaded ${ready} of ${total} lanes in ${Math.round(elapsedMs / 1000)} s`;
      log.line('info', text + pace, { event: 'loading', ready, total });
    },
  });
  const replay = { store: resolve(storeDir) };
  return ({ identity, store, backup, maxBlockBytes, emit }) => {
    if (onlyHolds(lanes, identity.lane)) return batchProducer({ maxBlockBytes });
    const why = manyLanes ? 'the child process has reloaded this lane' : 'the child process was restarted';
    const onRestarted = (): void => emit({ type: 'producer', state: 'restarted', why });
    const { lane } = identity;
    const warn = (text: string): void => log.line('warn', text, { event: 'producer', lane }, `results of ${lane}`);
    const warnOfBackup = (text: string): void => log.line('warn', text, { event: 'backup', lane }, 'backed history');
    const onReplaying = (progress: Progress): void => {
      const text = `the child process has applied ${formatProgress(progress, 'blocks')}`;
      log.line('info', text, { event: 'replaying', lane, ...progress }, manyLanes ? 'replaying' : undefined);
    };
    // With --trust-state, the operator has said that this build is meant to differ.
    const comparing = trustsState ? undefined : { clock, warn: warnOfBackup };
    const options = {
      host,
      identity,
      maxBlockBytes,
      maxAckMs,
      onRestarted,
      onReplaying,
      warn,
      rests: lane === DEFAULT_LANE ? restsInDefaultLane : rests,
      replay,
      clock,
      chain: new ChildChain({ store, backup }, comparing),
    };
    return exec.applies ? applyProducer(options) : execProducer(options);
  };
}

function singleLaneChild(): SeqError {
  return new SeqError({
    code: 'LANE_NOT_SERVED',
    exit: EXIT.config,
    message: '--lanes cannot name _default, because the child process uses protocol 1',
    why: 'that protocol supports only one lane, and a process with --lanes has one child for all its lanes',
    changed: 'nothing',
    next: [
      advice('start the sequencer without --lanes, as before'),
      advice('port the child to protocol 2 (docs/EXEC.md#version-2), or run the other lanes in separate processes'),
    ],
  });
}
