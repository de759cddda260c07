import {
  CHECK_DESCRIPTION,
  CHECK_FLAGS,
  CheckCommand,
  DEPTH_FLAGS,
  LAG_FLAGS,
  MARGIN_FLAGS,
  NODES_FLAGS,
} from '../../cli/command/check-command.js';

export default class CheckAll extends CheckCommand {
  static override summary = 'Run all checks; the worst result decides';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check all -o nagios',
    '<%= config.bin %> check all -o json --timeout 3s',
    "<%= config.bin %> check all --lanes 'tile-*'",
  ];
  static override flags = { ...CHECK_FLAGS, ...DEPTH_FLAGS, ...LAG_FLAGS, ...MARGIN_FLAGS, ...NODES_FLAGS };
  protected readonly what = 'all';
}
