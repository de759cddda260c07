// Both rollouts restart real services under systemd, on three hosts with a node each and a sequencer on two of them.
// The hosts share a private network. In place of ssh, the command asks this process to run systemctl on a host.
import { mkdtempDisposableSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PACKAGE } from '../support/network/debian-hosts.js';
import { mayBoot, SystemdHost } from '../support/network/systemd-host.js';
import { until } from '../support/patience.js';

const NUMBERS = [1, 2, 3];
const NODES = NUMBERS.map((n) => `--node r${n}=redis://127.0.0.${n}:6379`).join(' ');
const SSH = `sh -c 'touch "/mnt/$0 $1"; until [ -e "/mnt/done $0 $1" ]; do sleep 0.1; done'`;
const LOAD = `
import { existsSync } from 'node:fs'; import { setTimeout } from 'node:timers/promises';
import { SequencerClient } from '${PACKAGE}/dist/index.js';
const client = new SequencerClient({ urls: ['http://127.0.0.1:7070', 'http://127.0.0.2:7070'] });
let sent = 0, read = 0, to = 0;
for (; !existsSync('/mnt/done load'); await setTimeout(100)) [{ height: to }] = await client.submit([{ key: 'k' + sent++, data: 'x' }]);
for await (const { key } of client.followItems({ to })) if (key !== 'k' + read++) throw new Error(key);
console.log(JSON.stringify({ sent, read })); client.close();`;

test.skipIf(!mayBoot)('every service gets a new process, and no call of the client library fails', async () => {
  using shared = mkdtempDisposableSync(join(tmpdir(), 'seq-ssh-'));
  await using stack = new AsyncDisposableStack();
  const hosts: SystemdHost[] = [];
  for (const n of NUMBERS) {
    const host = stack.adopt(new SystemdHost(`host${n}`, hosts[0], [`--bind=${shared.path}:/mnt`]), (one) =>
      one.close(),
    );
    hosts.push(host);
    await host.booted();
    await host.run(`
      sed -i 's/^bind .*/bind 127.0.0.${n}/; s/^protected-mode .*/protected-mode no/' /etc/redis/redis.conf
      rm -f /var/lib/redis/*; systemctl start redis-server
      seq context set prod --use --setting nodeTimeout=2s --setting ttl=8s ${NODES}`);
  }
  const [first, second, admin] = hosts as [SystemdHost, SystemdHost, SystemdHost];
  await admin.run('seq cluster init');
  for (const [at, host] of [first, second].entries())
    await host.run(`
      seq service print systemd -c prod --http 127.0.0.${at + 1}:7070 > /etc/systemd/system/seq-prod.service
      systemctl daemon-reload; systemctl enable --now seq-prod`);
  await admin.run('seq wait --for standby --timeout 2m');
  const pids = async () =>
    (await Promise.all(hosts.map((host) => host.run('systemctl show --value -p MainPID redis-server seq-prod')))).map(
      (text) => text.match(/^[1-9]\d*$/gm)!,
    );
  const before = await pids();

  writeFileSync(join(shared.path, 'done load.mjs'), LOAD);
  const load = admin.run("node '/mnt/done load.mjs'");
  const rollouts = admin
    .run(
      `
      seq rollout sequencers -c prod --yes -- ${SSH} '{host}' seq-prod
      seq rollout nodes -c prod --yes -- ${SSH} '{host}' redis-server`,
    )
    .finally(() => writeFileSync(join(shared.path, 'done load'), ''));
  const serve = async () => {
    for (let restarts = 0; restarts < 5; restarts++) {
      const request = await until('a command', () => readdirSync(shared.path).find((name) => !name.startsWith('done')));
      const [, number, unit] = /(\d) (\S+)$/.exec(request)!;
      await hosts[Number(number) - 1]!.run(`systemctl restart ${unit}`);
      renameSync(join(shared.path, request), join(shared.path, `done ${request}`));
    }
  };
  const [counts] = await Promise.all([load, rollouts, serve()]);

  const { sent, read } = JSON.parse(counts);
  expect(read).toBe(sent);
  expect(sent).toBeGreaterThan(0);
  const after = await pids();
  expect(after.map((own, at) => own.filter((pid) => !before[at]!.includes(pid)).length)).toEqual([2, 2, 1]);
});
