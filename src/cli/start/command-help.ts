// The two help pages of one command. Both begin with examples. `--help` is complete, and lists the global flags last.
// `-h` has as many of the most useful flags as fit on a short page.
import { stripVTControlCharacters } from 'node:util';
import type { Command } from '@oclif/core';
import { CommandHelp } from '@oclif/core/help';
import { GLOBAL_FLAGS } from '../support/flags/flags.js';

type Flag = Command.Flag.Any;

const SHORT_PAGE_LINES = 30;
const SHORT_PAGE_EXAMPLES = 3;
/** Shown on the short page before a command's optional flags. */
const SAFETY_FLAGS = ['dry-run', 'yes'];
/** Never shown on the short page. */
const SPECIALIST_GROUPS = ['FUEL DIALECT', 'ADVANCED'];
/** Of the global flags, these are shown on the short page of a command that talks to a cluster. */
const COMMON_FLAGS = 'Global flags include -c CONTEXT, --node URL[,URL...] and -o FORMAT.';

export class OneCommandHelp extends CommandHelp {
  override generate(): string {
    const own = this.ownFlags();
    const groups = [...new Set([undefined, ...own.map(groupOf)])];
    return this.joinSections([
      ['EXAMPLES', this.exampleLines(Infinity)],
      ['USAGE', this.usage()],
      ['ARGUMENTS', this.args(this.visibleArgs())],
      ['DESCRIPTION', this.description()],
      ...groups.map((group): Section => [
        group === undefined ? 'FLAGS' : `${group} FLAGS`,
        this.flags(own.filter((flag) => groupOf(flag) === group)),
      ]),
      ['GLOBAL FLAGS', this.flags(this.visibleFlags().filter(isGlobal))],
    ]);
  }

  /** The whole page of `-h`. `subcommands`: the last word of each command below this one. */
  shortPage(subcommands: readonly string[], usesCluster: boolean): string {
    const own = this.ownFlags();
    const ranked = this.byUsefulness(own.filter((flag) => !SPECIALIST_GROUPS.includes(flag.helpGroup ?? '')));
    const footer = [
      ...(usesCluster ? [COMMON_FLAGS] : []),
      `Run ${this.config.bin} ${this.command.id} --help for the description and all flags.`,
    ];
    const page = (examples: number, flags: number): string =>
      [
        this.wrap(this.render(this.command.summary ?? ''), 0),
        this.joinSections([
          ['EXAMPLES', this.exampleLines(examples)],
          ['USAGE', this.usage()],
          ['ARGUMENTS', this.args(this.visibleArgs())],
          ['COMMANDS', subcommands.length > 0 ? this.wrap(subcommands.join(', ')) : undefined],
          [flags < own.length ? 'MAIN FLAGS' : 'FLAGS', this.flags(ranked.slice(0, flags))],
        ]),
        this.wrap(footer.join('\n'), 0),
      ].join('\n\n');
    for (let flags = ranked.length; flags >= 0; flags--) {
      const text = page(SHORT_PAGE_EXAMPLES, flags);
      if (text.split('\n').length <= SHORT_PAGE_LINES) return text;
    }
    return page(1, 0);
  }

  /** Only what is required. The optional flags are listed below it. */
  protected override defaultUsage(): string {
    const required = this.visibleFlags()
      .filter((flag) => flag.required)
      .map((flag) => `--${flag.name}${flag.type === 'option' ? ` ${String(flag.helpValue ?? 'VALUE')}` : ''}`);
    return [this.command.id, ...this.visibleArgs().map((arg) => this.arg(arg)), ...required, '[FLAGS]'].join(' ');
  }

  /** oclif joins the choices with `|`, and then wraps in the middle of one. */
  protected override args(args: Command.Arg.Any[]): ReturnType<CommandHelp['args']> {
    return super.args(
      args.map(({ options, ...arg }) => {
        const choices = options?.every((option) => arg.description?.includes(option)) ? undefined : options;
        const description = [arg.description, choices && `(${choices.join(', ')})`].filter(Boolean).join(' ');
        return { ...arg, description };
      }),
    );
  }

  /** Where oclif puts a flag's text below its name, the text comes out two columns too wide. */
  override renderList(...[rows, options]: Parameters<CommandHelp['renderList']>): string {
    const list = super.renderList(rows, options);
    const fits = list
      .split('\n')
      .every((line) => stripVTControlCharacters(line).length + this.indentSpacing <= this.opts.maxWidth);
    return fits ? list : super.renderList(rows, { ...options, indentation: options.indentation + 2 });
  }

  /** The summary is already at the top of the page. */
  protected override description(): string | undefined {
    const text = this.command.description;
    return text === undefined || text === this.command.summary ? undefined : this.wrap(this.render(text));
  }

  private exampleLines(max: number): string {
    const width = this.opts.maxWidth - this.indentSpacing;
    const shown = this.exampleTexts().slice(0, max);
    return shown
      .map((example) => this.examples([example])?.replace(/^.+$/gm, (line) => continued(line, width)))
      .join('\n');
  }

  /** A command without examples is its own example. */
  private exampleTexts(): string[] {
    const { examples = [], id } = this.command;
    if (examples.length === 0) return [`${this.config.bin} ${id}`];
    return examples.map((example) => (typeof example === 'string' ? example : example.command));
  }

  private byUsefulness(flags: readonly Flag[]): Flag[] {
    const exampleWords = new Set(this.exampleTexts().flatMap((example) => example.split(/[\s=]/)));
    const rank = (flag: Flag): number =>
      [
        Boolean(flag.required),
        exampleWords.has(`--${flag.name}`),
        SAFETY_FLAGS.includes(flag.name),
        flag.helpGroup === undefined && !flag.name.startsWith('http-'),
        !flag.name.startsWith('http-'),
        true,
      ].indexOf(true);
    return flags.toSorted((one, other) => rank(one) - rank(other));
  }

  private visibleArgs(): Command.Arg.Any[] {
    return Object.values(this.command.args).filter((arg) => !arg.hidden);
  }

  private visibleFlags(): Flag[] {
    return Object.values(this.command.flags).filter((flag) => !flag.hidden);
  }

  private ownFlags(): Flag[] {
    return this.visibleFlags().filter((flag) => !isGlobal(flag));
  }

  private joinSections(sections: readonly Section[]): string {
    return sections.flatMap(([title, body]) => (body ? [this.section(title, body)] : [])).join('\n\n');
  }
}

type Section = [title: string, body: string | [string, string | undefined][] | undefined];

/** A command may redefine a global flag for a purpose of its own. It then has another group, or none. */
function isGlobal({ name, helpGroup }: Flag): boolean {
  return name in GLOBAL_FLAGS && (helpGroup === 'CLUSTER' || helpGroup === 'OUTPUT');
}

/** A flag such as --from-bundle would be alone in the group of its global relatives. */
function groupOf({ helpGroup }: Flag): string | undefined {
  return helpGroup === 'CLUSTER' || helpGroup === 'OUTPUT' ? undefined : helpGroup;
}

/** Breaks a command line as a shell reads it: between words, never inside quotes, a flag together with its value. */
function continued(command: string, width: number): string {
  if (command.length <= width) return command;
  const [first = '', ...words] = command.match(/(?:-\S+ (?![-|&<>]))?(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  const lines = [first];
  for (const word of words)
    lines.push(`${lines.at(-1)} ${word} \\`.length <= width ? `${lines.pop()} ${word}` : `    ${word}`);
  return lines.join(' \\\n');
}
