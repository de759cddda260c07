import * as Flags from '@oclif/core/flags';
import { firstError } from '../core/base/disposable.js';
import { describeDirectory } from '../core/base/working-directory.js';
import { SeqCommand } from '../cli/command/base-command.js';
import type { Surroundings } from '../cli/cluster/settings.js';
import type { RepeatedStart } from '../cli/run/again.js';
import { readOnlyDialect } from '../cli/cluster/errors.js';
import { toSeqError } from '../cli/support/terminal/failure.js';
import { abandonOutput, stdoutIsLog } from '../cli/support/terminal/output.js';
import { settingFlags } from '../cli/support/flags/setting-flags.js';
import { RUN_GROUPS, type SettingName } from '../cli/support/flags/settings-table.js';
import { Interrupted, onHangup } from '../cli/support/process/interrupt.js';
import type { ResultOf } from '../cli/present/result.js';
import { splitDrops } from '../cli/run/again-drops.js';
import { runSettings } from '../cli/run/settings.js';
import { setting } from '../cli/config/settings.js';
import { unknownVariables } from '../cli/config/variables.js';
import type { StopCode } from '../core/ports/events.js';

export default class Run extends SeqCommand<'run'> {
  static override summary = 'Run a sequencer: follow the leader, and take over when its lease expires';
  static override description = [
    'The sequencer follows the chain and campaigns for the lease when there is no leader. As leader it builds blocks ' +
      'from submitted items. With --apply, the command after -- applies those items as a state machine. With ' +
      '--producer exec, that command builds the blocks.',
    'The store remembers how it was last run, and --again starts it that way, with its child. Given flags override, ' +
      'and an empty one, such as --backup=, drops a setting.',
    'Logs go to stdout, as text on a terminal and as JSON lines otherwise. The last line gives the reason for the ' +
      'exit. On SIGTERM or SIGINT the sequencer releases the lease, finishes its --backup and exits with 0. ' +
      'It exits with 74 if the backup then lacks items that no other store has.',
    '--again does not repeat one-time flags such as --bootstrap, and ignores variables and the config file with ' +
      'a warning. It uses the current members and the settings that the cluster has agreed on. An empty flag ' +
      'also drops the settings that need it. An empty token file, certificate, key or CA drops nothing, because ' +
      'it may come from a blank variable, so start without --again to remove one.',
    'The record is last-run.json in the store, and is in no backup or bundle. It has the command line of the ' +
      'child, but no password or S3 key that came from a variable or a command, so supply those again. --again ' +
      'refuses a store that is a copy, or that last ran on another host or as another user, so that a drill ' +
      'cannot inherit the peers and the backup of production.',
    'A lane keeps its chain when you switch between --lane and --lanes. Without --store, each form has its own ' +
      'directory, and a lane copies the blocks that only the other one has, unless they are from before a ' +
      'recovery.',
    'SIGHUP reloads tokens, certificates and passwords, and reconnects to nodes whose names have moved.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> run -c prod --id seq-a --store /var/lib/seq/a --http 127.0.0.1:7070',
    '<%= config.bin %> run -c prod --id seq-a --keep 30d --backup /mnt/backup/seq',
    '<%= config.bin %> run --again --store /var/lib/seq/a',
    '<%= config.bin %> run -c prod --id seq-a --http 127.0.0.1:7070 --apply -- python3 orderbook.py',
    '<%= config.bin %> run -c prod --id seq-a --producer exec -- node ledger.mjs',
    '<%= config.bin %> run --id seq-a --node r1=redis://10.0.0.1 --node r2=redis://10.0.0.2 --node r3=redis://10.0.0.3',
  ];
  static override flags = {
    ...settingFlags(RUN_GROUPS),
    again: Flags.boolean({
      helpGroup: 'SEQUENCER',
      description: "repeat this store's last start; given flags override",
    }),
    // Not a setting: in a variable or a file it would hide every later mistake.
    intended: Flags.string({
      helpGroup: 'SEQUENCER',
      helpValue: 'NAME[,NAME]',
      description:
        'state that dropping or changing these settings is intended, which ends their findings; for example ' +
        'backup, child, http or group, or backup-loss for blocks that the backup has lost (use once)',
    }),
    // Not a setting: in a variable or a file it would replace the history at every start.
    'trust-state': Flags.boolean({
      helpGroup: 'APPLICATION',
      description:
        "after STATE_DIVERGED: treat this sequencer's application state as correct, and overwrite the " +
        'recorded state history (use once)',
    }),
  };
  static override strict = false;
  static override deadline = false;
  static override graceMs = 20_000;
  protected readonly kind = 'run';
  private child: string[] | null = null;
  private dropped: SettingName[] = [];

  /** oclif drops the `--` marker: what follows it is the producer's command, whatever it contains. */
  override async init(): Promise<void> {
    const marker = this.argv.indexOf('--');
    if (marker >= 0) {
      this.child = this.argv.slice(marker + 1);
      this.argv = this.argv.slice(0, marker);
    }
    if (this.argv.includes('--again')) ({ argv: this.argv, dropped: this.dropped } = splitDrops(this.argv));
    await super.init();
  }

  protected async perform(): Promise<ResultOf<'run'> | null> {
    const withUnitStep = (await import('../cli/run/unit-failure.js')).unitFailures();
    return this.serve().catch((error: unknown) => Promise.reject(withUnitStep(error)));
  }

  private async serve(): Promise<null> {
    const { argv, flags } = await this.parse(Run);
    // A terminal that was closed asks its processes to end. Without a terminal, SIGHUP never meant an end.
    const hangup = process.stdout.isTTY || process.stderr.isTTY ? () => undefined : onHangup;
    hangup(() => undefined);
    const given = await this.surroundings();
    const repeated = flags.again ? await repeatLastStart(given, this.dropped) : undefined;
    const around = repeated ?? given;
    for (const [name, value] of Object.entries(repeated?.variables ?? {}))
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    // Before anything can write a start report to nodes that are read-only.
    if (setting(around.sources, 'dialect').value !== 'seq') throw readOnlyDialect('seq run');
    const parts = (await import('../cli/compose/run-isolation.js')).isolateOptionalParts();
    const settings = await runSettings(around.sources, around.clusterSettings(), argv as string[], this.child, {
      version: this.config.version,
      secretFiles: parts.secretFiles,
    }).catch(async (error: unknown) => {
      await (await import('../cli/compose/run-report.js')).reportBadSettings(error, around);
      throw error;
    });
    if (settings.lanes !== '') Run.graceMs += settings.drainTimeoutMs;
    const [{ openLog }, { runHost }, { thisRunMachine }] = await Promise.all([
      import('../adapters/log/log.js'),
      import('../cli/compose/run-host.js'),
      import('../cli/compose/run-machine.js'),
    ]);
    stdoutIsLog();
    const log = await openLog({
      id: settings.id,
      level: settings.logLevel,
      secrets: settings.secrets,
      colour: this.colour,
      output: parts.logOutput,
    });
    if (repeated) log.line('info', repeated.summary, { event: 'settings' });
    const cwd = settings.exec?.cwd;
    if (cwd) log.line('info', `the child starts in ${describeDirectory(cwd)}`, { event: 'settings' });
    for (const text of [...unknownVariables(process.env), ...(repeated?.warnings ?? []), ...settings.warnings])
      log.line('warn', text, { event: 'settings' });
    hangup(() => log.line('info', 'SIGHUP ignored while the sequencer is starting', { event: 'hangup' }));
    const close = async (end: { code: StopCode; reason: string }): Promise<void> => {
      if (!(await log.close(end))) abandonOutput();
    };
    try {
      await this.nestedStep('running', () =>
        runHost(around, settings, log, this.signal, thisRunMachine(hangup, parts)),
      );
      await close({ code: 'STOPPED', reason: 'asked to stop' });
    } catch (error) {
      await close(endOf(firstError(error)));
      throw error;
    }
    const { reason } = this.signal;
    if (reason instanceof Interrupted && reason.signal === 'SIGHUP') process.exitCode = reason.exit;
    return null;
  }
}

async function repeatLastStart(
  given: Surroundings,
  dropped: readonly SettingName[],
): Promise<RepeatedStart & { summary: string }> {
  const { loadLastStart } = await import('../cli/compose/run-last-start.js');
  return loadLastStart(given.sources, dropped).catch(async (error: unknown) => {
    throw await (await import('../cli/compose/run-lost-record.js')).explainLostRecord(error, given);
  });
}

/** The last line of the log: a signal is no error, also while the sequencer starts. */
function endOf(thrown: unknown): { code: StopCode; reason: string } {
  const code =
    thrown instanceof Interrupted
      ? thrown.signal
      : toSeqError(thrown, { step: 'running', changed: 'nothing', changedNodes: [], command: 'run' }).code;
  return { code, reason: thrown instanceof Error ? thrown.message : String(thrown) };
}
