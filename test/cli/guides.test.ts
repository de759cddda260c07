// @module-tag slow
// Types the code blocks of the guides into a real terminal, against real clusters. The commands come from the pages,
// and guide-sessions.ts has their order and what they need.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commandsOf, FILES, SESSIONS, type BlockStep, type Session } from '../support/manual/guide-sessions.js';
import { startRedis } from '../support/servers/redis-server.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';
import { Terminal } from '../support/terminal/tmux.js';
import { missingLines, shellEnvironment } from '../support/terminal/transcript.js';

/** A test must never use the pages' example hosts, buckets or system directories. */
const EXAMPLE_PLACE = /\b10\.0\.0\.|s3:\/\/|\s\/(etc|var|mnt|usr)\//;
/** Commands that run until they are interrupted, and what they show once they work. */
const ENDLESS: [RegExp, RegExp][] = [
  [/^seq watch \|/, /"(OK|WARN)"/],
  [/^seq events/, /Z .*seq-[ab]/],
  [/^seq watch(?!.*--once)|--watch$/, /\b(OK|WARN)\b.*q quit/s],
];

class Shell {
  private count = 0;

  private constructor(
    private readonly terminal: Terminal,
    private readonly home: string,
  ) {}

  static async open({ hasServers }: Session): Promise<Shell> {
    const home = newHome();
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(home, name), text, { mode: 0o700 });
    mkdirSync(join(home, 'node_modules'));
    symlinkSync(root, join(home, 'node_modules/seqctl'));
    symlinkSync(join(root, 'examples'), join(home, 'examples'));
    const servers = await Promise.all(hasServers ? [startRedis(), startRedis(), startRedis()] : []);
    const addresses = Object.fromEntries(servers.map(({ port }, at) => [`R${at + 1}`, `127.0.0.1:${port}`]));
    const env = { ...shellEnvironment(home), ...addresses, LANG: 'C.UTF-8', PYTHONDONTWRITEBYTECODE: '1' };
    const shell = new Shell(new Terminal(200, 150, env, home), home);
    onTestFinished(async () => {
      // A sequencer survives the SIGHUP of a closed terminal.
      shell.terminal.keys('C-c');
      await shell.run('kill -9 $(jobs -p); true').finally(() => shell.terminal.close());
      await Promise.all([runSeq(home, ['lab', 'down']), ...servers.map((server) => server.stop())]);
    });
    shell.terminal.type('exec bash --norc -o pipefail');
    return shell;
  }

  /** Returns what the command has printed. */
  async run(command: string): Promise<string> {
    const working = ENDLESS.find(([line]) => line.test(command))?.[1];
    const mark = `step ${++this.count}`;
    writeFileSync(join(this.home, 'step.sh'), `${command}\n`);
    this.terminal.type(`clear; echo began:${this.count}; . ~/step.sh; echo "${mark}: exit $?"`);
    const began = new RegExp(`^began:${this.count}$(.*)`, 'ms');
    const ended = new RegExp(`^(.*)${mark}: exit (\\d+)$`, 'ms');
    const screen = await this.terminal.until(command, (lines) => {
      const text = lines.join('\n');
      return (ended.test(text) || working?.test(began.exec(text)?.[1] ?? (this.isFullScreen() ? text : ''))) && text;
    });
    const [, printed = screen, code] = ended.exec(screen) ?? [];
    expect(code, `$ ${command}\n${printed.trim()}`).toBe(working === undefined ? '0' : undefined);
    if (working !== undefined) await this.interrupt();
    return printed;
  }

  private isFullScreen(): boolean {
    return this.terminal.fact('alternate_on') === '1';
  }

  private async interrupt(): Promise<void> {
    this.terminal.keys('C-c');
    await this.terminal.until('the prompt', (lines) => lines.join('\n').trimEnd().endsWith('$'));
  }

  /** A reader would give a sequencer a terminal of its own, and continue once it leads. */
  async enter(command: string): Promise<string> {
    if (!/^seq run .*[^&]$/s.test(command)) return this.run(command);
    await this.run(`${command} > run.log 2>&1 &`);
    const lanes = /--lanes? \S+/.exec(command)?.[0] ?? '';
    return this.run(`seq wait --for leader --timeout 1m ${lanes} || ! cat run.log`);
  }

  async follow(step: BlockStep): Promise<void> {
    const replaced = (text: string) =>
      Object.entries(step.replace ?? {}).reduce((line, [from, to]) => line.replaceAll(from, () => to), text);
    let printed = '';
    for (const { text, shown } of commandsOf(step)) {
      const command = replaced(text);
      expect(command, step.page).not.toMatch(EXAMPLE_PLACE);
      const output = await this.enter(command);
      const expected = step.checksOutput ? shown : (/^OK .*/.exec(shown)?.[0] ?? '');
      expect(missingLines(replaced(expected), output), `$ ${command}\n${output}`).toEqual([]);
      printed += output;
    }
    if (step.prints) expect(printed, `${step.page}: ${step.block}`).toMatch(step.prints);
  }
}

test.each(SESSIONS)('guides: $name → every command succeeds', async (session) => {
  const shell = await Shell.open(session);
  for (const step of session.steps) await (typeof step === 'string' ? shell.enter(step) : shell.follow(step));
});
