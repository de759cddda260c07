import { ROLLOUT_HELP, RolloutCommand, rolloutFlags } from '../../cli/command/rollout-command.js';
import type { ResultOf } from '../../cli/present/result.js';

export default class RolloutSequencers extends RolloutCommand {
  static override summary = 'Restart the sequencers one at a time, without an outage';
  static override description = [
    'Sequencers that are not ready go first, then standbys, then leaders. Each is cordoned, so that it hands over ' +
      'its lanes. The next one waits until this one has a new process, has caught up, and could lead each of its ' +
      'lanes, and until every node that had a vote has it again. Earlier cordons stay.',
    'The rollout stops if the new child process fails or diverges, which it watches for at least 5 s. It also stops ' +
      'if the sequencer has lost its child, --http, --backup or a security setting, unless it runs with --intended.',
    'A lane that no sequencer can lead at the start does not block the rollout. A sequencer without a standby needs ' +
      '--accept-outage. --lane selects the sequencers that run that lane. {host} is the host name that a sequencer ' +
      'reports.',
    ...ROLLOUT_HELP,
  ].join('\n');
  static override usage = 'rollout sequencers [FLAGS] -- COMMAND...';
  static override examples = [
    "<%= config.bin %> rollout sequencers -c prod -- ssh '{host}' systemctl restart seq-prod",
    "<%= config.bin %> rollout sequencers -c prod --only seq-b --dry-run -- ./deploy.sh '{id}'",
  ];
  static override strict = false;
  static override flags = rolloutFlags('sequencers');

  protected async perform(): Promise<ResultOf<'rollout'>> {
    const { flags, argv } = await this.parse(RolloutSequencers);
    return this.rollOut('sequencers', flags, argv);
  }
}
