import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../../cli/command/base-command.js';
import { dashboard } from '../../cli/deploy/dashboard.js';
import type { ResultOf } from '../../cli/present/result.js';

export default class DashboardPrint extends SeqCommand<'dashboard.print'> {
  static override summary = "Print a Grafana dashboard for the sequencers' metrics";
  static override description =
    'Import the JSON in Grafana (Dashboards, New, Import), or add the file to a provisioning directory.';
  static override examples = ['<%= config.bin %> dashboard print > seq-dashboard.json'];
  static override needsConfig = false;
  static override flags = {
    job: Flags.string({ default: 'seq', helpValue: 'NAME', description: 'Prometheus job that scrapes the sequencers' }),
  };
  protected readonly kind = 'dashboard.print';

  protected async perform(): Promise<ResultOf<'dashboard.print'>> {
    const { flags } = await this.parse(DashboardPrint);
    const made = dashboard(flags.job);
    return { data: { dashboard: made }, text: JSON.stringify(made, null, 2), asIs: true };
  }
}
