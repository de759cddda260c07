// A PostgreSQL server of the test's own, from Debian's package. It listens on a socket in its folder only.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const VERSIONS = '/usr/lib/postgresql';
const NOBODY = 65_534;
const programs = (existsSync(VERSIONS) ? readdirSync(VERSIONS) : [])
  .map((version) => join(VERSIONS, version, 'bin'))
  .findLast((folder) => existsSync(join(folder, 'initdb')));

export const hasPostgres: boolean = programs !== undefined;
if (!hasPostgres) console.warn('left out: the tests with PostgreSQL, because the package postgresql is not installed');

export interface Postgres {
  /** What psql needs to find it. */
  env: Record<string, string>;
  /** The rows, with `|` between columns. */
  query(sql: string): Promise<string[]>;
  stop(): Promise<void>;
}

export async function startPostgres(): Promise<Postgres> {
  // PostgreSQL refuses to run as root, and another user cannot enter the temporary folder of the tests.
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  const folder = mkdtempSync(join(user.uid === undefined ? tmpdir() : '/tmp', 'seq-pg-'));
  if (user.uid !== undefined) chownSync(folder, NOBODY, NOBODY);
  const data = join(folder, 'data');
  const options = { ...user, cwd: folder, env: {} };
  await run(join(programs!, 'initdb'), ['-D', data, '-U', 'seq', '-A', 'trust', '-E', 'UTF8', '--no-sync'], options);
  const server = spawn(join(programs!, 'postgres'), ['-D', data, '-k', folder, '-h', '', '-F'], options);
  const end = (): boolean => server.kill('SIGQUIT');
  process.once('exit', end);
  const ended = once(server, 'exit');
  let log = '';
  await new Promise<void>((resolve, reject) => {
    server.stderr.on('data', (text) => (log += String(text)).includes('ready to accept') && resolve());
    void ended.then(() => reject(new Error(`postgres ended: ${log}`)));
  });
  const env = { PATH: `${programs}:${process.env['PATH']}`, PGHOST: folder, PGUSER: 'seq', PGDATABASE: 'postgres' };
  return {
    env,
    query: async (sql) => (await run('psql', ['-qXAtc', sql], { env })).stdout.split('\n').slice(0, -1),
    stop: async () => {
      process.off('exit', end);
      end();
      await ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
