// A fleet with the lanes `gone` and `live` on the rehearsal's stage, and what the stories of purges do to it.
import assert from 'node:assert/strict';
import { ScriptedSite } from '../../rehearsal/scripted.js';
import type { Service } from '../../rehearsal/site.js';

export class PurgeSite extends ScriptedSite {
  async setUp(): Promise<void> {
    for (const id of ['r1', 'r2', 'r3']) this.listed.set(id, await this.startServer(id));
    await this.succeed('cluster', 'init', ...(this.deployment.autoRecover ? [] : ['--no-auto-recover']));
    await this.succeed('lane', 'add', 'gone', 'live');
    for (const duty of this.deployment.sequencers) await this.add(duty);
    this.startAll();
    for (const lane of ['gone', 'live']) await this.commit(lane);
    await this.until('both stores have the lane', () => this.services.slice(0, 2).every((one) => this.holds(one)));
  }

  /** Returns the stores that have not deleted the lane. */
  async purge(lane = 'gone'): Promise<unknown> {
    return (await this.succeed(...(await this.confirmed('lane', 'rm', lane, '--purge')))).data!['pendingStores'];
  }

  holds(service: Service): boolean {
    return (this.headOf(service, 'gone') ?? 0) > 0;
  }

  hasMark({ dir }: Service): boolean {
    return this.stage.readStore(dir)?.tombstones?.get('gone')?.purge !== undefined;
  }

  async untilListed(): Promise<void> {
    await this.until('the registry can be read', async () => (await this.ask(['lane', 'ls'])).exit === 0, 1000);
  }

  async expectNameTaken(lane = 'gone'): Promise<void> {
    await this.untilListed();
    assert.match((await this.type(['lane', 'add', lane])).text, /LANE_REMOVED/);
  }

  async expectPurged(): Promise<void> {
    await this.until('every store has the mark', () => this.services.every((one) => this.hasMark(one)));
    assert(!this.services.some((one) => this.holds(one)));
    await this.expectNameTaken();
    await this.commit('live');
  }

  /** A restore drill on spare servers that has purged `gone`. Its sequencer is stopped, and its nodes run. */
  async drill(): Promise<PurgeSite> {
    const drill = new PurgeSite(this.stage, this.deployment, (line) => this.note(line));
    for (const id of this.listed.keys()) drill.listed.set(id, await drill.startServer(`spare-${id}`));
    this.stage.copyStore(this.services[0]!.dir, (await drill.add({ lanes: '*' }, 'drill')).dir, 'restore');
    await drill.recover(drill.services);
    drill.startAll();
    await drill.commit('gone');
    assert.deepEqual(await drill.purge(), []);
    await drill.killAll();
    return drill;
  }
}
