// Draws the help pages, as wide as the terminal and at most 100 columns. The first page opens with the seven main
// commands and fits a screen of 80×24. `seq --help --all` describes every command.
import type { Command } from '@oclif/core';
import { Help } from '@oclif/core/help';
import { asksCluster } from '../../core/errors/step-lines.js';
import { seq } from '../../core/errors/steps.js';
import { OneCommandHelp } from './command-help.js';

/** A wider line is hard to read. */
const MAX_WIDTH = 100;
/** For a pipe or an unknown terminal. */
const DEFAULT_WIDTH = 80;
const MIN_WIDTH = 40;

/** `OCLIF_COLUMNS` is the framework's own variable. The build uses it to draw a page for another width. */
export function helpWidth(stream: { isTTY?: boolean; columns?: number }, env: NodeJS.ProcessEnv): number {
  const columns = Number.parseInt(env['OCLIF_COLUMNS'] ?? '', 10) || (stream.isTTY && stream.columns) || DEFAULT_WIDTH;
  return Math.min(Math.max(columns, MIN_WIDTH), MAX_WIDTH);
}

const MAIN_COMMANDS: [command: string, summary: string][] = [
  ['run', 'Run a sequencer, which leads or stands by'],
  ['status', 'Show the leader, the health of each node and the next step'],
  ['stream inspect', 'Compare the blocks on the nodes, and find where they diverge'],
  ['repair', 'Fix nodes that lag, have diverged or have lost their data'],
  ['stepdown', 'Hand leadership to another sequencer'],
  ['epoch heal', 'Bring all nodes to the same fencing epoch'],
  ['watch', 'Follow the cluster on a live screen'],
];

/** The other commands and topics of the first level. One that is in no group is shown last, under "more". */
const GROUPS: [title: string, names: string[]][] = [
  ['set up', ['lab', 'context', 'config', 'cluster', 'service', 'alerts', 'dashboard', 'completion']],
  ['use', ['submit', 'query', 'lock', 'snapshot', 'replay', 'backup', 'bench', 'chaos']],
  ['observe', ['check', 'doctor', 'verify', 'explain', 'stream', 'history', 'events', 'trace', 'wait']],
  ['operate', ['node', 'lane', 'epoch', 'cordon', 'uncordon', 'rollout', 'hold', 'resume', 'store']],
];

const FOOTER = [
  'To try it on this machine, run seq lab up and then seq lab scenario diverged.',
  'Help: seq COMMAND -h (short), seq COMMAND --help (complete), seq --help --all',
];

export class SeqHelp extends Help {
  protected override CommandHelpClass = OneCommandHelp;
  /** `--all`: the first page has a sentence for each command. */
  describesAll = false;
  /** `-h`: a command gets its short page. */
  isShort = false;

  override async showCommandHelp(command: Command.Loadable): Promise<void> {
    if (!this.isShort) return super.showCommandHelp(command);
    const words = (id: string): string => id.replaceAll(':', ' ');
    const subcommands = this.sortedCommands
      .filter(({ id }) => id.startsWith(`${command.id}:`))
      .map(({ id }) => words(id));
    const help = new OneCommandHelp({ ...command, id: words(command.id) }, this.config, this.opts);
    this.log(help.shortPage(subcommands, asksCluster(seq(words(command.id)))));
  }

  /** The framework does not wrap the first sentence of a page. */
  protected override log(...texts: string[]): void {
    super.log(...texts.map((text) => (/^\S[^\n]*\n*$/.test(text) ? this.wrap(text) : text)));
  }

  protected override async showRootHelp(): Promise<void> {
    const entries = this.entries();
    const placed = new Set([...MAIN_COMMANDS.map(([name]) => name), ...GROUPS.flatMap(([, names]) => names)]);
    const groups = [...GROUPS, ['more', [...entries.keys()].filter((name) => !placed.has(name))] as const]
      .map(([title, names]) => ({ title, names: names.filter((name) => entries.has(name)) }))
      .filter(({ names }) => names.length > 0);
    const others = this.describesAll
      ? groups.map(({ title, names }) =>
          this.section(title.toUpperCase(), this.list(names.map((name) => [name, entries.get(name)!]))),
        )
      : [this.section('OTHER COMMANDS', this.list(groups.map(({ title, names }) => [title, names.join(', ')])))];
    this.log(
      [
        this.wrap(this.config.pjson.description ?? ''),
        this.section('MAIN COMMANDS', this.list(MAIN_COMMANDS)),
        ...others,
        this.section('USAGE', '$ seq [COMMAND]'),
        this.wrap([...FOOTER, this.config.userAgent].join('\n')),
      ].join('\n\n'),
    );
  }

  /** Names of the first level, each with one sentence. A topic is described as a whole. */
  private entries(): Map<string, string> {
    const found = new Map<string, string>();
    for (const { id, summary } of this.sortedCommands) if (id !== '' && !id.includes(':')) found.set(id, summary ?? '');
    for (const { name, description } of this.sortedTopics)
      if (!name.includes(':')) found.set(name, description ?? found.get(name) ?? '');
    return found;
  }

  private list(rows: [string, string][]): string {
    return this.renderList(rows, { indentation: 2, spacer: '\n', stripAnsi: this.opts.stripAnsi ?? false });
  }
}
