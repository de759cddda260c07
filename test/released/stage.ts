// Three Redis servers and a home folder, on which any version of the program can be run. Everything goes through the
// command line and HTTP, as a user's script does, so nothing here depends on how the source is laid out.
import { join } from 'node:path';
import { expect } from 'vitest';
import { eventually } from '../support/patience.js';
import { startRedis, type RedisServer } from '../support/servers/redis-server.js';
import { startSequencer, type SequencerProcess } from '../support/sequencer-process.js';
import { newHome, runSeq, type Ran } from '../support/spawn-seq.js';

export interface Receipt {
  height: number;
  index: number;
  epoch: number;
}

/** Limits that a busy machine keeps, so that a slow answer does not change what a command reports. */
export const PATIENT = ['--node-timeout', '2s', '--timeout', '60s'];

/** A child that was written against release 0.2.0. */
export const TALLY = join(import.meta.dirname, 'c399fe75', 'tally.mjs');

export class Stage {
  readonly home = newHome();
  private readonly started: SequencerProcess[] = [];

  private constructor(readonly servers: RedisServer[]) {}

  static async open(): Promise<Stage> {
    return new Stage(await Promise.all([1, 2, 3].map(() => startRedis())));
  }

  get nodeFlags(): string[] {
    return this.servers.flatMap(({ url }, at) => ['--node', `r${at + 1}=${url}`]);
  }

  /** `program` is the folder of a built program: this clone, or a release. */
  run(program: string, args: string[]): Promise<Ran> {
    return runSeq(this.home, args, { bin: binOf(program) });
  }

  /** The output of a command that must succeed. */
  async succeed(program: string, args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(program, args);
    expect(code, `seq ${args.join(' ')}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  /** Starts a sequencer and waits until it listens. */
  async start(program: string, id: string, args: string[]): Promise<SequencerProcess & { address: string }> {
    const http = args.includes('--http') ? [] : ['--http', '127.0.0.1:0'];
    const sequencer = startSequencer(this.home, ['--id', id, ...http, ...args], {
      bin: binOf(program),
    });
    this.started.push(sequencer);
    const address = await Promise.race([sequencer.url(), sequencer.ended.then(() => null)]);
    if (address === null) throw new Error(`${id} ended: ${JSON.stringify(sequencer.lines())}${sequencer.stderr()}`);
    return { ...sequencer, address };
  }

  async close(): Promise<void> {
    for (const { child } of this.started) child.kill('SIGKILL');
    await Promise.all([...this.started.map(({ ended }) => ended), ...this.servers.map((server) => server.stop())]);
  }
}

const binOf = (program: string): string => join(program, 'bin', 'run.js');

export async function onStage<T>(use: (stage: Stage) => Promise<T>): Promise<T> {
  const stage = await Stage.open();
  try {
    return await use(stage);
  } finally {
    await stage.close();
  }
}

/** Where the routes of a lane begin. A sequencer of one lane has them directly under /v1. */
export const routesOf = (address: string, lane: string | null): string =>
  lane === null ? `${address}/v1` : `${address}/v1/lanes/${lane}`;

export const ndjson = <T>(text: string): T[] =>
  text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as T);

/** Waits until a request is answered with 200, and returns that answer. A request with a key is safe to repeat. */
export function answerOf(url: string, request: RequestInit = {}): Promise<string> {
  const ask = async (): Promise<string> => {
    const response = await fetch(url, request);
    const body = await response.text();
    expect(response.status, `${url}: ${body}`).toBe(200);
    return body;
  };
  return eventually(ask);
}
