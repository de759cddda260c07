import * as Args from '@oclif/core/args';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { configPath } from '../../cli/config/file.js';
import { updateConfig } from '../../cli/config/update-file.js';
import { contextNotFound } from '../../cli/config/config-errors.js';
import { completes } from '../../cli/support/flags/completes.js';

export default class ContextUse extends SeqCommand<'context.use'> {
  static override summary = 'Set the default context';
  static override examples = ['<%= config.bin %> context use prod'];
  static override args = {
    name: completes(['contexts'], Args.string({ required: true, description: 'name of the context' })),
  };
  protected readonly kind = 'context.use';

  protected async perform(): Promise<ResultOf<'context.use'>> {
    const { args } = await this.parse(ContextUse);
    const path = configPath();
    let before: string | undefined;
    await updateConfig(path, (config) => {
      if (!config.contexts[args.name]) throw contextNotFound(args.name, config, path);
      before = config.current;
      return { ...config, current: args.name };
    });
    return {
      data: { current: args.name, before: before ?? null, path },
      facts: [['current', args.name]],
      next: [seq('status')],
    };
  }
}
