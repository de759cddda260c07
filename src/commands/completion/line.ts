import * as Args from '@oclif/core/args';
import { surroundings } from '../../cli/cluster/settings.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { offerFor, type TypedFlags } from '../../cli/start/completion-candidates.js';
import { lookUpNames } from '../../cli/start/completion-ids.js';
import { readLine } from '../../cli/start/completion-line.js';
import { completionReply, SHELLS, type Shell } from '../../cli/start/completion.js';
import type { NameKind } from '../../cli/support/flags/completes.js';
import { resolveInChildProcesses } from '../../cli/support/process/child-lookup.js';

export default class CompletionLine extends SeqCommand<'completion.line'> {
  static override summary = 'Print what fits at the cursor, for the completion scripts';
  static override description = 'COMP_HEAD holds the command line up to the cursor, and COMP_TAIL the rest.';
  static override hidden = true;
  static override needsConfig = false;
  static override deadline = false;
  static override args = { shell: Args.string({ required: true, options: [...SHELLS] }) };
  protected readonly kind = 'completion.line';

  protected async perform(): Promise<ResultOf<'completion.line'>> {
    const { args } = await this.parse(CompletionLine);
    const { env } = process;
    const line = readLine(env['COMP_HEAD'] ?? '', env['COMP_TAIL'] ?? '', {
      env,
      wordBreaks: env['COMP_BREAKS'] ?? '',
    });
    resolveInChildProcesses();
    const offer = await offerFor(line, this.config, (kinds, flags) =>
      namesFor(kinds, flags, { ...env, ...line.assigned }),
    );
    const data =
      typeof offer === 'string' ? { paths: offer, words: [] } : { paths: null, words: offer.map(({ text }) => text) };
    return { data, text: completionReply(args.shell as Shell, offer, line.current), asIs: true };
  }
}

async function namesFor(kinds: readonly NameKind[], flags: TypedFlags, env: NodeJS.ProcessEnv): Promise<string[]> {
  // The names of the current context would be those of another cluster.
  if (flags.has('from-bundle')) return [];
  const target = {
    context: flags.get('context')?.at(-1),
    node: flags.get('node'),
    lane: flags.get('lane')?.at(-1)?.split(',')[0],
  };
  return lookUpNames(kinds, await surroundings(target, env, true));
}
