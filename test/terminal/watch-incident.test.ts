// @module-tag slow
// `seq watch` during an incident, on real processes: the recorded past, the load, and --allow-actions.
import { Redis } from 'ioredis';
import { afterEach, expect, test } from 'vitest';
import { withLab, type Lab } from '../support/lab.js';
import { until } from '../support/patience.js';
import { bin, environment, newHome, runSeq } from '../support/spawn-seq.js';
import { Terminal } from '../support/terminal/tmux.js';

const home = newHome();
const LAB = { sequencers: 1, ttlMs: 3000 };
let terminal: Terminal | undefined;
afterEach(() => terminal?.close());

const flagsOf = (lab: Lab): string[] => [...lab.nodeFlags.flatMap((node) => ['--node', node]), '--node-timeout', '2s'];
const shows = (pattern: RegExp): Promise<true> =>
  terminal!.until(String(pattern), (rows) => pattern.test(rows.join('\n')));

async function watch(lab: Lab, ...args: string[]): Promise<void> {
  terminal = new Terminal(160, 50, environment(home, { LANG: 'C.UTF-8' }), home);
  await shows(/^\$/);
  terminal.type(`${[process.execPath, bin, 'watch', ...flagsOf(lab), ...args].join(' ')}; echo "exit $?"`);
}

async function press(keys: string[], expected: RegExp): Promise<void> {
  terminal!.keys(...keys);
  await shows(expected);
}

test('a new watch shows a node that was lost earlier and the load, and is read-only', () =>
  withLab(LAB, async (lab) => {
    await lab.waitForHeight('seq-a', 3);
    await lab.kill('r3', 'SIGKILL');
    await until('the record of the lost node', async () => {
      const { stdout } = await runSeq(home, ['history', '--since', '1h', '-o', 'ndjson', ...flagsOf(lab)]);
      return /"code":"NODE_DOWN","subject":"r3"/.test(stdout);
    });
    await watch(lab);
    await shows(/items\/s +0 /);
    await press(['l'], /disk free +\d/);
    await press(['a'], /read-only/);
    await press(['6', '/', 'r', '3', 'Enter'], /NODE_DOWN began: .*r3/);
  }));

test('another lane is paused → plain watch reports it, and asks before seq resume', () =>
  withLab(LAB, async (lab) => {
    await lab.waitForHeight('seq-a', 3);
    for (const line of ['cluster init --lane other', 'hold --lane other --for 30m --reason test']) {
      const { code, stderr } = await runSeq(home, [...line.split(' '), ...flagsOf(lab)]);
      expect(code, stderr).toBe(0);
    }
    await watch(lab, '--allow-actions');
    await shows(/CRIT +other: /);
    await press(['f', '/', ...'other:', 'Enter'], /next \(a runs it\): seq resume/);
    await press(['a'], /\[y\/N\]\s*$/);
    await press(['C-c'], /was not run\. Press Enter.*\s*$/);
    await press(['Enter'], /next \(a runs it\): seq resume/);
    await press(['a'], /\[y\/N\]\s*$/);
    // The output of the first attempt has scrolled away.
    expect(terminal!.screen()[0]).toMatch(/^\$ seq resume /);
    expect(terminal!.screen().join('\n')).not.toContain('was not run');
    await press(['y', 'Enter'], /exited with 0\. Press Enter/);
  }));

test('the key a runs the suggested command, which asks first, and the screen comes back', () =>
  withLab(LAB, async (lab) => {
    await lab.waitForHeight('seq-a', 3);
    await lab.kill('seq-a', 'SIGTERM');
    const servers = lab.nodes.map(({ name }) => new Redis(lab.url(name)));
    const locks = (): Promise<number[]> => Promise.all(servers.map((server) => server.exists('seq:leader:lock')));
    try {
      for (const server of servers) await server.set('seq:leader:lock', 'stuck/0123456789abcdef');
      await watch(lab, '--allow-actions');
      for (const [answer, outcome, left] of [
        [['n', 'Enter'], 'exited with 81', 1],
        [['C-c'], 'while waiting for confirmation[^]*exited with 130', 1],
        [['y', 'Enter'], 'exited with 0', 0],
      ] as const) {
        await shows(/next \(a runs it\): seq stepdown --revoke/);
        await press(['a'], /\[y\/N\]\s*$/);
        await press([...answer], new RegExp(`${outcome}\\. Press Enter.*\\s*$`));
        expect(await locks()).toEqual([left, left, left]);
        await press(['Enter'], /NODES/);
      }
      await press(['q'], /^exit 0$/m);
    } finally {
      for (const server of servers) server.disconnect();
    }
  }));
