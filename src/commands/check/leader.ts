import { CHECK_DESCRIPTION, CHECK_FLAGS, CheckCommand } from '../../cli/command/check-command.js';

export default class CheckLeader extends CheckCommand {
  static override summary = 'Check that one sequencer leads and can produce blocks';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check leader -o nagios',
    '<%= config.bin %> check leader -o json --timeout 3s',
  ];
  static override flags = { ...CHECK_FLAGS };
  protected readonly what = 'leader';
}
