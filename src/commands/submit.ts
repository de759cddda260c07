import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { amended, SeqError } from '../core/errors/errors.js';
import { isSeq } from '../core/errors/steps.js';
import { SeqCommand } from '../cli/command/base-command.js';
import { completes } from '../cli/support/flags/completes.js';
import { durationFlag } from '../cli/support/flags/flags.js';
import type { ResultOf } from '../cli/present/result.js';
import { sequencedNow, submitResult } from '../cli/present/submit.js';
import { sequencersOf } from '../cli/submit/addresses.js';
import { sequencerUrl } from '../cli/support/flags/sequencer-url.js';
import { continueSteps } from '../cli/submit/continue-steps.js';
import { submitJob } from '../cli/submit/plan.js';
import { throwNamingRedisPorts } from '../cli/submit/redis-port.js';
import { SubmitMeter } from '../cli/submit/progress.js';
import { ItemOutcomes } from '../cli/submit/results.js';
import { addCallerFlagsToTraceSteps, readChainStep } from '../cli/submit/http-steps.js';
import { submitItems } from '../core/submit/submit.js';
import { requireLane } from '../cli/compose/require-lane.js';
import { CALLER_FLAGS, HTTP_FLAG, readCallerFiles } from '../cli/compose/caller.js';

export default class Submit extends SeqCommand<'submit'> {
  static override summary = 'Submit each line of a file or stdin as an item';
  static override description = [
    'The items are committed in order, and each one only once. Each line is one item, without its newline. ' +
      'Empty lines and a last line without a newline count too. With --binary, each item is a 4-byte big-endian ' +
      'length followed by that many bytes.',
    'Lines are submitted unchanged. The command refuses UTF-16 and input with a NUL byte near its start. It warns ' +
      'about a byte-order mark, CR LF or CR line endings, and blank lines. --text converts the input to UTF-8 with ' +
      'LF line endings.',
    "Each item's idempotency key is derived from the file's content and the line number, so submitting the same " +
      'file again within the de-duplication window adds nothing. To add it again on purpose, use a new ' +
      '--key-prefix. Piped input gets new keys on every run, unless you set --key-prefix.',
    'If the input begins with lines that an earlier run on this machine has committed, and their keys have changed ' +
      'or are forgotten, the command adds nothing and exits with 76. That includes an edited file, a change of ' +
      '--text, and a repeated pipe of 16 or more lines. Use --resume to submit the rest of an unchanged input.',
    'A file in which a committed line was edited counts as new input. If the application refused lines, the ' +
      'corrected input is recognised by the first 16 lines that it accepted. A pipe is compared as far as it ' +
      'arrives within a second, up to 64 MiB. Without --key-prefix, a pipe is remembered only if its run fails.',
    'After a failover, items without a receipt are retried automatically under the same keys. If the command is ' +
      'interrupted, --resume continues after the last receipt, even if the file has grown. If a line without a ' +
      'receipt may be committed and its key may have been forgotten, the command adds nothing and exits with 80.',
    'If the application rejects a line, the other lines are still submitted. The command reports the rejected ' +
      'lines at the end, and exits with 65.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> submit -c lab access.log',
    'journalctl -o cat | <%= config.bin %> submit',
    '<%= config.bin %> submit --resume access.log',
    '<%= config.bin %> submit --results orders.ndjson',
    '<%= config.bin %> submit --http http://10.0.0.5:7070 --http-token-file token --binary frames.bin',
  ];
  static override deadline = false;
  static override args = {
    file: completes(
      ['files'],
      Args.string({
        required: false,
        ignoreStdin: true,
        description: 'file to submit (omit it or use - for stdin)',
      }),
    ),
  };
  static override flags = {
    binary: Flags.boolean({
      description: 'read binary frames (a 4-byte big-endian length, then the data) instead of lines',
    }),
    text: Flags.boolean({
      exclusive: ['binary'],
      description: 'convert the input to UTF-8 lines: decode UTF-16, drop a byte-order mark, turn CR LF and CR into LF',
    }),
    results: Flags.boolean({ description: "print the application's result for each line instead of the summary" }),
    resume: Flags.boolean({ description: 'continue an interrupted run after its last receipt' }),
    'key-prefix': Flags.string({
      helpValue: 'NAME',
      description: 'use NAME:1, NAME:2, … as idempotency keys instead of deriving them from the content',
    }),
    'give-up': durationFlag({ description: 'fail after this long without progress (60s)' }),
    ...HTTP_FLAG,
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'submit';

  protected async perform(): Promise<ResultOf<'submit'> | null> {
    const { flags, args } = await this.parse(Submit);
    const files = await this.callerFiles();
    const access = readCallerFiles(files);
    flags.http &&= flags.http.map((address) => sequencerUrl(address, access));
    const warnings: string[] = [];
    const asDocument = ['json', 'ndjson', 'yaml'].includes(await this.format());
    const job = await submitJob({
      file: args.file,
      binary: flags.binary,
      text: flags.text,
      keyPrefix: flags['key-prefix'],
      resume: flags.resume,
      flags,
      env: process.env,
      signal: this.signal,
      progress: this.longReading('searched', 'blocks').at,
      warning: (text) => warnings.push(text),
      caution: (text) => {
        if (asDocument) warnings.push(text);
        else this.note(`warning: ${text}`);
      },
      cautionNow: (text) => {
        if (asDocument) warnings.push(text);
        this.note(`warning: ${text}`);
      },
    });
    const cluster = flags.http === undefined ? await this.cluster() : undefined;
    if (cluster) await requireLane(cluster, () => this.surroundings(''));
    if (job.source.path === '' && process.stdin.isTTY)
      this.note('reading items from the terminal, one per line; press Ctrl-D to finish');
    this.step('searching for the leader');
    const sequencers = sequencersOf(cluster, flags);
    const noun = flags.binary ? 'frame' : 'line';
    const outcomes = new ItemOutcomes(flags.results ? await this.format() : null, noun, flags.fields);
    const meter = new SubmitMeter({
      terminal: Boolean(process.stderr.isTTY),
      quiet: flags.quiet,
      note: (text) => this.note(text),
      totalBytes: () => job.source.size,
    });
    try {
      const summary = await submitItems({
        ...sequencers.options,
        giveUpMs: flags['give-up'] ?? 60_000,
        signal: this.signal,
        plan: (chain) => job.plan(chain),
        onCheckpoint: (checkpoint) => job.checkpoint(checkpoint),
        onProgress: (progress) => meter.show(progress),
        wantsResults: flags.results,
        onSettled: (items, settled) => {
          job.recordOutcomes(items, settled);
          outcomes.add(items, settled);
        },
        between: () => outcomes.flushed(),
        onSending: (lastItem) => {
          job.recordSending(lastItem);
          this.changing();
        },
        onUnconfirmed: (attempts) => job.recordUnconfirmed(attempts),
        onCaughtUp: () => job.dropAssumedAttempt(),
        ...access,
        readProofs: access.renew,
      })
        .catch((error: unknown) => throwNamingRedisPorts(error, flags.http))
        .catch(async (error: unknown) => {
          if (!(error instanceof SeqError)) throw error;
          const trace = addCallerFlagsToTraceSteps(error.steps, flags).find((step) => isSeq(step, 'trace'));
          if (trace === undefined) throw job.withKeyAdvice(error);
          throw amended(error, { next: [trace, ...continueSteps(job, flags, await this.aim())] });
        });
      const http = cluster || summary.url === undefined ? [] : [summary.url];
      warnings.push(...outcomes.warnings());
      const told = submitResult(summary, job.keyPrefix, warnings, (from, to) =>
        readChainStep(from, to, { ...flags, http }),
      );
      const result = { ...told, ...sequencers.meta() };
      if (flags.results) result.data = { ...told.data, results: outcomes.gathered };
      const refusal = outcomes.refusal(sequencedNow(summary));
      if (refusal === null && !outcomes.streams) return result;
      for (const text of warnings) this.warning(text);
      if (refusal === null) return null;
      if (!outcomes.streams) await this.presentBeforeFailure(result);
      throw refusal;
    } catch (error) {
      job.recordFailure();
      throw error;
    } finally {
      meter.stop();
    }
  }
}
