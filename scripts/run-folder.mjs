// One folder for all temporary files of a test run. Labs detach their servers and sequencers, so those outlive a run
// that is interrupted. They work in this folder, and that is how they are found.
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The name is short, because the path of a socket has a limit. */
export const newRunFolder = () => mkdtempSync(join(tmpdir(), 'seq-'));

/** Kills the processes that work in the folder or have their home there (Linux only), and removes it. */
export function removeRunFolder(folder) {
  const pids = existsSync('/proc/self') ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : [];
  for (const pid of pids) {
    try {
      const worksThere = readlinkSync(`/proc/${pid}/cwd`).startsWith(`${folder}/`);
      if (worksThere || readFileSync(`/proc/${pid}/environ`, 'latin1').includes(`HOME=${folder}/`))
        process.kill(Number(pid), 'SIGKILL');
    } catch {
      /* it is gone, or it is somebody else's */
    }
  }
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}
