import { CHECK_DESCRIPTION, CHECK_FLAGS, CheckCommand, LAG_FLAGS } from '../../cli/command/check-command.js';

export default class CheckLag extends CheckCommand {
  static override summary = 'Check whether a node or a sequencer is behind the committed height';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check lag -o nagios',
    '<%= config.bin %> check lag -o json --timeout 3s',
  ];
  static override flags = { ...CHECK_FLAGS, ...LAG_FLAGS };
  protected readonly what = 'lag';
}
