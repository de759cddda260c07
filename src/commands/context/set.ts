import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { allKeys } from '../../cli/present/all-keys.js';
import type { ResultOf } from '../../cli/present/result.js';
import { configPath } from '../../cli/config/file.js';
import { updateConfig } from '../../cli/config/update-file.js';
import { contextFromFlags, shownContext } from '../../cli/config/context-edit.js';
import type { ConfigFile } from '../../cli/config/config-types.js';
import { contextDigest, findOutdatedUnit, PRINT_AGAIN, type ContextSources } from '../../cli/deploy/renewal.js';
import { completes } from '../../cli/support/flags/completes.js';

export default class ContextSet extends SeqCommand<'context.set'> {
  static override summary = 'Create a context, or change some of its settings';
  static override args = {
    name: completes(['contexts'], Args.string({ required: true, description: 'name of the context' })),
  };
  static override flags = {
    use: Flags.boolean({ description: 'also make it the default context' }),
    cluster: Flags.string({
      helpValue: 'ID.GENERATION',
      description: "expected cluster id, as ID.GENERATION (if unset or '', it is read from the nodes)",
    }),
    username: Flags.string({ helpValue: 'USER', description: 'Redis ACL user' }),
    'password-file': Flags.string({
      helpValue: 'FILE',
      description: 'file that holds the password',
      exclusive: ['password-command', 'password-env'],
    }),
    'password-command': Flags.string({
      helpValue: 'COMMAND',
      description: 'command that prints the password',
      exclusive: ['password-env'],
    }),
    'password-env': Flags.string({ helpValue: 'NAME', description: 'environment variable that holds the password' }),
    'tls-ca': Flags.string({ helpValue: 'FILE', description: 'PEM file of the certificate authority' }),
    'tls-cert': Flags.string({ helpValue: 'FILE', description: 'PEM file of the client certificate' }),
    'tls-key': Flags.string({ helpValue: 'FILE', description: "PEM file of the client certificate's key" }),
    'tls-server-name': Flags.string({
      helpValue: 'NAME',
      description: "host name to expect in the server's TLS certificate",
    }),
    sequencer: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'URL',
      description: 'URL of a sequencer (repeatable)',
    }),
    setting: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'NAME=VALUE',
      description: 'a setting of this context (repeatable)',
    }),
  };
  static override examples = [
    '<%= config.bin %> context set prod --node 10.0.0.1:6379,10.0.0.2:6379,10.0.0.3:6379',
    '<%= config.bin %> context set prod --node a=redis://10.0.0.1 --node b=redis://10.0.0.2 --node ' +
      'c=redis://10.0.0.3 --password-file /etc/seq/password --use',
  ];
  /** It makes the file that SEQ_CONFIG names. A file that cannot be read is refused before it is written. */
  static override needsConfig = false;
  protected readonly kind = 'context.set';

  protected async perform(): Promise<ResultOf<'context.set'>> {
    const { args, flags } = await this.parse(ContextSet);
    const path = configPath();
    let created = false;
    let oldDigest: string | undefined;
    const sourcesIn = (config: ConfigFile): ContextSources => ({
      config,
      configPath: path,
      context: { name: args.name, entry: config.contexts[args.name]! },
    });
    const config = await updateConfig(path, (before) => {
      created = before.contexts[args.name] === undefined;
      if (!created) oldDigest = contextDigest(sourcesIn(before));
      const entry = contextFromFlags(args.name, before.contexts[args.name], flags);
      const current = flags.use || (created && before.current === undefined) ? args.name : before.current;
      return {
        ...before,
        ...(current === undefined ? {} : { current }),
        contexts: { ...before.contexts, [args.name]: entry },
      };
    });
    const entry = config.contexts[args.name];
    const unit = findOutdatedUnit(sourcesIn(config));
    const isChanged = !created && oldDigest !== contextDigest(sourcesIn(config));
    return {
      data: {
        name: args.name,
        created,
        current: config.current === args.name,
        path,
        context: allKeys(shownContext(entry!)),
      },
      facts: [
        [created ? 'created' : 'changed', args.name],
        ['nodes', entry?.nodes.length],
        ['current', config.current],
      ],
      warnings: unit ? [unit.warning] : [],
      next: [
        ...(unit ? [unit.step] : []),
        seq('status', { c: args.name }),
        ...(isChanged && !unit ? [PRINT_AGAIN] : []),
      ],
    };
  }
}
