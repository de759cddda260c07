import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { completionScript } from '../../cli/start/completion.js';
import { SELF } from '../../lab/plan.js';

export default class CompletionFish extends SeqCommand<'completion'> {
  static override summary = 'Print the completion script for fish';
  static override examples = ['<%= config.bin %> completion fish > ~/.config/fish/completions/seq.fish'];
  static override needsConfig = false;
  protected readonly kind = 'completion';

  protected async perform(): Promise<ResultOf<'completion'>> {
    await this.parse(CompletionFish);
    const script = completionScript('fish', SELF);
    return { data: { shell: 'fish', script }, text: script, asIs: true };
  }
}
