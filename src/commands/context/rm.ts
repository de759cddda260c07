import * as Args from '@oclif/core/args';
import { blank, seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { configPath } from '../../cli/config/file.js';
import { updateConfig } from '../../cli/config/update-file.js';
import { contextNotFound } from '../../cli/config/config-errors.js';
import { completes } from '../../cli/support/flags/completes.js';

export default class ContextRm extends SeqCommand<'context.rm'> {
  static override summary = 'Remove a context from the config file';
  static override examples = ['<%= config.bin %> context rm staging'];
  static override args = {
    name: completes(['contexts'], Args.string({ required: true, description: 'name of the context' })),
  };
  protected readonly kind = 'context.rm';

  protected async perform(): Promise<ResultOf<'context.rm'>> {
    const { args } = await this.parse(ContextRm);
    const path = configPath();
    let wasCurrent = false;
    await updateConfig(path, (config) => {
      const { [args.name]: removed, ...contexts } = config.contexts;
      if (!removed) throw contextNotFound(args.name, config, path);
      const { current, ...rest } = config;
      wasCurrent = current === args.name;
      return { ...rest, ...(wasCurrent || current === undefined ? {} : { current }), contexts };
    });
    return {
      data: { removed: args.name, wasCurrent, path },
      facts: [['removed', args.name]],
      next: wasCurrent ? [seq('context use', blank('NAME'))] : [],
    };
  }
}
