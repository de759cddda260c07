import { ALL_CHECK_FLAGS, CHECK_DESCRIPTION, CheckCommand } from '../../cli/command/check-command.js';

export default class CheckAll extends CheckCommand {
  static override summary = 'Run all checks and report the worst result';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check all -o nagios',
    '<%= config.bin %> check all --problems',
    '<%= config.bin %> check all -o json --timeout 3s',
    "<%= config.bin %> check all --lanes 'tile-*'",
  ];
  static override flags = ALL_CHECK_FLAGS;
  protected readonly what = 'all';
}
