import * as Flags from '@oclif/core/flags';
import { unconfirmed } from '../../core/errors/given-step.js';
import { advice, seq, type NextStep } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { givenCommand } from '../../cli/support/terminal/confirm.js';
import { durationFlag, positiveFlag } from '../../cli/support/flags/flags.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { settingFlag } from '../../cli/support/flags/setting-flags.js';
import { parseCount } from '../../cli/support/flags/units.js';
import { labOutside } from '../../cli/compose/lab.js';
import { LAB_CONTEXT } from '../../cli/config/lab-context.js';
import { operatorOf } from '../../cli/support/process/operator.js';
import { nextForLab, processTable } from '../../cli/present/lab.js';
import { allKeys } from '../../cli/present/all-keys.js';
import type { ResultOf } from '../../cli/present/result.js';
import { EXIT } from '../../core/errors/errors.js';
import { lanesOf, tokenFileOf, type LabApplication, type LabSettings } from '../../lab/plan.js';
import { attachSelf } from '../../lab/self.js';
import { labDirectory } from '../../lab/state.js';
import { labUp } from '../../lab/up.js';

const CHILD_OPTIONS = ['producer', 'max-apply-time', 'snapshot-every'];

export default class LabUp extends SeqCommand<'lab.up'> {
  static override summary = 'Start a real cluster on this machine';
  static override description = [
    'Starts Redis servers and sequencers, creates a context named lab, and returns after the first commit. With ' +
      '--lanes it returns when every lane has a leader.',
    'The command after -- is the child process of every sequencer, as in seq run. With --lanes PATTERN, the lab ' +
      'starts without lanes, and callers need its token, which may create lanes.',
    'Running it again adds sequencers or lanes if you ask for more. It also restarts sequencers that exited because ' +
      'their cluster was recovered. Processes that you killed stay dead.',
    'The nodes are named r1, r2, … and the sequencers seq-a, seq-b, …. With the default --persist none, a restart ' +
      'erases the data of a node. The lab has automatic recovery, which waits for every sequencer, including any ' +
      'that you started yourself.',
    'The state is in $XDG_STATE_HOME/seq/lab, so each home directory has its own lab. SEQ_REDIS_SERVER selects the ' +
      'Redis executable.',
    'After seq lab down --keep, it recovers the lab as after a power cut. It starts the Redis servers, shows the ' +
      'recovery plan and asks for confirmation. In a script, --yes is enough if nothing can be lost; otherwise ' +
      '--confirm and --accept-possible-loss are needed. If you decline, the Redis servers stay up for inspection.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lab up',
    '<%= config.bin %> lab up --yes',
    '<%= config.bin %> lab up --lanes 1000',
    "<%= config.bin %> lab up --lanes 'c-*' --apply -- node app.mjs",
    '<%= config.bin %> lab up --nodes 5 --sequencers 3 --ttl 1s --block-time 200ms --eager',
  ];
  static override flags = {
    nodes: positiveFlag({ description: 'number of Redis servers (default: 3)' }),
    sequencers: positiveFlag({ description: 'number of sequencers (default: 2)' }),
    lanes: Flags.custom<number | string>({
      parse: async (text) => (/[*?]/.test(text) ? text : parseCount(text, '--lanes', 1, 'a pattern with * or ?, or ')),
    })({
      helpValue: 'N|PATTERN',
      description: 'number of lanes, or a pattern for lanes created later; also makes 3 sequencers the default',
    }),
    persist: Flags.string({
      helpValue: 'none|everysec|always',
      options: ['none', 'everysec', 'always'],
      description: 'Redis append-only persistence (default: none)',
    }),
    ttl: durationFlag({ description: 'duration of the leader lease (default: 3s)' }),
    'block-time': durationFlag({ description: 'maximum time between blocks (default: 1s)' }),
    eager: Flags.boolean({
      allowNo: true,
      description:
        'produce a block as soon as an item arrives ' +
        '(default: on, except for one lane with --block-time or --producer exec)',
    }),
    watch: Flags.boolean({ description: 'open seq watch afterwards' }),
    tui: Flags.boolean({ description: 'same as --watch' }),
    apply: settingFlag('apply'),
    producer: settingFlag('producer'),
    'max-apply-time': settingFlag('max-apply-time'),
    'snapshot-every': settingFlag('snapshot-every'),
    yes: Flags.boolean({
      char: 'y',
      helpGroup: 'KEPT LAB',
      description: 'recover without asking, if nothing can be lost',
    }),
    confirm: Flags.string({
      helpGroup: 'KEPT LAB',
      helpValue: 'DIGEST',
      description: 'confirm the recovery plan that has this digest (hash)',
    }),
    'accept-possible-loss': Flags.boolean({
      helpGroup: 'KEPT LAB',
      description: 'recover even if acknowledged blocks may be lost',
    }),
    reason: Flags.string({
      helpGroup: 'KEPT LAB',
      helpValue: 'TEXT',
      description: 'reason to store in the audit record',
    }),
  };
  static override deadline = false;
  static override graceMs = 3000;
  protected readonly kind = 'lab.up';
  /** `--` and the child's command. They are taken off first, because oclif drops the marker. */
  private child: string[] = [];

  override async init(): Promise<void> {
    const marker = this.argv.indexOf('--');
    if (marker >= 0) {
      this.child = this.argv.slice(marker);
      this.argv = this.argv.slice(0, marker);
    }
    await super.init();
  }

  protected async perform(): Promise<ResultOf<'lab.up'> | null> {
    const { flags, raw } = await this.parse(LabUp);
    const application = applicationOf(flags, raw, this.child);
    const directory = labDirectory();
    this.step('bringing the lab up');
    this.changing('some');
    const outside = labOutside(directory, {
      yes: Boolean(flags.yes),
      confirm: flags.confirm,
      acceptLoss: Boolean(flags['accept-possible-loss']),
      reason: flags.reason ?? 'seq lab up',
      mayAsk: this.mayAsk,
      command: unconfirmed(givenCommand(this.id ?? '', [...this.argv, ...this.child])),
      say: (text) => this.note(text),
      operator: operatorOf(this.id ?? '', this.argv),
      step: (doing) => this.step(doing),
      changing: (state, nodes) => this.changing(state, nodes),
    });
    const { processes, started, settings, recovered } = await labUp({
      directory,
      wanted: { ...wantedOf(flags), ...(application && { application }) },
      outside,
      report: (line) => this.note(line),
      signal: this.signal,
    });
    const lanes = lanesOf(settings);
    const tokenFile = tokenFileOf(directory, settings);
    if (tokenFile !== undefined) this.note(`callers need the token in ${tokenFile}`);
    const urls = processes.flatMap(({ kind, url }) => (kind === 'sequencer' && url ? url : []));
    const result = {
      data: {
        directory,
        context: LAB_CONTEXT,
        settings: allKeys(settings),
        started,
        recovered,
        processes,
        urls,
        tokenFile,
      },
      warnings: recovered?.warnings ?? [],
      text:
        recovered !== null
          ? `the lab is up again in ${directory}; cluster ${recovered.cluster} was ` +
            `recovered at height ${recovered.head}`
          : started.length > 0
            ? `the lab is up in ${directory}`
            : `the lab already exists in ${directory}; nothing was started`,
      tables: [processTable(processes)],
      next: [...nextForLab(processes), ...stepsToTry(settings), seq('lab down')],
    };
    if (!flags.watch && !flags.tui) return result;
    const scope = lanes === undefined ? [] : ['--lanes', lanes];
    process.exitCode = (await attachSelf(['watch', '-c', LAB_CONTEXT, ...scope])) ?? EXIT.bug;
    return null;
  }
}

function stepsToTry(settings: LabSettings): NextStep[] {
  const lanes = lanesOf(settings);
  const status = seq('status', { ...(lanes !== undefined && { lanes }), c: LAB_CONTEXT });
  if (settings.pattern !== undefined) return [seq('lane ls', { c: LAB_CONTEXT }), seq('lab logs', 'seq-a')];
  if (settings.application) return [status, seq('lab logs', 'seq-a')];
  return lanes === undefined
    ? [status, seq('lab scenario'), seq('lab demo'), seq('lab kill', 'leader')]
    : [status, seq('lab demo'), seq('lab kill', 'seq-a')];
}

/** Checks what `seq run` would refuse, before any process is started. The values are passed on as they were typed. */
function applicationOf(
  { apply, producer }: { apply: boolean; producer: string | undefined },
  raw: readonly { type: string; flag?: string; input: string }[],
  child: readonly string[],
): LabApplication | undefined {
  const options = raw.flatMap(({ flag = '', input }) => (CHILD_OPTIONS.includes(flag) ? [`--${flag}`, input] : []));
  const ways = [advice('use --apply -- CMD … for a state machine, or --producer exec -- CMD … to build the blocks')];
  if (apply && producer === 'exec') throw usageError('--apply cannot be combined with --producer exec', ways);
  if (child.length > 1) {
    if (!apply && producer === 'batch') throw usageError('--producer batch takes no command', ways);
    return { runArgs: [...(apply ? ['--apply'] : []), ...options, ...child], cwd: process.cwd() };
  }
  if (apply || options.length > 0) throw usageError(`${apply ? '--apply' : options[0]} needs a command after --`, ways);
  return undefined;
}

function wantedOf(flags: Record<string, unknown>): Partial<LabSettings> {
  const names = {
    nodes: 'nodes',
    sequencers: 'sequencers',
    lanes: typeof flags['lanes'] === 'string' ? 'pattern' : 'lanes',
    persist: 'persist',
    ttl: 'ttlMs',
    'block-time': 'blockTimeMs',
    eager: 'eager',
  };
  return Object.fromEntries(
    Object.entries(names).flatMap(([flag, setting]) => (flags[flag] === undefined ? [] : [[setting, flags[flag]]])),
  );
}
