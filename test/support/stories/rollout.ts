// A cluster of real processes for `seq rollout`. The rollout's command reports its target to this process over HTTP, so
// that a test decides what each run of the command does, and owns every process that is started.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect } from 'vitest';
import { PATIENT, Stage } from '../../released/stage.js';
import { root, runSeq, type Ran, type RunOptions } from '../spawn-seq.js';

const TIMING = ['--eager', '--node-timeout', '2s', '--ttl', '6s'];
const COMMAND = 'fetch(process.argv[1]).then((answer) => process.exit(answer.ok ? 0 : 1))';

export interface RolloutRun extends Ran {
  /** The targets for which the command was run, in order. */
  called: string[];
  data?: { done: string[]; left: string[]; targets: { id: string; role: string }[] };
  error?: { code: string; message: string; next: string[] };
  warnings: string[];
}

export class RolloutCluster implements AsyncDisposable {
  /** The flags of `seq run` for each sequencer id. */
  flags: Record<string, string[]> = {};
  readonly running = new Map<string, Awaited<ReturnType<Stage['start']>>>();

  private constructor(readonly stage: Stage) {}

  /** `program` is the release that sets the cluster up. */
  static async open(program = root, initFlags: string[] = []): Promise<RolloutCluster> {
    const stage = await Stage.open();
    await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
    await stage.succeed(program, ['cluster', 'init', ...initFlags, ...PATIENT]);
    return new RolloutCluster(stage);
  }

  get urls(): string[] {
    return [...this.running.values()].map(({ address }) => address);
  }

  seq(...args: string[]): Promise<string> {
    return this.stage.succeed(root, [...args, ...PATIENT]);
  }

  async status() {
    return JSON.parse(await this.seq('status', '-o', 'json')).data;
  }

  async unfinished(): Promise<string[]> {
    return (await this.status()).report.unfinished.map(({ text }: { text: string }) => text).sort();
  }

  /** Writes a child of the kit, and returns the flags that run it. `apply` has `state` and `text` in scope. */
  child(apply: string, version = '1'): string[] {
    const path = join(this.stage.home, 'app.mjs');
    const body = `serve({ version: '${version}', initial: () => ({ n: 0 }), apply(state, { text }) { ${apply} } });`;
    writeFileSync(path, `import { serve } from '${root}/dist/app.js';\n${body}\n`);
    return ['--apply', '--', process.execPath, path];
  }

  async startAll(flags: Record<string, string[]>, program = root): Promise<void> {
    this.flags = flags;
    for (const id of Object.keys(flags)) await this.restart(id, program);
  }

  /** Restarts a node, which loses its data, or a sequencer, which keeps its store and its address. */
  readonly restart = async (id: string, program = root): Promise<void> => {
    if (this.flags[id] === undefined) return this.stage.servers[Number(id.slice(1)) - 1]!.restart();
    const old = this.running.get(id);
    await old?.stop();
    const address = old ? ['--http', new URL(old.address).host] : [];
    const args = [...TIMING, '--store', `store-${id}`, ...address, ...this.flags[id]];
    this.running.set(id, await this.stage.start(program, id, args));
  };

  /** `onCommand` is the work of the command, which fails if that rejects. */
  async rollOut(
    args: string[],
    onCommand: (id: string) => unknown = this.restart,
    options: RunOptions = {},
  ): Promise<RolloutRun> {
    const called: string[] = [];
    const server = createServer((request, response) => {
      called.push(request.url!.slice(1));
      void Promise.try(onCommand, called.at(-1)!).then(
        () => response.end(),
        () => response.writeHead(500).end(),
      );
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/{id}`;
    const words = [
      'rollout',
      ...args,
      '--node-timeout',
      '2s',
      '-o',
      'json',
      '--',
      process.execPath,
      '-e',
      COMMAND,
      url,
    ];
    try {
      const ran = await runSeq(this.stage.home, words, { limitMs: 400_000, ...options });
      return { ...ran, called, ...JSON.parse(ran.stdout || '{}') };
    } finally {
      server.closeAllConnections();
      server.close();
    }
  }

  /** Returns the targets in the order of their restarts. */
  async succeed(args: string[], onCommand?: (id: string) => unknown): Promise<string[]> {
    const { code, stdout, stderr, called, data } = await this.rollOut([...args, '--yes'], onCommand);
    expect(code, stdout + stderr).toBe(0);
    expect(data).toMatchObject({ done: called, left: [] });
    return called;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stage.close();
  }
}
