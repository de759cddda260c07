import { CHECK_DESCRIPTION, CHECK_FLAGS, CheckCommand, MARGIN_FLAGS } from '../../cli/command/check-command.js';

export default class CheckQuorum extends CheckCommand {
  static override summary = 'Check that enough nodes can vote, and how many more can fail';
  static override description = CHECK_DESCRIPTION;
  static override examples = [
    '<%= config.bin %> check quorum -o nagios',
    '<%= config.bin %> check quorum -o json --timeout 3s',
  ];
  static override flags = { ...CHECK_FLAGS, ...MARGIN_FLAGS };
  protected readonly what = 'quorum';
}
