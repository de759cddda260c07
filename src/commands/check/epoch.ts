import { CHECK_DESCRIPTION, CHECK_FLAGS, CheckCommand } from '../../cli/command/check-command.js';

export default class CheckEpoch extends CheckCommand {
  static override summary = "Check that the nodes' epochs agree with the leader's";
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check epoch -o nagios',
    '<%= config.bin %> check epoch -o json --timeout 3s',
  ];
  static override flags = { ...CHECK_FLAGS };
  protected readonly what = 'epoch';
}
