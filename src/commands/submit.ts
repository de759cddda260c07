import { Args, Flags } from '@oclif/core';
import { seq, shellLine, type NextStep } from '../core/base/steps.js';
import { SeqCommand } from '../cli/command/base-command.js';
import { shellWord } from '../core/base/step-lines.js';
import { withoutSecrets } from '../cli/support/node-url.js';
import { durationFlag } from '../cli/support/flags.js';
import type { Result } from '../cli/present/result.js';
import { sequencedNow, submitResult } from '../cli/present/submit.js';
import { checkAddresses, sequencersOf } from '../cli/submit/addresses.js';
import { submitJob } from '../cli/submit/plan.js';
import { SubmitMeter } from '../cli/submit/progress.js';
import { ItemOutcomes } from '../cli/submit/results.js';
import { submitItems } from '../core/submit/submit.js';
import { requireLane } from '../cli/compose/require-lane.js';
import { CALLER_FLAGS, readCallerFiles } from '../cli/compose/caller.js';

export default class Submit extends SeqCommand {
  static override summary = 'Put every line of a file (or of stdin) into the chain, in order, each once';
  static override description = [
    'Each line is one item, without its newline; a last line without one counts, and so do empty ' +
      'lines. With --binary, items are frames of a 4-byte big-endian length. Lines are taken as they ' +
      'are: UTF-16, a byte-order mark, CR LF, CR alone and blank lines are warned of, and --text makes ' +
      'lines of UTF-8 that end with LF.',
    "Keys are made from the file's content and the line number: the same file submitted again is " +
      'recognised and sequenced once; to sequence it twice on purpose, give another --key-prefix. A ' +
      'pipe has no identity: it is new each time, unless you name it with --key-prefix.',
    'Survives failovers: what has no receipt is sent again under the same keys. After an interruption --resume ' +
      'continues after the last receipt, even if the file has grown since.',
    'A line that the producer refuses does not affect the other lines. The command reports it at the end, and ' +
      'exits with 65.',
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
    file: Args.string({
      required: false,
      ignoreStdin: true,
      description: 'the file to submit (default, or with -: stdin)',
    }),
  };
  static override flags = {
    binary: Flags.boolean({ description: 'items are frames: 4-byte big-endian length, bytes' }),
    text: Flags.boolean({
      exclusive: ['binary'],
      description: 'convert the input to UTF-8 lines: decode UTF-16, drop a byte-order mark, turn CR LF and CR into LF',
    }),
    results: Flags.boolean({ description: "print the application's result of each line, in place of the summary" }),
    resume: Flags.boolean({ description: 'continue where an interrupted run ended' }),
    'key-prefix': Flags.string({
      helpValue: 'NAME',
      description: 'keys are NAME:1, NAME:2, … instead of being made from the content',
    }),
    'give-up': durationFlag({ description: 'end after this long without progress (60s)' }),
    http: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'URL',
      description: "a sequencer's HTTP address (repeat; default: those announced on the nodes)",
    }),
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'submit';

  protected async perform(): Promise<Result | null> {
    const { flags, args } = await this.parse(Submit);
    checkAddresses(flags.http);
    const warnings: string[] = [];
    const asDocument = ['json', 'ndjson', 'yaml'].includes(await this.format());
    const job = await submitJob({
      file: args.file,
      binary: flags.binary,
      text: flags.text,
      keyPrefix: flags['key-prefix'],
      resume: flags.resume,
      env: process.env,
      signal: this.signal,
      warning: (text) => warnings.push(text),
      caution: (text) => {
        if (asDocument) warnings.push(text);
        else this.note(`warning: ${text}`);
      },
    });
    const files = await this.callerFiles();
    const access = readCallerFiles(files);
    const cluster = flags.http === undefined ? await this.cluster() : undefined;
    if (cluster) await requireLane(cluster, () => this.surroundings(''));
    if (job.source.path === '' && process.stdin.isTTY)
      this.note('reading items from the terminal, one a line; end with Ctrl-D');
    this.step('searching for the leader');
    const sequencers = sequencersOf(cluster, flags);
    const outcomes = new ItemOutcomes(flags.results ? await this.format() : null, flags.binary ? 'frame' : 'line');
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
        onProgress: (progress) => {
          void meter.show(progress);
        },
        wantsResults: flags.results,
        onSettled: (items, settled) => outcomes.add(items, settled),
        between: () => outcomes.flushed(),
        onSending: () => this.changing(),
        ...access,
        readProofs: () => readCallerFiles(files),
      });
      const http = cluster || summary.url === undefined ? [] : [summary.url];
      warnings.push(...outcomes.warnings());
      const told = submitResult(summary, job.keyPrefix, warnings, (from, to) => readFrom(from, to, { ...flags, http }));
      const result = { ...told, ...sequencers.meta() };
      if (flags.results) result.data = { ...(told.data as object), results: outcomes.gathered };
      const refusal = outcomes.refusal(sequencedNow(summary));
      if (refusal === null && !outcomes.streams) return result;
      for (const text of warnings) this.warning(text);
      if (refusal === null) return null;
      if (!outcomes.streams) await this.presentBeforeFailure(result);
      throw refusal;
    } finally {
      meter.stop();
    }
  }
}

/** A token file may have comments, and a token may have scopes behind it. */
const FIRST_TOKEN = `awk '$1 ~ /^[^#]/ {print $1; exit}'`;

/** A sequencer that was named by its address need not belong to any cluster that this machine knows. */
function readFrom(
  from: number,
  to: number,
  flags: Partial<Record<'http-token-file' | 'http-ca' | 'http-cert' | 'http-key', string>> & { http?: string[] },
): NextStep {
  const url = flags.http?.[0];
  if (url === undefined) return seq('stream tail', { items: true, from });
  const token = flags['http-token-file'];
  const tls = [
    ['--cacert', flags['http-ca']] as const,
    ['--cert', flags['http-cert']] as const,
    ['--key', flags['http-key']] as const,
  ].flatMap(([option, file]) => (file === undefined ? [] : [`${option} ${shellWord(file)}`]));
  const header = token === undefined ? [] : [`-H "Authorization: Bearer $(${FIRST_TOKEN} ${shellWord(token)})"`];
  const blocks = `${withoutSecrets(url).replace(/\/+$/, '')}/v1/blocks?from=${from}&to=${to}`;
  return shellLine(['curl -fsS', ...header, ...tls, shellWord(blocks)].join(' '));
}
