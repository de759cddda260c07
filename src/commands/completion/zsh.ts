import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { completionScript } from '../../cli/start/completion.js';
import { SELF } from '../../lab/plan.js';

export default class CompletionZsh extends SeqCommand<'completion'> {
  static override summary = 'Print the completion script for zsh';
  static override examples = ['<%= config.bin %> completion zsh > /usr/local/share/zsh/site-functions/_seq'];
  static override needsConfig = false;
  protected readonly kind = 'completion';

  protected async perform(): Promise<ResultOf<'completion'>> {
    await this.parse(CompletionZsh);
    const script = completionScript('zsh', SELF);
    return { data: { shell: 'zsh', script }, text: script, asIs: true };
  }
}
