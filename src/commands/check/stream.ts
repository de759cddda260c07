import { CHECK_DESCRIPTION, CHECK_FLAGS, CheckCommand, DEPTH_FLAGS } from '../../cli/command/check-command.js';

export default class CheckStream extends CheckCommand {
  static override summary = 'Check the newest heights for conflicts, damage, holes and stuck blocks';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check stream -o nagios',
    '<%= config.bin %> check stream -o json --timeout 3s',
  ];
  static override flags = { ...CHECK_FLAGS, ...DEPTH_FLAGS };
  protected readonly what = 'stream';
}
