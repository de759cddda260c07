import * as Args from '@oclif/core/args';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { inspectLab, openLabCluster } from '../../cli/compose/lab.js';
import { LAB_CONTEXT } from '../../cli/config/lab-context.js';
import { withoutSettings } from '../../lab/environment.js';
import { demoText, fleetDemoResult } from '../../cli/present/lab.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { completes } from '../../cli/support/flags/completes.js';
import { positiveFlag } from '../../cli/support/flags/flags.js';
import { EXIT } from '../../core/errors/errors.js';
import { rejectApplicationLab } from '../../lab/application.js';
import { chooseDemoFile } from '../../lab/demo-file.js';
import { demoHolds, labDemo } from '../../lab/demo.js';
import { fleetDemo, labWithLanes } from '../../lab/fleet/demo.js';
import { askSelf, runSelf } from '../../lab/self.js';
import { labDirectory, openState } from '../../lab/state.js';

const STATUS_LIMIT_MS = 15_000;
const DEMO_LANES = 100;

export default class LabDemo extends SeqCommand<'lab.demo'> {
  static override summary = 'Submit a file, kill the leader halfway, and check that no line is lost or duplicated';
  static override description =
    'In a lab with lanes, the demo spreads the lines over the lanes, kills the process that leads the most lanes, ' +
    'and checks every lane.';
  static override examples = [
    '<%= config.bin %> lab demo',
    '<%= config.bin %> lab demo /usr/share/dict/words',
    '<%= config.bin %> lab demo --lanes 100',
  ];
  static override args = {
    file: completes(['files'], Args.string({ description: 'a text file (default: the system package log)' })),
  };
  static override flags = {
    lanes: positiveFlag({ description: `number of lanes to use, from seq lab up --lanes (up to ${DEMO_LANES})` }),
  };
  static override deadline = false;
  static override graceMs = 500;
  protected readonly kind = 'lab.demo';

  protected async perform(): Promise<ResultOf<'lab.demo'> | KindedResult> {
    const { args, flags } = await this.parse(LabDemo);
    const directory = labDirectory();
    const state = flags.lanes === undefined ? openState(directory) : labWithLanes(directory, flags.lanes);
    rejectApplicationLab(state.settings, 'the demo');
    const file = chooseDemoFile(args.file);
    const cluster = await openLabCluster(directory, state, this.signal);
    this.onClose(() => cluster.close());
    this.step('running the demo');
    this.changing('some');
    const scene = { directory, file, report: (line: string) => this.note(line), signal: this.signal };
    if (state.settings.lanes !== undefined) {
      const asLanes = this.switchKind('lab.demo.lanes');
      const lanes = flags.lanes ?? Math.min(DEMO_LANES, state.settings.lanes);
      const opener = await cluster.lanes();
      return asLanes(fleetDemoResult(await fleetDemo({ ...scene, lanes, openLane: (lane) => opener.open(lane, '') })));
    }
    const report = await labDemo({
      ...scene,
      nodes: cluster.nodes,
      nodeTimeoutMs: cluster.nodeTimeoutMs,
      inspect: () => inspectLab(cluster),
    });
    const holds = demoHolds(report);
    const machine = !['table', 'wide', 'plain', 'csv'].includes(await this.format());
    // The command that is shown, word for word: only the context knows that this is the lab.
    const status = ['status', '-c', LAB_CONTEXT];
    const run = {
      env: {
        ...withoutSettings(process.env),
        ...(process.stdout.columns ? { COLUMNS: String(process.stdout.columns) } : {}),
      },
      limitMs: STATUS_LIMIT_MS,
      signal: this.signal,
    };
    const shownStatus = async (): Promise<string> =>
      (await runSelf([...status, '-o', 'table'], run)).stdout.toString('utf8').trimEnd();
    return {
      data: {
        ...report,
        blocks: { ...report.blocks, from: String(report.blocks.from), to: String(report.blocks.to) },
        holds,
        status: machine ? await askSelf(status, run) : undefined,
      },
      text: demoText(report, holds) + (machine ? '' : `\n\n$ seq status -c lab\n${await shownStatus()}`),
      next: [
        seq('status', { c: 'lab' }),
        seq('stream tail', { items: true, from: report.blocks.from, c: 'lab' }),
        seq('lab start', report.killed.name),
        seq('lab pause', 'leader'),
        seq('lab down'),
      ],
      exit: holds ? EXIT.ok : EXIT.no,
    };
  }
}
