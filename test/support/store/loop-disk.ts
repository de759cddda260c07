// An ext4 image on a loop device, for power cuts that lose the page cache: only what has reached the device comes back.
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { Lab } from '../lab.js';
import { eventually, until } from '../patience.js';
import { newHome } from '../spawn-seq.js';

export const NO_LOOP_DISK = 'needs root, a loop device and mkfs.ext4';

export class LoopDisk {
  private readonly image = join(newHome(), 'disk.img');

  private constructor(private readonly directory: string) {}

  /** Stays mounted until the test ends. Undefined without root, loop devices or mkfs.ext4. */
  static tryMount(directory: string): LoopDisk | undefined {
    const disk = new LoopDisk(directory);
    try {
      // A lazy initialisation would write to the image while it is being copied.
      execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-E', 'lazy_itable_init=0', disk.image, '256M']);
      disk.mount();
    } catch {
      return undefined;
    }
    onTestFinished(() => void spawnSync('umount', ['-l', disk.directory]));
    return disk;
  }

  /** Kills the named processes, which must be all that use this disk, and drops what they have not synced. */
  async cutPower(lab: Pick<Lab, 'pid' | 'kill'>, names: readonly string[]): Promise<void> {
    const pids = names.map((name) => lab.pid(name));
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    // The copy is not atomic, so a sync that is under way must end first.
    await eventually(async () => pids.forEach(assertThreadsStopped));
    execFileSync('cp', ['--sparse=always', this.image, `${this.image}.cut`]);
    await Promise.all(names.map((name) => lab.kill(name)));
    await until('the disk to be free', async () => spawnSync('umount', [this.directory]).status === 0 || undefined);
    renameSync(`${this.image}.cut`, this.image);
    this.mount();
  }

  private mount(): void {
    execFileSync('mount', ['-o', 'loop,commit=300', this.image, this.directory]);
  }
}

function assertThreadsStopped(pid: number): void {
  for (const thread of readdirSync(`/proc/${pid}/task`))
    expect(readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8')).toMatch(/^State:\s+[Tt]/m);
}
