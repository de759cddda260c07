import { ALL_CHECK_FLAGS, CHECK_DESCRIPTION, CheckCommand } from '../../cli/command/check-command.js';

export default class Check extends CheckCommand {
  static override summary = 'Run all health checks, with exit codes for monitoring (the same as check all)';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check -c lab',
    '<%= config.bin %> check --problems',
    '<%= config.bin %> check -o nagios',
  ];
  static override flags = ALL_CHECK_FLAGS;
  protected readonly what = 'all';
}
