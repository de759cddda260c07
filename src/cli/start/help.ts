// Draws the help pages: as wide as the terminal, at most 100 columns. The first page fits a screen of 80×24 and groups
// the commands by what one wants to do. `seq --help --all` describes each of them.
import { stripVTControlCharacters } from 'node:util';
import { CommandHelp, Help } from '@oclif/core/help';

/** A wider line is hard to read. */
const WIDEST = 100;
/** What a pipe and an unknown terminal get. */
const USUAL = 80;
const NARROWEST = 40;

/** `OCLIF_COLUMNS` is the framework's own variable. The build uses it to draw a page for another width. */
export function helpWidth(stream: { isTTY?: boolean; columns?: number }, env: NodeJS.ProcessEnv): number {
  const columns = Number.parseInt(env['OCLIF_COLUMNS'] ?? '', 10) || (stream.isTTY && stream.columns) || USUAL;
  return Math.min(Math.max(columns, NARROWEST), WIDEST);
}

const FIRST: [command: string, does: string][] = [
  ['seq lab up', 'start a real cluster on this machine'],
  ['seq status -c lab', 'who leads, what is committed, what to do next'],
  ['seq submit FILE -c lab', 'put every line of a file into the chain, once'],
  ['seq run --help', 'run a sequencer on your own Redis servers'],
  ['seq explain CODE', 'what a code, a state or a message means'],
];

/** Every command and topic of the first level. What is in no group is shown last, under MORE. */
const GROUPS: [title: string, names: string[]][] = [
  ['START', ['lab', 'context', 'config', 'cluster', 'lane', 'run', 'service', 'completion']],
  ['USE', ['submit', 'query', 'lock']],
  ['LOOK', ['status', 'watch', 'events', 'history', 'stream', 'trace', 'explain']],
  ['JUDGE', ['check', 'wait', 'doctor', 'alerts', 'dashboard']],
  ['KEEP', ['backup', 'snapshot', 'store']],
  ['REPAIR', ['repair', 'node', 'epoch', 'stepdown', 'hold', 'resume']],
  ['PROVE', ['replay', 'chaos', 'bench']],
];

/** Breaks a command line as a shell reads it: between words, never inside quotes, a flag together with its value. */
function continued(command: string, width: number): string {
  if (command.length <= width) return command;
  const [first = '', ...pieces] = command.match(/(?:-\S+ (?![-|&<>]))?(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  const lines = [first];
  for (const piece of pieces)
    lines.push(`${lines.at(-1)} ${piece} \\`.length <= width ? `${lines.pop()} ${piece}` : `    ${piece}`);
  return lines.join(' \\\n');
}

class OneCommandHelp extends CommandHelp {
  /** Arguments and the command's own flags. Flags that many commands share are listed below. */
  protected override defaultUsage(): string {
    const flags = Object.values(this.command.flags ?? {}).filter((flag) => !flag.hidden);
    const args = Object.values(this.command.args ?? {}).filter((arg) => !arg.hidden);
    const own = flags.filter((flag) => !flag.helpGroup || flag.required);
    return [
      this.command.id,
      ...args.map((arg) => this.arg(arg)),
      ...own.map((flag) => {
        const repeated = flag.type === 'option' && flag.multiple ? '...' : '';
        const value = flag.type === 'option' ? ` ${flag.helpValue ?? 'VALUE'}${repeated}` : '';
        const name = flag.type === 'boolean' && flag.allowNo ? `--[no-]${flag.name}` : `--${flag.name}`;
        return flag.required ? `${name}${value}` : `[${name}${value}]`;
      }),
      ...(own.length < flags.length ? ['[FLAGS]'] : []),
    ].join(' ');
  }

  /** Where the framework puts a flag's text below its name, the text comes out two columns too wide. */
  override renderList(...[rows, options]: Parameters<CommandHelp['renderList']>): string {
    const list = super.renderList(rows, options);
    const fits = list
      .split('\n')
      .every((line) => stripVTControlCharacters(line).length + this.indentSpacing <= this.opts.maxWidth);
    return fits ? list : super.renderList(rows, { ...options, indentation: options.indentation + 2 });
  }

  /** The framework leaves an example in one line, however long it is. */
  protected override examples(examples: Parameters<CommandHelp['examples']>[0]): string | undefined {
    const room = this.opts.maxWidth - this.indentSpacing;
    return super.examples(examples)?.replace(/^.+$/gm, (line) => continued(line, room));
  }

  /** The summary stands above already. */
  protected override description(): string | undefined {
    const text = this.command.description;
    return text === undefined || text === this.command.summary ? undefined : this.wrap(this.render(text));
  }
}

export class SeqHelp extends Help {
  protected override CommandHelpClass = OneCommandHelp;
  /** The first page has a sentence for each command. */
  describesAll = false;

  /** The framework does not break the first sentence of a page. */
  protected override log(...texts: string[]): void {
    super.log(...texts.map((text) => (/^\S[^\n]*\n*$/.test(text) ? this.wrap(text) : text)));
  }

  protected override async showRootHelp(): Promise<void> {
    const entries = this.entries();
    const grouped = new Set(GROUPS.flatMap(([, names]) => names));
    const groups = [...GROUPS, ['MORE', [...entries.keys()].filter((name) => !grouped.has(name))] as const]
      .map(([title, names]) => ({ title, names: names.filter((name) => entries.has(name)) }))
      .filter(({ names }) => names.length > 0);
    const described = groups.map(({ title, names }) =>
      this.section(title, this.list(names.map((name) => [name, entries.get(name)!]))),
    );
    const named = [
      this.section('FIRST', this.list(FIRST)),
      this.section('COMMANDS', this.list(groups.map(({ title, names }) => [title.toLowerCase(), names.join(', ')]))),
      this.wrap(
        `seq COMMAND --help explains one command; seq --help --all describes them all.\n${this.config.userAgent}`,
      ),
    ];
    const opening = [this.wrap(this.config.pjson.description ?? ''), this.section('USAGE', '$ seq [COMMAND]')];
    this.log([...opening, ...(this.describesAll ? described : named)].join('\n\n'));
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
