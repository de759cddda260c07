// vitest's pool of forked workers, with a watchdog and a temporary folder for each worker. Labs detach their servers
// and sequencers, so those can outlive a test. They are found by that folder, and killed when the worker ends.
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ForksPoolWorker } from 'vitest/node';

/** Finds the processes on Linux only. */
function removeWithProcesses(/** @type {string} */ folder) {
  const pids = existsSync('/proc/self') ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : [];
  for (const pid of pids) {
    try {
      const marks = `CWD=${readlinkSync(`/proc/${pid}/cwd`)}\0${readFileSync(`/proc/${pid}/environ`, 'utf8')}`;
      if (['CWD', 'HOME', 'TMPDIR'].some((name) => marks.includes(`${name}=${folder}`)))
        process.kill(Number(pid), 'SIGKILL');
    } catch {
      /* The process has ended, or belongs to another user. */
    }
  }
  try {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  } catch (error) {
    console.error(`cannot remove ${folder}: ${error.message}`);
  }
}

/** @param {number} maxSilenceMs A worker in which no test starts or ends for this long is killed. */
export function watchedPool(maxSilenceMs) {
  class WatchedWorker extends ForksPoolWorker {
    /** @override */
    name = 'watched';

    /** @override */
    async start() {
      // The name is short, because the path of a socket has a limit.
      const folder = mkdtempSync(join(tmpdir(), 'seq-'));
      this.env = { ...this.env, TMPDIR: folder };
      await super.start();
      const watchdog = setTimeout(() => {
        console.error(`no test has started or ended for ${maxSilenceMs / 1000} s, so its process is killed`);
        void this.stop();
      }, maxSilenceMs);
      const cleanUp = () => {
        clearTimeout(watchdog);
        process.off('exit', cleanUp);
        removeWithProcesses(folder);
      };
      this.on('message', () => watchdog.refresh());
      this.on('exit', cleanUp);
      // vitest's own listener ends the process.
      process.prependListener('exit', cleanUp);
    }
  }
  return { name: 'watched', createPoolWorker: (options) => new WatchedWorker(options) };
}
