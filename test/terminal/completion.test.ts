// @module-tag slow
// Tab in real shells, against real nodes. After each Tab the line is run, and a stand-in for `seq` prints its arguments.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { keysOf } from '../../src/adapters/redis/keys.js';
import { RedisNode } from '../../src/adapters/redis/node.js';
import { entryText } from '../../src/core/fleet/entries.js';
import { PROCESS_LANE } from '../../src/core/format/heartbeat/process-lane.js';
import { laneNames } from '../../src/lab/plan.js';
import { eventually } from '../support/patience.js';
import { startRedis, type RedisServer } from '../support/servers/redis-server.js';
import { bin, environment, newHome, runSeq } from '../support/spawn-seq.js';
import { Terminal } from '../support/terminal/tmux.js';

const HOSTILE = `x$(touch ran)\`touch ran\` 'a"\\b:*!;(touch ran)`;
const home = newHome();
const env = environment(home, { LANG: 'C.UTF-8', PATH: `${join(home, 'bin')}:${process.env['PATH']}` });
let servers: RedisServer[] = [];

/** How each shell is started. The shells load their scripts as the manual installs them. */
const SHELLS = {
  bash: 'bash --rcfile bashrc',
  zsh: 'zsh -d',
  fish: 'fish',
};

function write(path: string, text: string): void {
  mkdirSync(join(home, path, '..'), { recursive: true });
  writeFileSync(join(home, path), text, { mode: 0o755 });
}

beforeAll(async () => {
  servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
  const nodes = servers.map(({ url }, at) => ({ id: `r${at + 1}`, url }));
  const contexts = {
    here: { nodes },
    dead: { nodes: [{ id: 'd1', url: 'redis://127.0.0.1:1' }] },
    vault: { nodes, passwordCommand: `touch ${home}/ran` },
  };
  write('config/seq/config.yaml', JSON.stringify({ current: 'here', contexts }));
  write('other.yaml', JSON.stringify({ contexts: { other: contexts.dead } }));
  write('orders 1.txt', '');
  write('stores/a', '');
  write('stores.txt', '');
  write(
    'bin/seq',
    `#!/bin/sh\n[ "$1" = completion ] && exec '${process.execPath}' '${bin}' "$@"\nprintf '<%s>' "$@"; echo ' end'\n`,
  );
  const script = async (shell: string): Promise<string> => (await runSeq(home, ['completion', shell])).stdout;
  write('bashrc', `PS1='ready> '\n${await script('bash')}`);
  write('functions/_seq', await script('zsh'));
  write('.zshrc', "PS1='ready> '; fpath=(~/functions $fpath); autoload -Uz compinit; compinit -u -D");
  write('config/fish/completions/seq.fish', await script('fish'));
  write('config/fish/config.fish', "function fish_prompt; echo 'ready> '; end; set fish_autosuggestion_enabled 0");
  // Without this directory, fish reads all manual pages in the background.
  mkdirSync(join(home, '.local/share/fish/generated_completions'), { recursive: true });

  const entries = laneNames(1000).map((name) => [
    name,
    entryText({ name, version: 1, state: 'open', writer: 'aa', by: 'test', atMs: 1, group: 'east' }),
  ]);
  for (const { id, url } of nodes) {
    const client = new Redis(url);
    await client.hset(keysOf('').lanes, Object.fromEntries(entries));
    await client.set(keysOf('').lock, `${HOSTILE}/1`);
    client.disconnect();
    const node = new RedisNode({ id, url, identity: { cluster: '', lane: PROCESS_LANE } });
    const presence = { id: 'seq-a', role: 'follower' as const, height: 0, version: '', url: '', pid: 1 };
    const call = {
      script: 'announce' as const,
      presence: { ...presence, configDigest: '', extra: {} },
      ttlMs: 3_600_000,
    };
    expect((await node.call(call, 60_000)).outcome).toBe('accepted');
    await node.close();
  }
  // One node accepts connections and never responds.
  servers[0]!.pause();
});
afterAll(async () => {
  servers[0]?.unpause();
  await Promise.all(servers.map((server) => server.stop()));
});

describe.each(Object.entries(SHELLS))('%s', (shell, start) => {
  let terminal: Terminal;
  beforeAll(async () => {
    terminal = new Terminal(200, 50, env, home);
    terminal.type(`exec ${start}`);
    await terminal.until('a prompt', (rows) => rows.some((row) => row.startsWith('ready>')));
  });
  afterAll(() => terminal?.close());

  /** Types `line` with its Tabs, runs it, and returns the arguments. Nothing else may appear on the screen. */
  async function run(line: string): Promise<string> {
    terminal.keys('C-l');
    await terminal.until('an empty screen', (rows) => rows.join('').trim() === 'ready>');
    terminal.type(line);
    const rows = await terminal.until('the arguments', (screen) => {
      const shown = screen.filter((row) => row !== '');
      return shown.at(-1) === 'ready>' && shown.length > 1 && shown;
    });
    expect(rows).toHaveLength(3);
    return rows[1]!.replace(/ end$/, '');
  }

  test.each([
    ['seq unco\t', '<uncordon>'],
    ['seq cordon seq-a --un\t', '<cordon><seq-a><--undo>'],
    ['seq submit ord\t', '<submit><orders 1.txt>'],
    ['seq status --from-bundle=ord\t', '<status><--from-bundle=orders 1.txt>'],
    ['seq run --store sto\ta', '<run><--store><stores/a>'],
    ['seq status -c dead --on=d\t', '<status><-c><dead><--on=d1>'],
    ['seq wait --for hei\t7', '<wait><--for><height=7>'],
    ['seq cordon -c dead s\t', '<cordon><-c><dead><s>'],
    ['seq cordon -c vault s\t', '<cordon><-c><vault><s>'],
    ['seq 1 \t5', '<1><5>'],
  ])('%j → %s', async (line, expected) => {
    expect(await run(line)).toBe(expected);
    expect(existsSync(join(home, 'ran'))).toBe(false);
  });

  // A lookup gives up on a busy machine, as it must, so these press Tab again.
  test.each([
    ['seq wait --for follower=s\t', '<wait><--for><follower=seq-a>'],
    ['seq status --lanes tile-0001,tile-1\t', '<status><--lanes><tile-0001,tile-1000>'],
    ['seq lane move a --to e\t', '<lane><move><a><--to><east>'],
    ['seq cordon x\t', `<cordon><${HOSTILE}>`],
  ])('with a silent node and 1,000 lanes, %j → %s', async (line, expected) => {
    await eventually(async () => expect(await run(line)).toBe(expected));
    expect(existsSync(join(home, 'ran'))).toBe(false);
  });

  // Bash does not show a completion function what precedes the name of the program.
  test.runIf(shell !== 'bash')('SEQ_CONFIG on the line names the config file', async () => {
    expect(await run('SEQ_CONFIG=other.yaml seq status -c o\t')).toBe('<status><-c><other>');
  });
});
