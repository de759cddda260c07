import * as Args from '@oclif/core/args';
import { SeqCommand } from '../../cli/command/base-command.js';
import { connectToLab } from '../../cli/compose/lab.js';
import { scenarioList, stagedResult } from '../../cli/present/lab.js';
import type { ResultOf } from '../../cli/present/result.js';
import { SCENARIO_NAMES, SCENARIOS, type ScenarioName } from '../../lab/scenario/catalog.js';
import { stageScenario } from '../../lab/scenario/stage.js';
import { labDirectory } from '../../lab/state.js';

export default class LabScenario extends SeqCommand<'lab.scenario'> {
  static override summary = 'Put the lab into a real failure, to practise diagnosis and repair';
  static override description = [
    'First makes the lab healthy, then stages the failure and leaves it in place. Sequencers that would repair it ' +
      'are stopped. The chain and its items are kept. Without a name, the command lists the scenarios.',
    'The first five scenarios need at least three nodes, and zombie needs two sequencers. backlog adds up to 45 MiB ' +
      'to the chain, and needs a fixed pace, as in seq lab up --block-time 1s. A lab with --lanes has only reset.',
    'It acts only on the lab that seq lab up started, and ignores any cluster given by --context, ' +
      '--node or the environment.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lab scenario',
    '<%= config.bin %> lab scenario diverged',
    '<%= config.bin %> lab scenario reset',
  ];
  static override args = { name: Args.string({ options: SCENARIO_NAMES, description: 'the scenario to stage' }) };
  static override deadline = false;
  static override graceMs = 6000;
  protected readonly kind = 'lab.scenario';

  protected async perform(): Promise<ResultOf<'lab.scenario'>> {
    const name = (await this.parse(LabScenario)).args.name as ScenarioName | undefined;
    if (name === undefined)
      return scenarioList(SCENARIO_NAMES.map((one) => ({ name: one, summary: SCENARIOS[one].summary })));
    const directory = labDirectory();
    this.step(`staging the scenario ${name}`);
    const staged = await stageScenario(name, {
      directory,
      connect: (state) => connectToLab(directory, state),
      changing: () => this.changing('some'),
      report: (line) => this.note(line),
      signal: this.signal,
    });
    return stagedResult(name, staged);
  }
}
