// Compares a unit with the host on which it is printed. The unit may be meant for another host, so nothing is refused.
import { existsSync, readdirSync, realpathSync, statSync, type Stats } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { shellWord } from '../../core/errors/step-lines.js';
import { findVolatileDisk } from '../../core/base/volatile-disk.js';
import { isLoopback } from '../../core/net/loopback.js';
import { backupDirectory, isScriptPath, type Service } from './service.js';
import { isOwnDirectory } from './systemd-files.js';
import { isPlainPath } from './systemd-syntax.js';

const UNIT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const PRIVATE_TMP = /^\/(var\/)?tmp(\/|$)/;
const LOADER_VARIABLES = ['NODE_PATH', 'PYTHONPATH', 'LD_LIBRARY_PATH', 'CLASSPATH'];
const FIRST_UNPRIVILEGED_PORT = 1024;
const MODE = { read: 0o4, write: 0o2, execute: 0o1 };

export interface PlacedChild {
  words: string[];
  /** Absent if the child names its files by absolute paths. */
  directory?: string;
  warnings: string[];
}

/** Makes the child's command mean under systemd what it means in the operator's shell. */
export function placeChild(child: readonly string[], cwd: string, env: NodeJS.ProcessEnv): PlacedChild {
  const [name, ...args] = child;
  if (name === undefined) return { words: [], warnings: [] };
  const isPath = name.includes('/');
  const inUnit = isPath ? undefined : findProgram(name, UNIT_PATH, cwd);
  const program = isPath ? resolve(cwd, name) : (findProgram(name, env['PATH'] ?? '', cwd) ?? inUnit);
  const files = filesOf(args, cwd);
  const needsDirectory = isRelativeChild(child, cwd);
  const obstacle = isPlainPath(cwd) ? whyUnusable(cwd, MODE.execute) : 'a unit cannot name it';
  const warnings = [
    ...(program === undefined
      ? [`the child's program ${name} is not in PATH on this host; give its absolute path`]
      : checkAccess("the child's program", program, MODE.execute)),
    ...files.flatMap((file) => checkAccess("the child's file", resolve(cwd, file), MODE.read)),
    ...(needsDirectory && obstacle
      ? [`the child starts in the directory / and not in ${cwd}, because ${obstacle}`]
      : []),
    ...LOADER_VARIABLES.filter((variable) => env[variable]).map(
      (variable) => `the child does not get ${variable} from this shell; if it needs that, set it with systemctl edit`,
    ),
  ];
  const words = [program === undefined || program === inUnit ? name : program, ...args];
  return { words, warnings, ...(needsDirectory && obstacle === undefined && { directory: cwd }) };
}

/** Commands such as `npm start` and `python3 -m app` name no file, and find their code in the directory. */
export function isRelativeChild([name, ...args]: readonly string[], cwd: string): boolean {
  const files = filesOf(args, cwd);
  return name !== undefined && (files.length === 0 ? !isAbsolute(name) : files.some((file) => !isAbsolute(file)));
}

function filesOf(args: readonly string[], cwd: string): string[] {
  const values = args.map((arg) => arg.replace(/^-[\w-]+=/, '')).filter((value) => value !== '');
  return values.filter((value) => isScriptPath(value) || stat(resolve(cwd, value)) !== undefined);
}

/** sudo drops PWD, which is the only record of a link by which the operator has entered the directory. */
export function resolvedLinkWarnings(cwd: string): string[] {
  const entry = parentsOf(cwd)
    .slice(1)
    .flatMap(linksIn)
    .find(({ link, target }) => target.startsWith(`${dirname(link)}/`) && `${cwd}/`.startsWith(`${target}/`));
  if (entry === undefined || realpathSync(cwd) !== cwd) return [];
  const linked = entry.link + cwd.slice(entry.target.length);
  return [
    `the service is tied to ${cwd}, and will not follow the link ${entry.link} to another directory; ` +
      `to follow it, put env PWD=${shellWord(linked)} before seq (after sudo), and print the service again`,
  ];
}

function linksIn(directory: string): { link: string; target: string }[] {
  try {
    return readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isSymbolicLink())
      .map(({ name }) => join(directory, name))
      .filter((link) => existsSync(link))
      .map((link) => ({ link, target: realpathSync(link) }));
  } catch {
    return [];
  }
}

/** `program` is Node.js and the script of seq. */
export function hostWarnings(service: Service, program: readonly string[]): string[] {
  const sockets = service.nodes.flatMap(({ url }) => /^unix:(?:\/\/)?(\/[^?]*)/.exec(url)?.[1] ?? []);
  return [
    ...program.flatMap((path) => checkAccess('the program', path, MODE.read)),
    ...sockets.flatMap((path) => checkAccess("a node's socket", path, MODE.write)),
    ...service.secrets
      .filter(({ path }) => isMissing(path))
      .map(({ path }) => `${path} does not exist on this host, and the service does not start without it`),
    ...service.secrets
      .filter(({ path }) => isOwnDirectory(service, path))
      .map(({ path }) => `root copies ${path}, which the service could replace with a link; move it to /etc/seq`),
    ...addressWarnings(service.http),
    ...backupDirectoryWarnings(service),
    ...volatileStoreWarnings(service),
  ];
}

function volatileStoreWarnings({ name, env }: Service): string[] {
  const store = `/var/lib/${name}/store`;
  if ((env['SEQ_VOLATILE_STORE'] ?? 'refuse') !== 'refuse' || findVolatileDisk(store) === undefined) return [];
  return [
    `${store} is in memory or in a container's own layer, where the service may refuse to create its store. Mount ` +
      'a disk there, or print the unit with SEQ_VOLATILE_STORE=warn',
  ];
}

function addressWarnings({ host, port }: Service['http']): string[] {
  const address = host.replace(/^\[|\]$/g, '');
  const isSpecific = isIP(address) !== 0 && !isLoopback(address) && !['0.0.0.0', '::'].includes(address);
  return [
    ...(isSpecific && ownAddresses()?.includes(address) === false
      ? [`this host does not have the address ${address}, so here the service would wait for it`]
      : []),
    ...(port > 0 && port < FIRST_UNPRIVILEGED_PORT
      ? [`the service has no privileges, so it cannot listen on port ${port}; choose a port above 1023`]
      : []),
  ];
}

function ownAddresses(): string[] | undefined {
  try {
    return Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  } catch {
    return undefined;
  }
}

function backupDirectoryWarnings(service: Service): string[] {
  const path = backupDirectory(service);
  if (path === undefined || isOwnDirectory(service, path)) return [];
  let parent = dirname(path);
  while (isMissing(parent)) parent = dirname(parent);
  const obstacle = PRIVATE_TMP.test(path) ? whyUnusable(path, 0) : (whyUnusable(parent, MODE.execute) ?? whyKept(path));
  return obstacle
    ? [`the service cannot write its backup to ${path}, because ${obstacle}; choose a new directory`]
    : [];
}

/** The conditions under which the unit leaves the owner of a backup directory unchanged. */
function whyKept(path: string): string | undefined {
  try {
    const { uid, mode } = statSync(path);
    if (mode & MODE.write) return undefined;
    if (uid !== 0 && (uid < 61184 || uid > 65519)) return `it belongs to user ${uid}`;
    const hasOthers = uid === 0 && readdirSync(path).some((name) => !/^(seq-backup-|lost\+found)/.test(name));
    return hasOthers ? 'it holds other files' : undefined;
  } catch {
    return undefined;
  }
}

function checkAccess(what: string, path: string, mode: number): string[] {
  const obstacle = whyUnusable(path, mode);
  return obstacle === undefined ? [] : [`the service cannot use ${what} ${path}, because ${obstacle}`];
}

/** A dynamic user owns nothing and is in no group, so it has the permissions of other users. */
function whyUnusable(path: string, mode: number): string | undefined {
  const paths = [path, stat(path) === undefined ? path : realpathSync(path)];
  if (paths.some((one) => PRIVATE_TMP.test(one))) return 'the service has its own empty /tmp and /var/tmp';
  if (isMissing(path)) return 'it does not exist on this host';
  const lacks = (one: string, bit: number): boolean => ((stat(one)?.mode ?? bit) & bit) === 0;
  const closed = paths.flatMap(parentsOf).find((parent) => lacks(parent, MODE.execute));
  if (closed === undefined && !lacks(path, mode)) return undefined;
  return `the service runs as its own user, and other users have no access to ${closed ?? path}`;
}

function parentsOf(path: string): string[] {
  return path === '/' ? [] : [...parentsOf(dirname(path)), dirname(path)];
}

function findProgram(name: string, searchPath: string, cwd: string): string | undefined {
  const candidates = searchPath.split(':').map((directory) => resolve(cwd, directory, name));
  return candidates.find((path) => stat(path)?.isFile() && stat(path)!.mode & 0o111);
}

/** False if this user cannot tell. */
function isMissing(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch {
    return false;
  }
}

function stat(path: string): Stats | undefined {
  return existsSync(path) ? statSync(path) : undefined;
}
