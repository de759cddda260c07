import * as Flags from '@oclif/core/flags';
import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { parseSelection, RESTORE_FLAGS } from '../../cli/command/restore-flags.js';
import { runDrill } from '../../cli/compose/drill/drill.js';
import { presentDrill, type DrillStep } from '../../cli/present/drill.js';
import type { ResultOf } from '../../cli/present/result.js';
import { settingFlag } from '../../cli/support/flags/setting-flags.js';
import { operatorOf } from '../../cli/support/process/operator.js';
import { givenCommand } from '../../cli/support/terminal/confirm.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { blank, seq } from '../../core/errors/steps.js';
import { printable } from '../../core/text/printable.js';

const STEPS: Record<DrillStep, { doing: string; done: string }> = {
  prepare: { doing: 'starting private Redis servers', done: 'started' },
  verify: { doing: 'reading the backup', done: 'read' },
  restore: { doing: 'restoring the store', done: 'restored' },
  replay: { doing: 'replaying the chain', done: 'replayed' },
  recover: { doing: 'recovering on the private servers', done: 'recovered' },
  commit: { doing: 'committing on the private servers', done: 'committed in' },
};

export default class BackupDrill extends BackupCommand<'backup.drill'> {
  static override summary = 'Prove that a backup restores, recovers and commits, without touching production';
  static override description = [
    'Verifies and restores the backup, replays it through the command after -- against the recorded history, ' +
      'recovers it on private Redis servers, and commits an empty block in each lane that needs no producer. ' +
      'Without a child process, it proves only the chain. It reports how long the restore took, and the time of the ' +
      'newest block.',
    'It only reads the target, and connects to no node or sequencer of the backup, the context or the environment. ' +
      'It needs redis-server, and space for a store in TMPDIR. It removes its servers and files when it ends, and ' +
      'also those of a drill that was killed.',
    'The child runs only as in seq replay, and never leads. It starts from the newest snapshot, and then again from ' +
      'block 1 if it was restored. If no item follows the snapshot, the one before is tried too. The child is ' +
      'not sandboxed. If it keeps its own state or writes to another system, point it at copies.',
    'Exits with 0 if the drill passes, with 1 if the backup or the build fails it, and with 3 if it could not find ' +
      'out, or the child had nothing to compare. Damage fails it even outside the selection, unless that is --lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> backup drill s3://backups/seq -- node book.mjs',
    '<%= config.bin %> backup drill /mnt/backup/seq --to-time 2026-03-01T12:00Z',
  ];
  static override args = TARGET_ARG;
  static override flags = {
    ...RESTORE_FLAGS,
    'from-snapshot': Flags.boolean({ description: 'replay only from the newest snapshot' }),
    'max-apply-time': settingFlag('max-apply-time'),
  };
  static override strict = false;
  /** A child has two seconds from SIGTERM to SIGKILL, and a large store takes a while to delete. */
  static override graceMs = 15_000;
  protected readonly kind = 'backup.drill';
  private child: string[] | undefined;

  /** oclif drops the `--` marker: what follows it is the child's command, whatever it contains. */
  override async init(): Promise<void> {
    const marker = this.argv.indexOf('--');
    if (marker >= 0) {
      this.child = this.argv.slice(marker + 1);
      this.argv = this.argv.slice(0, marker);
    }
    await super.init();
  }

  protected async perform(): Promise<ResultOf<'backup.drill'>> {
    const { args, argv, flags } = await this.parse(BackupDrill);
    const { target } = args;
    const { child = [] } = this;
    const [command, ...words] = child;
    const fromSnapshot = flags['from-snapshot'] ?? false;
    if (argv.length > 1 || (!command && (this.child || fromSnapshot)))
      throw usageError('the command of the child process must follow --', [
        { ...seq('backup drill', target), child: [blank('COMMAND')] },
      ]);
    const { value: maxAckMs } = await this.setting('max-apply-time');
    let progress: { end(): void } | undefined;
    const report = await runDrill({
      openTarget: () => this.openTarget(target),
      selection: parseSelection(flags, (text) => this.note(text)),
      child: command ? { command, args: words, maxAckMs, fromSnapshot } : undefined,
      operator: operatorOf(this.id ?? '', this.argv),
      command: givenCommand(this.id ?? '', this.argv),
      signal: this.signal,
      begin: (step, unit) => {
        progress?.end();
        this.step(STEPS[step].doing);
        const next = this.longReading(STEPS[step].done, unit);
        progress = next;
        return next.at;
      },
      note: (text) => this.note(text),
      childLog: (line) => this.note(`child: ${printable(line)}`),
      warn: (text) => this.warning(text),
    });
    progress?.end();
    return presentDrill(report, { target, child, nowMs: Date.now() });
  }
}
