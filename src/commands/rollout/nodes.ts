import { ROLLOUT_HELP, RolloutCommand, rolloutFlags } from '../../cli/command/rollout-command.js';
import type { ResultOf } from '../../cli/present/result.js';

export default class RolloutNodes extends RolloutCommand {
  static override summary = 'Restart the Redis nodes one at a time, without an outage';
  static override description = [
    'Each node waits for the condition restart-safe of seq wait. The next one waits until this one has a new ' +
      'process and has its vote in every lane, and until every sequencer on its host works again.',
    'Only a leader re-admits a node, so a lane that no sequencer can lead blocks the rollout. A cluster without a ' +
      "spare node needs --accept-outage, and a recovery after each restart. {host} is the host in the node's address.",
    ...ROLLOUT_HELP,
  ].join('\n');
  static override usage = 'rollout nodes [FLAGS] -- COMMAND...';
  static override examples = [
    "<%= config.bin %> rollout nodes -c prod -- ssh '{host}' systemctl restart redis-server",
    '<%= config.bin %> rollout nodes -c prod --abandon',
  ];
  static override strict = false;
  static override flags = rolloutFlags('nodes');

  protected async perform(): Promise<ResultOf<'rollout'>> {
    const { flags, argv } = await this.parse(RolloutNodes);
    return this.rollOut('nodes', flags, argv);
  }
}
