// Sequencers on three real servers, each with a child and a store that outlives its process.
import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { flagsOf, initialise, redis, start, type LiveSequencer, type Nodes } from '../live-sequencers.js';
import { until } from '../patience.js';
import { newHome, runSeq } from '../spawn-seq.js';

/** The JSON answer of a command. */
export const ask = async (...args: string[]) => JSON.parse((await runSeq(newHome(), [...args, '-o', 'json'])).stdout);

export class Replicas {
  token = '';
  private readonly home = newHome();

  private constructor(
    readonly nodes: Nodes,
    private readonly flags: string[],
    private readonly child: string,
  ) {}

  static async make(flags: string[], settings: string[] = [], child = 'state-child.mjs'): Promise<Replicas> {
    const [r1, r2, r3] = await Promise.all([redis(), redis(), redis()]);
    await initialise({ r1, r2, r3 }, settings);
    return new Replicas({ r1, r2, r3 }, flags, fileURLToPath(new URL(child, import.meta.url)));
  }

  store(id: string): string {
    return join(this.home, id);
  }

  /** Of the snapshots of its only lane. */
  folder(id: string): string {
    const all = join(this.store(id), 'snapshots');
    return join(all, readdirSync(all)[0]!);
  }

  /** From now on, no child has a bug. */
  fix(): void {
    writeFileSync(join(this.home, 'fixed'), '');
  }

  /** Resolves when it answers HTTP. */
  async start(id: string, flags: string[] = [], ofChild: string[] = []): Promise<LiveSequencer> {
    const child = [process.execPath, this.child, '--fixed', join(this.home, 'fixed'), ...ofChild];
    const started = await start(id, this.nodes, ['--rest', ...this.flags, ...flags, '--', ...child], this.store(id));
    await until(`${id} answers`, () => started.get('/livez'));
    return started;
  }

  async kill({ child }: LiveSequencer): Promise<void> {
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  submit(to: LiveSequencer, key: string, lane = ''): Promise<{ height: number; index: number }> {
    return this.call(to, lane, 'submit', { method: 'POST', body: key, headers: { 'idempotency-key': key } });
  }

  /** With everything that was acknowledged before. */
  async state(
    of: LiveSequencer,
    lane = '',
  ): Promise<{ digest: string; items: number; openedAt: number; snapshottedAt?: number }> {
    return (await this.call<{ answer: never }>(of, lane, 'query', { method: 'POST', body: '{}' })).answer;
  }

  status(of: LiveSequencer): Promise<Record<string, unknown>> {
    return this.call(of, '', 'status', {});
  }

  /** Waits until `seq status` says this of STATE_DIVERGED. Null: until it has no such finding. */
  untilFinding(reason: RegExp | null, ...flags: string[]): Promise<unknown> {
    return until(`the finding ${String(reason)}`, async () => {
      const { findings } = (await ask('status', ...flagsOf(this.nodes), ...flags)).data;
      const found = (findings as { code: string; reason: string }[]).find(({ code }) => code === 'STATE_DIVERGED');
      return (reason === null ? found === undefined : reason.test(found?.reason ?? '')) || undefined;
    });
  }

  private call<T>(to: LiveSequencer, lane: string, route: string, init: RequestInit): Promise<T> {
    const headers = { ...(init.headers as object), ...(this.token && { authorization: `Bearer ${this.token}` }) };
    let last = '';
    return until(`${route} at ${to.id}`, async () => {
      const url = `${to.url}/v1/${lane && `lanes/${lane}/`}${route}`;
      const answer = await fetch(url, { ...init, headers, signal: AbortSignal.timeout(5000) }).catch(() => undefined);
      last = (await answer?.text()) ?? 'no answer';
      return answer?.ok ? (JSON.parse(last) as T) : undefined;
    }).catch((error: Error) => Promise.reject(new Error(`${error.message}: ${last}\n${to.log.slice(-15).join('\n')}`)));
  }
}
