import { Flags } from '@oclif/core';
import { SeqCommand } from '../cli/command/base-command.js';
import { replayPorts } from '../cli/compose/replay.js';
import { replayLane, replayLanes, type ReplayRequest } from '../core/replay/replay-lanes.js';
import { warnOfAcceptedLoss } from '../cli/compose/stores.js';
import { presentReplay } from '../cli/present/replay.js';
import type { Result } from '../cli/present/result.js';
import { usageError } from '../cli/support/failure.js';
import { heightFlag } from '../cli/support/flags.js';
import { printable } from '../core/base/printable.js';
import { blank, seq } from '../core/base/steps.js';

const FORM = { ...seq('replay', { store: blank('DIR') }), child: [blank('COMMAND')] };

export default class Replay extends SeqCommand {
  static override summary = 'Try a build of an application against the chain and its history';
  static override description = [
    'Starts the command after -- as a child, of --apply or of --producer exec, and gives it the blocks of a lane. ' +
      'It needs no cluster and changes neither store nor backup. The sequencer of the store may be running.',
    'Exits with 0 when the child gets through, and its digests and results agree with the recorded ones. ' +
      "Otherwise it exits with 1, and names the first block that differs or fails, with its items' keys.",
    'The child really runs: if it keeps a state of its own or writes to another system, point it at a copy.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> replay --store /var/lib/seq/a -- node app.js',
    "<%= config.bin %> replay --store /var/lib/seq/a --lanes 'tile-*' -- node world.js",
    '<%= config.bin %> replay --backup s3://backups/seq --lane book --from-snapshot --to 5120 -- python3 orderbook.py',
  ];
  static override flags = {
    store: Flags.string({ helpValue: 'DIR', exclusive: ['backup'], description: 'the --store of a sequencer' }),
    backup: Flags.string({ helpValue: 'TARGET', description: 'a backup: a directory, or s3://BUCKET[/PREFIX]' }),
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      exclusive: ['lane', 'to'],
      description: 'every lane that matches, one after the other, up to the first that differs or fails',
    }),
    'from-snapshot': Flags.boolean({ description: 'begin with the newest snapshot below --to that the child accepts' }),
    to: heightFlag({ description: 'the last block to give; the newest without it' }),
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

  protected async perform(): Promise<Result> {
    const { argv, flags } = await this.parse(Replay);
    const { store, backup, lanes, to, 'from-snapshot': fromSnapshot = false } = flags;
    const [command, ...args] = this.words;
    if (argv.length > 0 || !command) throw usageError("the child's command must follow --", [FORM]);
    if (!store && !backup) throw usageError('name the blocks with --store or --backup', [FORM]);
    warnOfAcceptedLoss(store, (text) => this.warning(text));
    this.step('replaying the chain');
    const progress = this.longReading('replayed', lanes === undefined ? 'blocks' : 'lanes');
    const request: ReplayRequest = {
      store,
      backup,
      lane: lanes === undefined ? (await this.setting('lane')).value : '',
      fromSnapshot,
      to,
      signal: this.signal,
      progress: progress.at,
      warn: (text) => this.warning(text),
      ...replayPorts(
        { store, backup, signal: this.signal, onClose: (close) => this.onClose(close) },
        { command, args, log: (line) => this.note(`child: ${printable(line)}`) },
      ),
    };
    const replaying = lanes === undefined ? replayLane(request) : replayLanes(request, lanes);
    return presentReplay(await replaying.finally(() => progress.end()), fromSnapshot);
  }
}
