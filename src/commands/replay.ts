import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../cli/command/base-command.js';
import { replayPorts } from '../cli/compose/replay.js';
import { isInOtherLanes, replayLane, replayLanes, type ReplayRequest } from '../core/replay/replay-lanes.js';
import { warnOfAcceptedLoss } from '../cli/compose/stores.js';
import { allowUncompared, presentReplay } from '../cli/present/replay.js';
import { presentFleetReplay } from '../cli/present/replay-fleet.js';
import type { ResultOf } from '../cli/present/result.js';
import { requireUtf8Environment } from '../cli/support/process/invalid-bytes.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { heightFlag } from '../cli/support/flags/flags.js';
import { settingFlag } from '../cli/support/flags/setting-flags.js';
import { printable } from '../core/text/printable.js';
import { blank, seq } from '../core/errors/steps.js';

const FORM = { ...seq('replay', { store: blank('DIR') }), child: [blank('COMMAND')] };

export default class Replay extends SeqCommand<'replay'> {
  static override summary = 'Check a build of an application against the recorded blocks, before a deploy';
  static override description = [
    'Starts the command after -- as a child process, sends it the blocks of a lane, and compares its ' +
      'state digests and results with the recorded ones. The replay needs no cluster and does not ' +
      'change the store or backup, which may be in use.',
    'The replay starts at block 1, or at the oldest usable snapshot if older blocks were removed. If no item ' +
      "follows the snapshot of --from-snapshot, set --to to that snapshot's height to start before it.",
    'After --trust-state, the replay starts at the oldest snapshot of the new logic. A backup learns of that ' +
      'only with the next snapshot, so run `seq snapshot`, or use --from-snapshot until then. A changed build ' +
      'that was started from a snapshot without --trust-state, or under its old version, needs that flag too.',
    'At the end, the child has 10 minutes to write a trial snapshot into TMPDIR, with which the kits check save ' +
      'and load. Without a kit, or with your own digest, run `seq snapshot` on the new build and replay that ' +
      'store with --from-snapshot.',
    'Exits with 0 if the build passes, and says how many blocks were compared, and with 3 if nothing was ' +
      'compared. Otherwise it exits with 1, and ' +
      'reports the first block that differs (data.firstDifferent) or fails (data.failedAt). A slow block, and a ' +
      'timer that is later or missing, cause a warning.',
    'With --lanes, each lane gets a new child and a row: passed, different, failed, error (its blocks cannot be ' +
      'read), removed (skipped), missing (not in this source) or not-run (the child did not start). The first ' +
      'lane that does not pass sets the exit code. Without a selection, all other lanes are replayed if the ' +
      'default lane has nothing to compare.',
    'The child process is not sandboxed. If it keeps its own state or writes to another system, ' +
      'point it at a copy.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> replay --store /var/lib/seq/a -- node app.js',
    "<%= config.bin %> replay --store /var/lib/seq/a --lanes 'tile-*' -- node world.js",
    '<%= config.bin %> replay --backup s3://backups/seq --lane book --from-snapshot --to 5120 -- python3 orderbook.py',
  ];
  static override flags = {
    store: Flags.string({ helpValue: 'DIR', exclusive: ['backup'], description: 'the --store of a sequencer' }),
    backup: Flags.string({
      helpValue: 'TARGET',
      description: "a backup: a directory, or s3://BUCKET[/PREFIX] (default without --store: the context's)",
    }),
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      exclusive: ['lane', 'to'],
      description: 'replay every matching lane that was not removed, and report each',
    }),
    'from-snapshot': Flags.boolean({
      description: 'start at the newest snapshot below --to that the child process accepts',
    }),
    to: heightFlag({ description: 'the last block to replay (default: the newest)' }),
    'allow-uncompared': Flags.boolean({
      description: "exit with 0 although nothing was compared, as in an application's first deployment",
    }),
    'max-apply-time': settingFlag('max-apply-time'),
  };
  static override strict = false;
  static override deadline = false;
  /** A child has two seconds from SIGTERM to SIGKILL. */
  static override graceMs = 5000;
  protected readonly kind = 'replay';
  private words: string[] = [];

  /** oclif drops the `--` marker: what follows it is the child's command, whatever it contains. */
  override async init(): Promise<void> {
    const marker = this.argv.indexOf('--');
    if (marker >= 0) {
      this.words = this.argv.slice(marker + 1);
      this.argv = this.argv.slice(0, marker);
    }
    await super.init();
  }

  protected async perform(): Promise<ResultOf<'replay'>> {
    const { argv, flags } = await this.parse(Replay);
    const { store, lanes, to, 'from-snapshot': fromSnapshot = false } = flags;
    const [command, ...args] = this.words;
    if (argv.length > 0 || !command) throw usageError('the command of the child process must follow --', [FORM]);
    const backup = store ? undefined : (await this.setting('backup')).value || undefined;
    if (!store && !backup) throw usageError('specify the source of the blocks with --store or --backup', [FORM]);
    warnOfAcceptedLoss(store, (text) => this.warning(text));
    this.step('replaying the chain');
    requireUtf8Environment(process.env);
    const progress = this.longReading('replayed', lanes === undefined ? 'blocks' : 'lanes');
    const request: ReplayRequest = {
      store,
      backup,
      lane: lanes === undefined ? (await this.setting('lane')).value : '',
      lanes,
      fromSnapshot,
      to,
      maxAckMs: (await this.setting('max-apply-time')).value,
      signal: this.signal,
      progress: progress.at,
      warn: (text) => this.warning(text),
      ...replayPorts(
        { store, backup, signal: this.signal, onClose: (close) => this.onClose(close) },
        { command, args, log: (line) => this.note(`child: ${printable(line)}`) },
      ),
    };
    const finish = (result: ResultOf<'replay'>): ResultOf<'replay'> =>
      flags['allow-uncompared'] ? allowUncompared(result) : result;
    try {
      if (lanes !== undefined) return finish(presentFleetReplay(await replayLanes(request, lanes), fromSnapshot));
      const outcome = await replayLane(request);
      const isSelected = to !== undefined || (await this.setting('lane')).origin !== 'default';
      if (isSelected || !(await isInOtherLanes(outcome, request))) return finish(presentReplay(outcome, fromSnapshot));
      progress.end();
      const ofAll = { ...request, lanes: '*', progress: this.longReading('replayed', 'lanes').at };
      return finish(presentFleetReplay(await replayLanes(ofAll, '*'), fromSnapshot));
    } finally {
      progress.end();
    }
  }
}
