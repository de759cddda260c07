import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../../cli/command/base-command.js';
import { allCodes } from '../../cli/codes/codes.js';
import { alertRules } from '../../cli/deploy/alerts.js';
import { allKeys } from '../../cli/present/all-keys.js';
import type { ResultOf } from '../../cli/present/result.js';

export default class AlertsPrint extends SeqCommand<'alerts.print'> {
  static override summary = 'Print Prometheus alerting rules';
  static override description = [
    'Each alert has a code, a link to its runbook and a suggested command. The suggested commands use the ' +
      'current context.',
    'The rules use the metrics of sequencers that run with --http, and the output of `seq check stream -o ' +
      'prometheus`.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> alerts print -c prod > /etc/prometheus/seq-alerts.yml',
    '<%= config.bin %> alerts print --job sequencers --runbooks https://wiki.example.com/seq/RUNBOOKS.md',
  ];
  static override flags = {
    job: Flags.string({ default: 'seq', helpValue: 'NAME', description: 'Prometheus job that scrapes the sequencers' }),
    runbooks: Flags.string({
      default: 'RUNBOOKS.md',
      helpValue: 'URL',
      description: 'URL at which you publish docs/RUNBOOKS.md',
    }),
  };
  protected readonly kind = 'alerts.print';

  protected async perform(): Promise<ResultOf<'alerts.print'>> {
    const { flags } = await this.parse(AlertsPrint);
    const { sources } = await this.surroundings();
    const context = sources.context?.name;
    const rules = alertRules(
      { job: flags.job, runbooks: flags.runbooks, target: context === undefined ? '' : `-c ${context}` },
      allCodes(),
    );
    const groups = [{ name: 'seq', rules }];
    const { stringify } = await import('../../cli/config/yaml.js');
    return {
      data: { groups: allKeys(groups) },
      items: allKeys(rules),
      text: stringify({ groups }, { lineWidth: 0 }),
      asIs: true,
    };
  }
}
