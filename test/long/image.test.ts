// The steps of the Dockerfile, without a container engine. Each stage is a folder, and an absolute path of a step is
// put below it. The base image is this machine's Node.
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join, posix, relative } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startRedis } from '../support/servers/redis-server.js';
import { root } from '../support/spawn-seq.js';

const linesOf = (file: string): string[] =>
  readFileSync(join(root, file), 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'));

/** Returns the folder of the last stage, and its USER and CMD. */
function build(folder: string): { tree: string; user: number; command: string[] } {
  const ignored = linesOf('.dockerignore').map((name) => RegExp(`^${name.replaceAll('.', '\\.').replace('*', '.*')}$`));
  const image = { tree: '', user: 0, command: [] as string[] };
  let workdir = '/';
  const inStage = (path: string): string => join(image.tree, posix.resolve(workdir, path));
  for (const line of linesOf('Dockerfile')) {
    const [instruction, ...words] = line.split(' ') as [string, string, ...string[]];
    const from = /^COPY --from=(\S+)/.exec(line)?.[1];
    if (instruction === 'FROM') {
      image.tree = join(folder, words[2] ?? 'image');
      workdir = '/';
      mkdirSync(inStage('/usr/local/bin'), { recursive: true });
    } else if (instruction === 'WORKDIR') mkdirSync(inStage((workdir = words[0])), { recursive: true });
    else if (from !== undefined)
      cpSync(join(folder, from, words[1]!), inStage(words[2]!), { recursive: true, verbatimSymlinks: true });
    else if (instruction === 'COPY') {
      const filter = (path: string): boolean => !ignored.some((name) => name.test(relative(root, path)));
      cpSync(join(root, words[0]), inStage(words[1]!), { recursive: true, filter });
    } else if (instruction === 'RUN')
      execFileSync('sh', ['-ec', words.join(' ').replaceAll(' /', ` ${image.tree}/`)], { cwd: inStage('.') });
    else if (instruction === 'USER') image.user = Number.parseInt(words[0], 10);
    else if (instruction === 'CMD') image.command = JSON.parse(words.join(' ')) as string[];
    else throw new Error(`this test cannot run ${instruction}`);
  }
  return image;
}

test.skipIf(process.getuid?.() !== 0)(
  'the image builds from the checkout, and its user runs a sequencer',
  async () => {
    // The folder of the test run is for root alone.
    const folder = mkdtempSync('/tmp/seq-image-');
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    chmodSync(folder, 0o755);
    const { tree, user, command } = build(folder);
    rmSync(join(folder, 'build'), { recursive: true });
    const server = await startRedis();
    onTestFinished(() => server.stop());
    const store = join(tree, 'var/lib/seq');
    const env = {
      PATH: `${tree}/usr/local/bin:${dirname(process.execPath)}:/usr/bin:/bin`,
      SEQ_NODE: server.url,
      SEQ_NODE_TIMEOUT: '3s',
      SEQ_TTL: '8s',
      SEQ_STORE: store,
      SEQ_HTTP: '127.0.0.1:0',
    } as unknown as NodeJS.ProcessEnv;
    const run = (line: string): string =>
      execFileSync('sh', ['-ec', line], { env, uid: user, gid: user, cwd: tree, encoding: 'utf8' });

    expect(run(command.join(' '))).toContain('USAGE');
    const sequenced = run(`seqctl run --id a --bootstrap >/dev/null & trap "kill $!; wait" EXIT
    seqctl wait --for leader --timeout 2m >/dev/null; echo item | seqctl submit`);
    expect(sequenced).toMatch(/SEQUENCED/);
    expect(statSync(join(store, 'lanes.mdb')).uid).toBe(65532);
  },
  1_200_000,
);
