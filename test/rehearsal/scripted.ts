// Plays the scripted stories of one feature, each on its own stage in memory, with the shipped commands and hosts.
import assert from 'node:assert/strict';
import { writeSync } from 'node:fs';
import type { Answer } from './answer.js';
import { Ledger } from './ledger.js';
import { captureOutput, type Commands } from './memory/commands.js';
import { MemoryStage } from './memory/stage.js';
import { useNoFiles } from './memory/time.js';
import { Site, type Service } from './site.js';
import type { Deployment, Story } from './story.js';

export type ScriptedStory<S> = [name: string, deployment: Partial<Deployment>, play: (site: S) => Promise<void>];

const PATIENCE_MS = 60_000;
export const DEPLOYMENT: Deployment = {
  nodes: 3,
  persistence: 'dumps',
  autoRecover: true,
  lanes: [],
  ownLanes: [],
  sequencers: [{ lanes: '*' }, { lanes: '*' }],
  initFlags: [],
  runFlags: [],
  namesWindow: false,
  fleetAloneMs: 0,
  isSpread: true,
  itemBytes: 16,
};

export abstract class ScriptedSite extends Site {
  readonly ledger: Ledger = new Ledger(this);

  abstract setUp(): Promise<void>;

  async succeed(...words: string[]): Promise<Answer> {
    const answer = await this.type([...words, '-o', 'json']);
    assert.equal(answer.exit, 0, `${words.join(' ')}: ${answer.text}`);
    return answer;
  }

  /** The command with the digest of its dry run. */
  async confirmed(...words: string[]): Promise<string[]> {
    return [...words, '--confirm', String((await this.succeed(...words, '--dry-run')).data!['digest'])];
  }

  /** Also checks that every earlier receipt of the lane still stands. */
  async commit(lane: string): Promise<void> {
    assert(await this.ledger.submit(lane, PATIENCE_MS, true), `${lane} does not commit`);
  }

  async until(what: string, holds: () => boolean | Promise<boolean>, everyMs = 200): Promise<void> {
    for (const endAt = this.stage.now() + PATIENCE_MS; !(await holds()); await this.stage.sleep(everyMs))
      assert(this.stage.now() < endAt, `timed out: ${what}`);
  }

  startAll(): void {
    for (const service of this.services) this.start(service);
  }

  async killAll(): Promise<void> {
    await Promise.all(this.services.map((service) => this.end(service, 'SIGKILL')));
  }

  /** Only the nodes start again. */
  async cutPower(): Promise<void> {
    await Promise.all([this.killAll(), ...this.members().map((name) => this.killServer(name))]);
    for (const name of this.members()) await this.startServer(name);
  }

  async recover(from: readonly Service[]): Promise<void> {
    const flags = ['--old-server-is-gone', 'r1,r2,r3'];
    const words = await this.confirmed('cluster', 'recover', ...from.flatMap(({ dir }) => ['--store', dir]), ...flags);
    await this.succeed(...words, '--accept-possible-loss');
  }
}

/** Plays the stories whose names contain the first argument that is no flag. Returns the exit code. */
export async function playStories<S extends ScriptedSite>(
  stories: readonly ScriptedStory<S>[],
  SiteClass: new (...args: ConstructorParameters<typeof Site>) => S,
  args: string[],
  commands: Commands,
): Promise<number> {
  const print = (line: string): void => void writeSync(1, `${line}\n`);
  const tell = args.includes('--verbose') ? print : undefined;
  const chosen = stories.filter(([name]) => name.includes(args.find((arg) => !arg.startsWith('--')) ?? ''));
  captureOutput();
  useNoFiles();
  process.env = { ...process.env };
  let failed = 0;
  for (const story of chosen) {
    const [name, own, play] = story;
    const deployment = { ...DEPLOYMENT, ...own };
    const stage = new MemoryStage({ seed: stories.indexOf(story), deployment } as Story, commands, tell);
    const site = new SiteClass(stage, deployment, tell);
    try {
      await stage.during(() => site.setUp().then(() => play(site)));
      assert.equal(site.bug, undefined);
    } catch (error) {
      failed += 1;
      print(`${name}: ${(error as Error).message}`);
    }
  }
  print(`${chosen.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}
