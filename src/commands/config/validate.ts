import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { configPath, readConfig } from '../../cli/config/file.js';
import { configFileWarnings } from '../../cli/run/flags.js';
import { surroundings } from '../../cli/cluster/settings.js';

export default class ConfigValidate extends SeqCommand<'config.validate'> {
  static override summary = 'Check the config file and every context in it';
  static override description = [
    'Checks the syntax, keys and values. An invalid combination of settings is only a warning, because a flag ' +
      'of seq run may still supply the missing one. The command contacts no server, so also run seq doctor, and ' +
      'restart a follower first.',
    'The file may be UTF-8, or UTF-16 with a byte-order mark. A file in the current directory is never used ' +
      'implicitly.',
  ].join('\n');
  static override needsConfig = false;
  protected readonly kind = 'config.validate';

  protected async perform(): Promise<ResultOf<'config.validate'>> {
    await this.parse(ConfigValidate);
    const path = configPath();
    this.step(`reading ${path}`);
    const config = await readConfig(path);
    const contexts = Object.keys(config?.contexts ?? {});
    // Only the file is checked, so the variables of this shell are left out.
    const file = { flags: {}, env: {}, config, configPath: path };
    const entries = Object.entries(config?.contexts ?? {}).map(([name, entry]) => ({ name, entry }));
    for (const context of entries.length > 0 ? entries : [null])
      for (const text of configFileWarnings({ ...file, context })) this.warning(text);
    for (const context of contexts) {
      this.step(`checking context ${context}`);
      (await surroundings({ context }, process.env)).clusterSettings();
    }
    const reason =
      config === null
        ? `there is no config file at ${path}, so the defaults apply`
        : `${path} is valid and has ${contexts.length} context${contexts.length === 1 ? '' : 's'}`;
    return {
      data: { path, exists: config !== null, valid: true, contexts },
      verdict: { verdict: 'OK', reason, reasonCode: 'OK' },
    };
  }
}
