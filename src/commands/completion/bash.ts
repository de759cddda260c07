import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { completionScript } from '../../cli/start/completion.js';
import { SELF } from '../../lab/plan.js';

export default class CompletionBash extends SeqCommand<'completion'> {
  static override summary = 'Print the completion script for bash';
  static override description = [
    'Tab completes commands, flags, paths and contexts, and the nodes, sequencers, lanes and groups of the ' +
      'cluster that the command line selects. A lookup only reads, gives up silently within a second, and skips ' +
      'nodes that need passwordCommand. SEQ_CONFIG and other variables count only if they are exported.',
    'The scripts for zsh and fish work in the same way. In fish, only flags to the left of the cursor count.',
  ].join('\n');
  static override examples = ['<%= config.bin %> completion bash > /etc/bash_completion.d/seq'];
  static override needsConfig = false;
  protected readonly kind = 'completion';

  protected async perform(): Promise<ResultOf<'completion'>> {
    await this.parse(CompletionBash);
    const script = completionScript('bash', SELF);
    return { data: { shell: 'bash', script }, text: script, asIs: true };
  }
}
