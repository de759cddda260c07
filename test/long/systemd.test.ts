// The printed unit under a real systemd, installed by the lines of docs/DEPLOYING.md: with all its hardening it starts,
// reloads its secrets, is started again after a kill and after a hang, and drains when it is stopped.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { disposableStoreVariables } from '../../src/lab/environment.js';
import { newHome, root } from '../support/spawn-seq.js';
import { PACKAGE } from '../support/network/debian-hosts.js';
import { mayBoot, SystemdHost } from '../support/network/systemd-host.js';

const PAGE = readFileSync(join(root, 'docs/DEPLOYING.md'), 'utf8');
const blockOf = (heading: string) => /```sh\n([\s\S]*?)```/.exec(PAGE.slice(PAGE.indexOf(`# ${heading}\n`)))![1]!;
const INSTALL = blockOf('systemd');
const RENEW = blockOf('Renew a service');
/** A start that would stop serving the default lane is refused. */
const LANES = "--lanes '_default,tile-*'";
/** A state machine that first does what ordinary programs do. */
const CHILD = `
import fs from 'node:fs'; import os from 'node:os'; import { serve } from '${PACKAGE}/dist/app.js';
if (os.cpus().length === 0 || !os.networkInterfaces().lo || !fs.readFileSync('/proc/meminfo')) process.exit(1);
os.setPriority(5);
for (const folder of [os.homedir(), os.tmpdir()]) {
  fs.writeFileSync(folder + '/file', os.userInfo().username);
  fs.chownSync(folder + '/file', process.getuid(), process.getgid());
}
serve({ version: '1', initial: () => ({}), apply: () => 1 });`;
const CLUSTER = `
ip addr add 10.0.0.11/32 dev lo
umask 077
mkdir /etc/seq
for name in redis-password token; do openssl rand -hex 24 > /etc/seq/$name; done
for n in 1 2 3; do
  printf 'port 700%s\nsave ""\nrequirepass %s\n' $n $(cat /etc/seq/redis-password) | redis-server - --daemonize yes
done
seq context set prod --use --password-file /etc/seq/redis-password --setting nodeTimeout=2s --setting ttl=8s \
  --setting httpTokenFile=/etc/seq/token \
  --node r1=redis://127.0.0.1:7001 --node r2=redis://127.0.0.1:7002 --node r3=redis://127.0.0.1:7003
seq cluster init`;

describe.skipIf(!mayBoot)('the unit under systemd', () => {
  let host: SystemdHost;
  const show = async (property: string) => (await host.run(`systemctl show seq-prod --value -p ${property}`)).trim();
  const journal = () => host.run('journalctl -u seq-prod -o cat');
  const takes = async (item: string) =>
    expect(await host.run(`seq wait --for leader --timeout 1m; echo ${item} | seq submit`)).toMatch(/SEQUENCED/);
  const slowly = { interval: 500 };

  beforeAll(async () => {
    // These folders are on a disk, so that the unit meets the default checks of its store and its backup.
    const disks = ['/var/lib', '/srv', '/mnt'].map((path) => `--bind=${newHome()}:${path}`);
    host = new SystemdHost('host', undefined, disks);
    host.variables = disposableStoreVariables(newHome());
    await host.booted();
    await host.run(`chmod 755 /var/lib /srv /mnt${CLUSTER}`);
    await host.run(INSTALL).catch(async (cause: unknown) => {
      throw new Error(await journal(), { cause });
    });
  });
  afterAll(() => host?.close());

  test('start → it serves when systemctl returns, under a user of its own, without a warning', async () => {
    expect(await show('ActiveState')).toBe('active');
    await takes('first');
    expect(Number(await host.run(`ps -o uid= -p ${await show('MainPID')}`))).toBeGreaterThan(60_000);
    expect(await journal()).not.toMatch(/"level":"?(warn|error|[45]0)/);
  });

  test('status → the role and the epoch', async () => {
    await expect.poll(() => show('StatusText'), slowly).toMatch(/^leader in epoch \d+$/);
  });

  test('reload → the same process uses the new token and password, which other users cannot read', async () => {
    const pid = await show('MainPID');
    await host.run(`
      export REDISCLI_AUTH=$(cat /etc/seq/redis-password)
      for name in redis-password token; do openssl rand -hex 24 > /etc/seq/new; mv /etc/seq/new /etc/seq/$name; done
      for n in 1 2 3; do redis-cli -p 700$n acl setuser default ">$(cat /etc/seq/redis-password)"; done
      systemctl reload seq-prod`);
    await expect.poll(journal, slowly).toMatch(/all were read/);
    await host.run(`for n in 1 2 3; do
      printf 'acl setuser default resetpass >%s\\nclient kill type normal\\n' $(cat /etc/seq/redis-password) |
        REDISCLI_AUTH=$(cat /etc/seq/redis-password) redis-cli -p 700$n; done`);
    await takes('reloaded');
    expect(await show('MainPID')).toBe(pid);
    expect(await host.run('setpriv --reuid 65534 find /run/seq-prod.d -type f 2>/dev/null || :')).toBe('');
  });

  test('reload with a missing file → it fails, and the service goes on', async () => {
    const reload = 'cd /etc/seq; mv token away; systemctl reload seq-prod || echo failed; mv away token';
    expect(await host.run(reload)).toContain('failed');
    await takes('unchanged');
  });

  test('SIGHUP to every process → the same process goes on notifying', async () => {
    const pid = await show('MainPID');
    await host.run('systemctl kill -s HUP seq-prod');
    const heard = await show('WatchdogTimestampMonotonic');
    await expect.poll(() => show('WatchdogTimestampMonotonic'), slowly).not.toBe(heard);
    expect(await show('MainPID')).toBe(pid);
    expect(await journal()).not.toContain('cannot notify');
  });

  test('a node is down → the journal has the warning under its priority, as JSON', async () => {
    const redis = '$(ss -Hltnp sport = :7003 | grep -oP "pid=\\K\\d+" | head -1)';
    const levels = async () =>
      (await host.run('journalctl -t seq -p warning -o cat'))
        .split('\n')
        .flatMap((line) => (line.startsWith('{') ? (JSON.parse(line) as { level: string }).level : []));
    const before = (await levels()).length;
    await host.run(`kill -STOP ${redis}`);
    await expect.poll(async () => (await levels()).length, slowly).toBeGreaterThan(before);
    await host.run(`kill -CONT ${redis}`);
    expect(await levels()).not.toContain('info');
  });

  test.each([
    ['SIGKILL', "Failed with result 'signal'"],
    ['SIGSTOP', 'Watchdog timeout'],
  ])('%s → systemd says "%s" and starts it again', async (signal, said) => {
    const restarts = Number(await show('NRestarts'));
    await host.run(`systemctl kill --kill-whom=main -s ${signal} seq-prod`);
    await expect.poll(() => show('NRestarts'), slowly).toBe(String(restarts + 1));
    await expect.poll(() => show('ActiveState'), slowly).toBe('active');
    expect(await journal()).toContain(said);
    await takes(signal);
  });

  test('while its loop turns → systemd hears of it again and again', async () => {
    const pid = await show('MainPID');
    const heard = await show('WatchdogTimestampMonotonic');
    await expect.poll(() => show('WatchdogTimestampMonotonic'), slowly).not.toBe(heard);
    expect(await show('MainPID')).toBe(pid);
  });

  test('a backup directory in the context → doctor says to renew, and the renewed unit writes the backup', async () => {
    const changed = "seq context set prod --setting 'backup=/srv/new backups/seq' --setting backupEvery=1s 2>&1";
    expect(await host.run(changed)).toContain('systemctl daemon-reload');
    expect(await host.run('seq doctor 2>&1')).toContain('earlier settings');
    await host.run(RENEW);
    expect(await host.run('seq doctor 2>&1')).not.toContain('earlier settings');
    await takes('backed-up');
    await expect.poll(() => host.run("ls '/srv/new backups/seq'"), slowly).toMatch(/^seq-backup-/);
  });

  test('an unwritable mount point gets no backup, and the printed steps replace a lost backup', async () => {
    const advice = async (): Promise<string> => host.run('seq status -o table 2>&1 || true');
    await host.run(
      'mkdir -m 555 /mnt/disk; seq context set prod --setting backup=/mnt/disk/seq --setting backupEvery=1s',
    );
    await host.run(RENEW);
    await takes('unmounted');
    await expect.poll(() => host.run('journalctl -u seq-prod -p warning'), slowly).toContain('is its disk mounted?');
    expect(await host.run('ls -A /mnt/disk')).toBe('');
    await host.run('mkdir -m 755 /srv/disk; mount --bind /srv/disk /mnt/disk; systemctl restart seq-prod');
    await expect.poll(advice, slowly).toMatch(/backup: blocks 1 to/);
    await host.run('mv /mnt/disk/seq /mnt/disk/old');
    await expect.poll(advice, slowly).toMatch(/seq backup create \/mnt\/disk\/seq[^]*systemctl restart seq-prod/);
    await host.run('seq backup create /mnt/disk/seq --store /var/lib/seq-prod/store; systemctl restart seq-prod');
    const savedHeight = async (): Promise<number> =>
      Number(JSON.parse(await host.run('seq backup ls /mnt/disk/seq --json')).data.lanes[0].height);
    const before = await savedHeight();
    await takes('backed-up-again');
    await expect.poll(savedHeight, slowly).toBeGreaterThan(before);
    await expect.poll(advice, slowly).not.toContain('seq backup create');
  });

  test('stop → it ends by itself with 0, and the lock is free', async () => {
    await host.run('systemctl stop seq-prod');
    expect([await show('Result'), await show('ExecMainStatus')]).toEqual(['success', '0']);
    const locks = 'for n in 1 2 3; do redis-cli -p 700$n exists seq:leader:lock; done';
    expect(await host.run(`export REDISCLI_AUTH=$(cat /etc/seq/redis-password); ${locks}`)).toBe('0\n0\n0\n');
  });

  test('a unit with --lanes → it leads them', async () => {
    await host.run(`seq lane add tile-1 tile-2\n${INSTALL.replace('systemd -c', `systemd ${LANES} -c`)}`);
    expect(
      await host.run('seq wait --lane tile-2 --for leader --timeout 1m; echo a | seq submit --lane tile-2'),
    ).toMatch(/SEQUENCED/);
    await expect.poll(() => show('StatusText'), slowly).toBe('leads 2 of 2 lanes');
  });

  test('the directives of 0.8.0 → it serves on 0.0.0.0, and SIGHUP says to restart', async () => {
    await host.run(`
      seq service print systemd --http 0.0.0.0:7070 ${LANES} |
        sed -e 's/ AF_NETLINK//; s|=/run/seq-prod.d/secrets/redis|=%t/credentials/%n/redis|' \\
          -e '/^Type=/a LoadCredential=redis-password:/etc/seq/redis-password' > /etc/systemd/system/seq-prod.service
      systemctl daemon-reload; systemctl restart seq-prod; systemctl kill -s HUP --kill-whom=main seq-prod`);
    await expect.poll(journal, slowly).toMatch(/were not applied.*restart the service/);
  });

  test('a child with a relative path, behind a link → it works in the sandbox, also after a renewal', async () => {
    await host.run(`
      mkdir -p /opt/app/1; ln -s 1 /opt/app/current; cd /opt/app/current
      cat > store.mjs <<'END'${CHILD}\nEND
      seq service print systemd --http 0.0.0.0:7070 ${LANES} --apply -- node store.mjs > /etc/systemd/system/seq-prod.service
      cd /\n${RENEW}`);
    expect(await show('WorkingDirectory')).toBe('/opt/app/current');
    await takes('applied');
    expect(await host.run('cat /var/lib/seq-prod/file')).toBe('seq-prod');
  });
});
