// Puts test servers under the rule of `seq doctor --acl` (see under-acl-rule.ts). Their default user gets exactly that
// rule, so commands and sequencers need no credentials, and the test's own clients log in as an administrator.
import { spawnSync } from 'node:child_process';
import { hintChannelOf, keysOf } from '../../../src/adapters/redis/keys.js';
import { aclRule } from '../../../src/adapters/redis/rights.js';

const ADMIN = { username: 'admin', password: 'admin' };
/** A paused server never answers. */
const READ_TIMEOUT_MS = 10_000;

let isInForce = false;
let logsRead = 0;
const denials = new Set<string>();
const unread = new Set<number>();

/** Applies the rule to every server that starts from now on. */
export function applyAclRule(): void {
  isInForce = true;
}

/** Everything that the servers have denied. Throws if no log could be read, which would prove nothing. */
export function aclDenials(): string[] {
  for (const port of unread) readAclLog(port);
  if (logsRead === 0) throw new Error('no ACL LOG was read');
  return [...denials];
}

/** The lines of redis.conf for a new server. */
export function aclLines(): string[] {
  if (!isInForce) return [];
  const rule = aclRule('default', keysOf(''), hintChannelOf(''), 0);
  return [
    rule.replace('ACL SETUSER', 'user').replace('>PASSWORD', 'nopass'),
    `user ${ADMIN.username} on >${ADMIN.password} ~* &* +@all`,
  ];
}

/** The login for a client of the test itself. */
export function adminLogin(): Partial<typeof ADMIN> {
  return isInForce ? ADMIN : {};
}

export function watchAclLog(port: number): void {
  if (isInForce) unread.add(port);
}

/** Call it before the server ends. A server that has ended already has no log. */
export function readAclLog(port: number): void {
  if (!unread.delete(port)) return;
  const { status, stdout } = spawnSync(
    'redis-cli',
    ['-e', '-p', String(port), '--user', ADMIN.username, 'ACL', 'LOG', '128'],
    {
      env: { ...process.env, REDISCLI_AUTH: ADMIN.password },
      timeout: READ_TIMEOUT_MS,
      encoding: 'utf8',
    },
  );
  if (status !== 0) return;
  logsRead += 1;
  for (const [, reason, object] of stdout.matchAll(/^reason\n(.*)\ncontext\n.*\nobject\n(.*)$/gm))
    denials.add(`${reason} ${object}`);
}
