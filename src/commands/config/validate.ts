import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../../cli/command/base-command.js';
import { readPlannedStart } from '../../cli/compose/planned-start.js';
import type { ResultOf } from '../../cli/present/result.js';
import { configPath, readConfig } from '../../cli/config/file.js';
import { configFileWarnings } from '../../cli/run/flags.js';
import { forecastStart } from '../../cli/run/start-checks.js';
import { surroundings } from '../../cli/cluster/settings.js';
import { EXIT, type SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';

export default class ConfigValidate extends SeqCommand<'config.validate'> {
  static override summary = "Check the config file, and a store's last start";
  static override description = [
    'Checks the syntax, keys and values. What seq run would refuse is only a warning, because a flag ' +
      'may still supply the missing setting. The file may be UTF-8, or UTF-16 with a byte-order mark. A file in the ' +
      'current directory is never used implicitly.',
    'Before an upgrade, add --store to check the settings with which that sequencer last started, whatever their ' +
      'source. The sequencer may be running. The command exits with 78 if this release would refuse those settings.',
    'The command contacts no server, so also run seq doctor, and restart a follower first.',
  ].join('\n');
  static override examples = ['<%= config.bin %> config validate --store /var/lib/seq-prod'];
  static override flags = {
    store: Flags.string({
      helpValue: 'DIR',
      multiple: true,
      multipleNonGreedy: true,
      description: 'also check the last start of this store (repeatable)',
    }),
  };
  static override needsConfig = false;
  protected readonly kind = 'config.validate';

  protected async perform(): Promise<ResultOf<'config.validate'>> {
    const { store: stores = [] } = (await this.parse(ConfigValidate)).flags;
    const path = configPath();
    this.step(`reading ${path}`);
    const config = await readConfig(path);
    const contexts = Object.keys(config?.contexts ?? {});
    const entries = Object.entries(config?.contexts ?? {}).map(([name, entry]) => ({ name, entry }));
    for (const context of entries.length > 0 ? entries : [null]) {
      const subject = context ? `context ${context.name}` : path;
      this.step(`checking ${subject}`);
      // Only the file is checked, so the variables of this shell are left out.
      const sources = { flags: {}, env: {}, config, configPath: path, context };
      for (const text of configFileWarnings(sources)) this.warning(text);
      // A password from a variable may complete a context, and is a credential like any other.
      const cluster = context
        ? (await surroundings({ context: context.name }, process.env)).clusterSettings()
        : undefined;
      const { refusals, warnings } = await forecastStart({ sources, cluster });
      for (const text of warnings) this.warning(`${subject}: ${text}`);
      for (const error of refusals)
        this.warning(
          `${subject}: with this file alone, seq run will not start: ${[error.message, ...error.next].join('; ')}`,
        );
    }
    const refused: { store: string; error: SeqError }[] = [];
    for (const store of stores) {
      this.step(`checking the last start of ${store}`);
      const { refusals, warnings } = await forecastStart(readPlannedStart(store));
      for (const text of warnings) this.warning(`store ${store}: ${text}`);
      refused.push(...refusals.map((error) => ({ store, error })));
    }
    const data = { path, exists: config !== null, valid: refused.length === 0, contexts };
    if (refused[0] !== undefined) {
      const reason = refused.map(({ store, error }) => `the sequencer of ${store} will not start: ${error.message}`);
      return {
        data,
        verdict: { verdict: 'CRIT', reason: reason.join('; '), reasonCode: refused[0].error.code },
        next: [
          ...refused.flatMap(({ error }) => error.steps),
          advice('this check passes once the sequencer has started with the corrected settings'),
        ],
        exit: EXIT.config,
      };
    }
    const ofFile =
      config === null
        ? `there is no config file at ${path}, so the defaults apply`
        : `${path} is valid and has ${contexts.length} context${contexts.length === 1 ? '' : 's'}`;
    const ofStores = stores.length === 0 ? '' : `; the last start of ${stores.join(', ')} is accepted`;
    return { data, verdict: { verdict: 'OK', reason: ofFile + ofStores, reasonCode: 'OK' } };
  }
}
