import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../cli/command/base-command.js';
import { runLocked, waitForLock } from '../cli/compose/lock.js';
import type { LockRequest } from '../core/lock/await-lease.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { durationFlag } from '../cli/support/flags/flags.js';
import { operatorOf } from '../cli/support/process/operator.js';
import { requireUtf8Environment } from '../cli/support/process/invalid-bytes.js';
import { lendStdout, writeErr } from '../cli/support/terminal/output.js';
import { DEFAULT_LANE } from '../core/text/default-lane.js';
import { printable } from '../core/text/printable.js';
import { advice, blank, seq } from '../core/errors/steps.js';
import { lockLost, requireLockName } from '../core/lock/errors.js';
import { LONGEST_LOCK_MS } from '../core/protocol/lock.js';

const DEFAULT_TTL_MS = 10_000;
const SHORTEST_TTL_MS = 500;
const FORM = { ...seq('lock', blank('NAME')), child: [blank('COMMAND'), blank('[ARGUMENT…]')], lane: DEFAULT_LANE };

export default class Lock extends SeqCommand<'lock'> {
  static override summary = 'Run a command under a distributed lock';
  static override description = [
    'Waits for the lock, runs the command after --, renews the lease while it runs, and exits with the ' +
      "command's exit code. The command gets the lock's name in SEQUENCER_LOCK and a fencing token in " +
      'SEQUENCER_FENCE. Its terminal, input, output and signals are passed through.',
    'If the lease cannot be renewed, the command gets SIGTERM, and then SIGKILL before the lease expires. This ' +
      'also happens if this process is killed or suspended. A whole machine can still pause, so make your ' +
      'database check the fencing token (docs/LOCKS.md).',
    'SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM and SIGWINCH reach the command once each. ' +
      'SIGUSR1 is ignored during the wait for the lock. nohup in front of seq has no effect, so write `-- nohup ' +
      'CMD`, or use setsid. To queue a successor from inside a job, detach it with `setsid -f`.',
    'On Linux, the command inherits all open file descriptors, and its soft limit on open files is raised. It is ' +
      'not run if an argument or a variable is not UTF-8. seq itself writes only to stderr.',
    "The lock is held until the command's background processes have ended, so start a daemon with setsid. After an " +
      'interruption, everything that the command started gets SIGTERM, and SIGKILL 2 s later. If any process ' +
      'had to be stopped, the exit code is not 0. A command counts as interrupted ' +
      'if a signal kills it, if it exits with 124 or 129 to 192, if it exits after SIGTERM, SIGINT, SIGHUP or ' +
      'SIGQUIT, or if it fails after SIGUSR1, SIGUSR2 or SIGALRM.',
    'A process of another user, such as one under sudo, cannot be stopped. Neither can an orphan that has left ' +
      "the session and cleared its environment. On a terminal without Linux's /proc, only the command itself gets " +
      'the signals.',
    'Exits with 75 if the lock is busy or was lost, 69 if there is no quorum, and 126 or 127 if the command ' +
      'cannot be run.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lock nightly-report -c prod -- ./report.sh',
    '<%= config.bin %> lock migrate -c prod --no-wait -- npm run migrate',
    '<%= config.bin %> lock backup -c prod --ttl 30s --wait 1m -- ./backup.sh',
  ];
  static override args = { name: Args.string({ required: true, description: 'name of the lock' }) };
  static override flags = {
    ttl: durationFlag({
      description: 'lease duration, which is how long others wait if the holder dies; 500ms to 1m (10s)',
    }),
    wait: durationFlag({ description: 'maximum time to wait for the lock (unlimited)' }),
    'no-wait': Flags.boolean({ exclusive: ['wait'], description: 'fail at once if the lock is held' }),
    // It is refused below, with what to use instead.
    timeout: durationFlag({ hidden: true }),
  };
  static override strict = false;
  static override deadline = false;
  /** An attempt that is interrupted gives back what it has taken. */
  static override graceMs = 2500;
  protected readonly kind = 'lock';
  private words: string[] = [];

  /** oclif drops the `--` marker: what follows it is the command, whatever it contains. */
  override async init(): Promise<void> {
    const marker = this.argv.indexOf('--');
    if (marker >= 0) {
      this.words = this.argv.slice(marker + 1);
      this.argv = this.argv.slice(0, marker);
    }
    if (this.words.length > 0) lendStdout();
    await super.init();
  }

  protected async perform(): Promise<null> {
    const { args, argv, flags } = await this.parse(Lock);
    const { name } = args;
    const { ttl: ttlMs = DEFAULT_TTL_MS } = flags;
    requireLockName(name);
    if (argv.length > 1 || !this.words[0]) throw usageError('the command to run must follow --', [FORM]);
    if (flags.lane !== undefined || flags.on !== undefined)
      throw usageError('seq lock does not accept --lane or --on, because a lock belongs to the whole cluster', [FORM]);
    if (flags.timeout !== undefined)
      throw usageError('seq lock does not accept --timeout', [
        advice('use --wait to limit the wait for the lock, or timeout(1) to limit the command'),
      ]);
    if (ttlMs < SHORTEST_TTL_MS || ttlMs > LONGEST_LOCK_MS)
      throw usageError('--ttl must be from 500ms to 1m', [
        advice('the lease is renewed automatically, so the command can run longer than --ttl'),
      ]);
    requireUtf8Environment(process.env);
    const request: LockRequest = {
      name,
      ttlMs: Math.round(ttlMs),
      waitMs: flags['no-wait'] ? 0 : (flags.wait ?? Infinity),
      operator: operatorOf(this.id ?? '', this.argv),
      signal: this.signal,
      open: () => this.cluster({ lane: DEFAULT_LANE }),
      note: (text) => this.note(printable(text)),
    };
    this.step(`waiting for lock ${name}`);
    const held = await waitForLock(request);
    this.step(`running the command with fencing token ${held.lease.fence}`);
    const end = await runLocked(held, this.words, request);
    if (end.outcome === 'lost') throw lockLost(name, held.lease.fence, held.lease.refusals);
    if (end.outcome === 'exited' && end.hasStoppedLeftovers)
      this.warning('the command was interrupted, so the processes that it had left behind were stopped');
    if (!end.released)
      this.warning(
        `the release of lock ${name} was not confirmed by a quorum, so it may stay held until its lease expires`,
      );
    process.exitCode = end.outcome === 'exited' ? end.code : notStarted(this.words[0], end.error);
    return null;
  }
}

/** As a shell does it: a line, and 127 for a command that is not found, else 126. */
function notStarted(command: string, { code, message }: NodeJS.ErrnoException): number {
  const why =
    code === 'ENOENT' ? 'the command was not found' : code === 'EACCES' ? 'the command is not executable' : message;
  writeErr(`${printable(`seq lock cannot run ${command}: ${why}`)}\n`);
  return code === 'ENOENT' ? 127 : 126;
}
