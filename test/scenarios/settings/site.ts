// Hosts with guards, a child and one backup, on the rehearsal's stage, and what the stories of settings do to them.
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { MemoryStage } from '../../rehearsal/memory/stage.js';
import { ScriptedSite } from '../../rehearsal/scripted.js';
import type { Service } from '../../rehearsal/site.js';
import { makeCertificates } from '../../support/network/certificates.js';

/** By name. `true` is a switch, and null drops the flag. */
export type Flags = Record<string, string | true | null>;

interface Reported {
  code: string;
  reason: string;
}

const CHILD_START_MS = 3000;
const BACKUP_EVERY_MS = 4000;
const SECRETS = makeCertificates(['seq']);
export const TOKEN: string = 'secret-token-'.repeat(3);
export const CHILD_ARGUMENT = 'secret-argument';
writeFileSync(join(SECRETS, 'token'), TOKEN, { mode: 0o600 });
process.on('exit', () => rmSync(SECRETS, { recursive: true }));

const ON_EVERY_HOST: Flags = {
  eager: true,
  apply: true,
  keep: '90d',
  'backup-every': `${BACKUP_EVERY_MS}ms`,
  'http-token-file': join(SECRETS, 'token'),
  'http-cert': join(SECRETS, 'seq.crt'),
  'http-key': join(SECRETS, 'seq.key'),
  'http-client-ca': join(SECRETS, 'ca.crt'),
  'http-ca': join(SECRETS, 'ca.crt'),
};

export class SettingsSite extends ScriptedSite {
  declare readonly stage: MemoryStage;
  /** What differs from the usual flags of a host, by id. */
  private readonly changed = new Map<string, Flags>();

  get isFleet(): boolean {
    return this.deployment.lanes.length > 0;
  }

  /** In a fleet, a and b are group one, which has the lane l1. Group two has l2. */
  async setUp(): Promise<void> {
    for (const id of ['r1', 'r2', 'r3']) this.listed.set(id, await this.startServer(id));
    await this.succeed('cluster', 'init', ...(this.deployment.autoRecover ? [] : ['--no-auto-recover']));
    for (const duty of this.deployment.sequencers) await this.add(duty);
    this.startAll();
    await this.stage.sleep(2000);
    this.lanes = [...this.deployment.lanes];
    for (const [at, lane] of this.lanes.entries()) {
      await this.succeed('lane', 'add', lane);
      await this.succeed('lane', 'move', lane, '--to', at === 0 ? 'one' : 'two', '--across-groups');
    }
    await this.expectQuiet();
  }

  override runWords({ id, duty, address, dir }: Service): string[] {
    const flags: Flags = {
      id,
      store: dir,
      http: address,
      admin: '127.0.0.1:0',
      priority: id === 'a' ? '0' : '1',
      ...ON_EVERY_HOST,
      ...('lane' in duty && duty.lane !== '' && { lane: duty.lane }),
      ...('lanes' in duty && { lanes: duty.lanes, group: id < 'c' ? 'one' : 'two' }),
      ...((id === 'a' || id === 'c') && { backup: `/mnt/${id}` }),
      ...this.changed.get(id),
    };
    // The admin port needs --http.
    if (flags['http'] === null) flags['admin'] = null;
    const words = Object.entries(flags).flatMap(([name, value]) =>
      value === null ? [] : value === true ? `--${name}` : [`--${name}`, value],
    );
    return ['run', ...words, ...(flags['apply'] ? ['--', 'ledger', CHILD_ARGUMENT] : [])];
  }

  host(id: string): Service {
    return this.services.find((one) => one.id === id)!;
  }

  async restart(id: string, flags: Flags = {}): Promise<void> {
    await this.end(this.host(id), 'SIGTERM');
    // A successor leads by then. In an election, a process with its id could displace it.
    await this.stage.sleep('id' in flags ? 5000 : 200);
    this.changed.set(id, flags);
    this.start(this.host(id));
    await this.stage.sleep(600);
  }

  /** A fleet does this by itself, because a has the lowest priority number. */
  async makeLeader(id: string): Promise<void> {
    if (!this.isFleet) await this.type(['stepdown', '--to', id, '--yes']);
  }

  /** The lane that a runs. */
  get lane(): string {
    return this.isFleet ? 'l1' : '';
  }

  /** Whether a answers a query from a state that has applied items. It may still be loading that state. */
  async hasWorkingChild(): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < CHILD_START_MS; waitedMs += 200) {
      const answer = await this.stage.laneAt(this.host('a').address, this.lane)?.machine?.query('{}', 1, 200);
      if (answer?.outcome === 'answered' && JSON.parse(answer.json).total > 0) return true;
      await this.stage.sleep(200);
    }
    return false;
  }

  /** Whether a new item reaches a backup within one interval. */
  async hasWorkingBackup(): Promise<boolean> {
    await this.commit(this.lane);
    // A follower may not have stored the new block yet.
    const heightOf = (id: string): number => this.stage.laneAt(this.host(id).address, this.lane)!.status().height;
    const height = Math.max(heightOf('a'), heightOf('b'));
    for (let waitedMs = 0; waitedMs <= BACKUP_EVERY_MS + 1000; waitedMs += 1000) {
      await this.stage.sleep(1000);
      if ((await this.stage.backedUpTo(this.lane)) >= height) return true;
    }
    return false;
  }

  async status(...flags: string[]): Promise<{ verdict: string; reported: Reported[] }> {
    const { data, text } = await this.type(['status', ...flags, '-o', 'json']);
    assert(data !== undefined, text);
    const { findings, notices } = data['report'] as { findings: Reported[]; notices: Reported[] };
    return { verdict: String(data['verdict']), reported: [...findings, ...notices] };
  }

  /** Waits for a minute at most, and returns the reason. */
  async expectReported(code: string, ...flags: string[]): Promise<string> {
    let reported: Reported[] = [];
    const find = (): Reported | undefined => reported.find((one) => one.code === code);
    await this.until(
      code,
      async () => ({ reported } = await this.status(...flags)) && find() !== undefined,
      1000,
    ).catch(() => assert.fail(`${code} is not among ${JSON.stringify(reported)}`));
    return find()!.reason;
  }

  /** The notice about a start that was refused earlier may remain. */
  async expectQuiet(): Promise<void> {
    let last = { verdict: '', reported: [] as Reported[] };
    const isQuiet = async (): Promise<boolean> =>
      (last = await this.status()).reported.every(({ code }) => code === 'START_BLOCKED');
    await this.until('quiet', isQuiet, 1000).catch(() => assert.fail(`status reports ${JSON.stringify(last)}`));
    assert.equal(last.verdict, 'OK');
  }

  /** Every code that `status` reports while `work` runs. */
  async codesDuring(work: () => Promise<void>): Promise<string[]> {
    const codes = new Set<string>();
    let isOver = false;
    const watch = async (): Promise<void> => {
      for (; !isOver; await this.stage.sleep(400))
        for (const { code } of (await this.status()).reported) codes.add(code);
    };
    await Promise.all([watch(), work().finally(() => (isOver = true))]);
    return [...codes];
  }
}
