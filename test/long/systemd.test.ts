// The printed unit under a real systemd, installed by the lines of docs/DEPLOYING.md: with all its hardening it starts,
// reads its credentials, is started again after a kill and after a hang, and drains when it is stopped.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { root } from '../support/spawn-seq.js';
import { mayBoot, SystemdHost } from '../support/network/systemd-host.js';

const INSTALL = /## systemd\n[\s\S]*?```sh\n([\s\S]*?)```/.exec(
  readFileSync(join(root, 'docs/DEPLOYING.md'), 'utf8'),
)![1]!;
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
    host = new SystemdHost();
    await host.booted();
    await host.run(CLUSTER);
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

  test('stop → it ends by itself with 0, and the lock is free', async () => {
    await host.run('systemctl stop seq-prod');
    expect([await show('Result'), await show('ExecMainStatus')]).toEqual(['success', '0']);
    const locks = 'for n in 1 2 3; do redis-cli -p 700$n exists seq:leader:lock; done';
    expect(await host.run(`export REDISCLI_AUTH=$(cat /etc/seq/redis-password); ${locks}`)).toBe('0\n0\n0\n');
  });

  test('a unit with --lanes → it leads them', async () => {
    await host.run(`seq lane add tile-1 tile-2\n${INSTALL.replace('systemd -c', "systemd --lanes 'tile-*' -c")}`);
    expect(
      await host.run('seq wait --lane tile-2 --for leader --timeout 1m; echo a | seq submit --lane tile-2'),
    ).toMatch(/SEQUENCED/);
  });
});
