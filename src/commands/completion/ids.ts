import { Args } from '@oclif/core';
import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { lookUpNames, waitForNodesMs } from '../../cli/start/completion-ids.js';

const KINDS = ['contexts', 'nodes', 'sequencers', 'processes', 'codes'] as const;
/** Those scripts let bash expand the text, so it must hold nothing that a shell interprets. */
const PLAIN_WORD = /^[\p{L}\p{N}_@%+=:,./-]+$/u;

export default class CompletionIds extends SeqCommand<'completion.ids'> {
  static override summary = 'Print the ids that the completion scripts of releases before 0.7.0 offer';
  static override hidden = true;
  static override needsConfig = false;
  static override args = { kind: Args.string({ required: true, options: [...KINDS] }) };
  protected readonly kind = 'completion.ids';

  protected async perform(): Promise<ResultOf<'completion.ids'>> {
    const { args, flags } = await this.parse(CompletionIds);
    const kind = args.kind as (typeof KINDS)[number];
    const waitMs = flags.timeout === undefined ? waitForNodesMs : () => Infinity;
    const names = await lookUpNames([kind], await this.surroundings(), waitMs);
    const ids = kind === 'processes' ? ['leader', ...names] : names;
    return { data: { ids }, items: ids, text: ids.filter((id) => PLAIN_WORD.test(id)).join('\n'), asIs: true };
  }
}
