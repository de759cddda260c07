// `seq lab scenario NAME`: checks that the lab can show the scenario, and stages it under the lab's lock.
import { seq } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import { rejectApplicationLab, REPLACE_LAB } from '../application.js';
import { openState, type LabState } from '../state.js';
import { withLabLock } from '../state-writer.js';
import { SCENARIOS, type Scenario, type ScenarioName, type Staged } from './catalog.js';
import type { RunningLab } from './running-lab.js';

export interface StageOptions extends Pick<RunningLab, 'directory' | 'report' | 'signal'> {
  connect(state: LabState): RunningLab['withNodes'];
  /** Called before the first change. */
  changing(): void;
}

export function stageScenario(name: ScenarioName, options: StageOptions): Promise<Staged> {
  const { directory, report, signal } = options;
  return withLabLock(directory, async () => {
    const state = openState(directory);
    requireSuitable(name, state);
    options.changing();
    return SCENARIOS[name].stage({ directory, state, report, signal, withNodes: options.connect(state) });
  });
}

function requireSuitable(name: ScenarioName, { settings, phase, kept, processes }: LabState): void {
  const { minNodes = 1, minSequencers = 1, minBlockTimeMs = 0, supportsLanes }: Scenario = SCENARIOS[name];
  if (kept || phase !== 'committed' || processes.some(({ port }) => port === 0))
    throw new SeqError({
      code: 'LAB_UNFINISHED',
      message: 'the lab is not up',
      why: kept ? 'the lab was taken down with --keep' : 'the last seq lab up was interrupted',
      changed: 'nothing',
      next: [seq('lab up')],
    });
  rejectApplicationLab(settings, `the scenario ${name}`);
  const unsuitable = (needs: string, why: string, step = REPLACE_LAB): SeqError =>
    new SeqError({
      code: 'LAB_DIFFERS',
      message: `the scenario ${name} needs ${needs}`,
      why,
      changed: 'nothing',
      next: [step],
    });
  if (settings.lanes !== undefined && !supportsLanes)
    throw unsuitable('a lab without lanes', `this lab was started with --lanes ${settings.lanes}`);
  if (settings.nodes < minNodes)
    throw unsuitable(
      `at least ${minNodes} nodes`,
      `this lab's node count is ${settings.nodes}, so it cannot lose a node and keep its quorum`,
    );
  if ((settings.eager ? 0 : settings.blockTimeMs) < minBlockTimeMs)
    throw unsuitable(
      `a lab that was started with --block-time ${minBlockTimeMs}ms or more, and without --eager`,
      'this lab would empty its queue before you could examine it',
    );
  if (settings.sequencers < minSequencers)
    throw unsuitable(
      `at least ${minSequencers} sequencers`,
      'this lab has no standby that could take over',
      seq('lab up', { sequencers: minSequencers }),
    );
}
