import { CHECK_DESCRIPTION, CHECK_FLAGS, CheckCommand, NODES_FLAGS } from '../../cli/command/check-command.js';

export default class CheckNodes extends CheckCommand {
  static override summary = 'Check that every node is reachable, admitted and healthy';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check nodes -o nagios',
    '<%= config.bin %> check nodes -o json --timeout 3s',
  ];
  static override flags = { ...CHECK_FLAGS, ...NODES_FLAGS };
  protected readonly what = 'nodes';
}
