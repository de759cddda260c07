import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { completionScript } from '../../cli/start/completion.js';
import { SELF } from '../../lab/plan.js';

export default class CompletionBash extends SeqCommand<'completion'> {
  static override summary = 'Print the completion script for bash';
  static override examples = ['<%= config.bin %> completion bash > /etc/bash_completion.d/seq'];
  static override needsConfig = false;
  protected readonly kind = 'completion';

  protected async perform(): Promise<ResultOf<'completion'>> {
    await this.parse(CompletionBash);
    const script = completionScript('bash', SELF);
    return { data: { shell: 'bash', script }, text: script, asIs: true };
  }
}
