// Finds out how this process was started. A shell inherits the variables and the cgroup of whatever runs it, so a unit
// or a container counts only if this process is its main process, or is started by its entry script.
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Launch } from '../../core/errors/launch.js';
import { mayExist } from '../../core/base/missing-file.js';
import { readProc, statOf } from '../../core/base/processes.js';
import { labDirectory } from '../../lab/state.js';

/** Where a printed unit puts its copies (deploy/systemd-files.ts). */
const UNIT_SECRET = /^\/run\/seq[a-z0-9-]*\.d\/secrets\//;
const MAX_ANCESTORS = 16;
const SHELL = /^-?(a|ba|da|k|z|fi)?sh$/;
/** Programs that an entry script puts before a command, and that stay its parent. */
const WRAPPER = /^(npm|npx|su|sudo|runuser|timeout|flock|tini|dumb-init)$/;

interface Ancestor {
  pid: number;
  session: number;
  args: readonly string[];
}

export interface ProcessContext {
  env: NodeJS.ProcessEnv;
  pid: number;
  ppid: number;
  /** The text of /proc/self/cgroup. */
  cgroup: string;
  parentArgs: readonly string[];
  /** This process, its parent, and so on. The list ends before process 1 under `docker exec` and `kubectl exec`. */
  ancestry: readonly Ancestor[];
  isInContainer: boolean;
  /** The text of /etc/resolv.conf, whose first search domain names a pod's namespace. */
  resolver: string;
  labDirectory: string;
}

export function readProcessContext(): ProcessContext {
  const { pid, ppid } = process;
  // A copy, because the service manager's variables are removed from the environment later.
  const env = { ...process.env };
  return {
    env,
    pid,
    ppid,
    cgroup: readProc('self/cgroup'),
    parentArgs: readProc(`${ppid}/cmdline`).split('\0'),
    ancestry: readAncestry(pid),
    isInContainer: mayExist('/.dockerenv') || mayExist('/run/.containerenv'),
    resolver: env['KUBERNETES_SERVICE_HOST'] ? readResolver() : '',
    labDirectory: labDirectory(),
  };
}

/** `store` is an absolute path. */
export function detectLaunch(context: ProcessContext, host: string, store: string): Launch {
  const { env, pid, ppid, parentArgs } = context;
  if (store.startsWith(`${context.labDirectory}/`)) return { host, by: 'lab' };
  const unit = findUnit(context);
  if (unit !== undefined)
    return { host, by: 'systemd', ...unit, ...(secretCopies(env) === 'reload' && { reloads: true }) };
  const [parent = '', service] = parentArgs;
  if (basename(parent) === 'runsv' && service) return { host, by: 'runit', unit: basename(service) };
  // An init such as tini has this command among its own arguments.
  const isMainProcess =
    pid === 1 || (ppid === 1 && parentArgs.includes('run')) || isBehindEntryScript(context.ancestry);
  if (isMainProcess && env['KUBERNETES_SERVICE_HOST']) {
    const namespace = /^search\s+([a-z0-9-]+)\.svc\./m.exec(context.resolver)?.[1];
    return { host, by: 'kubernetes', pod: host, ...(namespace && { namespace }) };
  }
  return isMainProcess && context.isInContainer ? { host, by: 'container' } : { host, by: 'command', store };
}

/** The `systemctl` command that renews the secret files of this process. Undefined if they are the originals. */
export function secretCopies(env: NodeJS.ProcessEnv): 'reload' | 'restart' | undefined {
  const paths = Object.entries(env).flatMap(([name, value]) => (name.startsWith('SEQ_') && value ? value : []));
  const credentials = env['CREDENTIALS_DIRECTORY'];
  if (credentials && paths.some((path) => path.startsWith(`${credentials}/`))) return 'restart';
  return paths.some((path) => UNIT_SECRET.test(path)) ? 'reload' : undefined;
}

/** Whether only scripts and wrappers stand between process 1 and this process. */
function isBehindEntryScript(ancestry: readonly Ancestor[]): boolean {
  const [top, init] = ancestry.slice(-2);
  if (top === undefined || init?.pid !== 1) return false;
  // Process 1 also adopts the orphans of other sessions. dumb-init gives its own child a new session.
  const isOwnChild = top.session === init.session || (programOf(init) === 'dumb-init' && top.session === top.pid);
  const isPartOfEntry = (one: Ancestor): boolean =>
    SHELL.test(programOf(one))
      ? one.args.slice(1).some((word) => !word.startsWith('-'))
      : one === init || WRAPPER.test(programOf(one));
  return isOwnChild && ancestry.slice(1).every(isPartOfEntry);
}

/** npm replaces its arguments with one title, such as `npm exec seq`. */
function programOf({ args: [title = ''] }: Ancestor): string {
  return basename(title.split(' ')[0]!);
}

function readAncestry(ownPid: number): Ancestor[] {
  const ancestry: Ancestor[] = [];
  for (let stat = statOf(ownPid); stat !== null && ancestry.length < MAX_ANCESTORS; stat = statOf(stat.parent)) {
    const { pid, session } = stat;
    ancestry.push({ pid, session, args: readProc(`${pid}/cmdline`).split('\0').filter(Boolean) });
  }
  return ancestry;
}

function findUnit({ env, pid, cgroup, parentArgs }: ProcessContext): { unit: string; isUserUnit?: true } | undefined {
  // systemd sets SYSTEMD_EXEC_PID since version 248. A wrapper script passes NOTIFY_SOCKET on to the real service.
  const isMainProcess =
    env['SYSTEMD_EXEC_PID'] === String(pid) ||
    Boolean(env['NOTIFY_SOCKET']) ||
    (Boolean(env['INVOCATION_ID']) && !env['SYSTEMD_EXEC_PID'] && /\/(systemd|init)$/.test(parentArgs[0] ?? ''));
  const path = (/^\d+:name=systemd:(.*)$/m.exec(cgroup) ?? /^0::(.*)$/m.exec(cgroup))?.[1] ?? '';
  const unit = path.split('/').findLast((part) => /\.(service|scope)$/.test(part)) ?? '';
  // The unit of systemd-run disappears when its process ends.
  if (!isMainProcess || !unit.endsWith('.service') || /^(user@|run-[a-z]\w+(-i\d+)?\.)/.test(unit)) return undefined;
  return { unit, ...(/\/user@\d+\.service\//.test(path) && { isUserUnit: true }) };
}

function readResolver(): string {
  try {
    return readFileSync('/etc/resolv.conf', 'utf8');
  } catch {
    return '';
  }
}
