// Each optional part of `seq run` hangs, is slow or fails, on the leader and the standby at once. Items still commit,
// `status` names the part, the standby takes over, and SIGTERM ends both while the fault lasts.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort } from '../../src/lab/free-port.js';
import { FAULTS, faultyCalls, type Fault } from '../support/faulty-calls.js';
import { afterTest, client, endAllAfterEach, flagsOf, initialise, redis } from '../support/live-sequencers.js';
import { eventually, soon, STANDSTILL_MS, until } from '../support/patience.js';
import { Authority } from '../support/rotating/pki.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

const TOKEN = 'token-of-all';
const CHILD = ['--apply', '--', process.execPath, join(root, 'test/support/children/state-child.mjs')];

interface Part {
  /** In the paths or names of its calls. */
  match: string;
  /** In the text of `status`. */
  named: string;
  flags?: string[];
  env?: Record<string, string>;
  /** A request that needs the part. */
  read?: string;
}

/** Paths are relative to the folder of the test. */
const PARTS: Record<string, Part> = {
  'the backup': {
    match: 'mounted',
    named: 'the backup',
    flags: ['--keep', '20', '--dedup-items', '5', '--backup', 'mounted', '--backup-every', '1s'],
    read: '/v1/blocks/1',
  },
  'the snapshot folder': { match: '/snapshots', named: 'the snapshot folder', flags: CHILD, read: '/v1/snapshots' },
  'the token file': { match: 'secret.token', named: 'secret.token' },
  'a certificate file': { match: 'secret.pem', named: 'secret.pem', flags: ['--http-ca', 'secret.pem'] },
  'the password file': { match: 'secret.pw', named: 'secret.pw', env: { SEQ_PASSWORD_FILE: 'secret.pw' } },
  'the log': { match: 'stdout', named: 'the log' },
  DNS: { match: 'localhost', named: 'the DNS lookup of localhost' },
  'a peer': { match: 'no call', named: 'the peer' },
};

const call = (url: string, path: string, init: RequestInit = {}): Promise<Response | undefined> =>
  fetch(url + path, { ...init, headers: { ...(init.headers as object), authorization: `Bearer ${TOKEN}` } }).catch(
    () => undefined,
  );

const commit = (url: string, key: string): Promise<unknown> =>
  until(`a receipt for ${key}`, async () => {
    const answer = await call(url, '/v1/submit', { method: 'POST', body: key, headers: { 'idempotency-key': key } });
    return answer?.ok ? answer.json() : undefined;
  });

/** The address of a link to the sequencer at `url` that has the fault. */
async function faultyLink(url: string, fault: Fault): Promise<string> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    if (fault === 'fails') socket.destroy();
    if (fault !== 'is slow') return;
    const forward = () => socket.pipe(connect(Number(new URL(url).port), '127.0.0.1')).on('error', () => undefined);
    setTimeout(() => forward().pipe(socket), 1600);
  });
  afterTest(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const ROWS = Object.keys(PARTS).flatMap((name) => FAULTS.map((fault) => [name, fault] as const));

test.each(ROWS)('%s %s → commits, takeover and exit go on, and status names it', async (name, fault) => {
  const part = PARTS[name]!;
  const home = newHome();
  const calls = faultyCalls(home, part.match);
  afterTest(calls.end);
  writeFileSync(join(home, 'secret.token'), TOKEN);
  writeFileSync(join(home, 'secret.pw'), 'any password');
  writeFileSync(join(home, 'secret.pem'), new Authority(home).pem);
  const servers = await Promise.all([redis(), redis(), redis()]);
  const urlOf = (port: number) => `redis://default@${name === 'DNS' ? 'localhost' : '127.0.0.1'}:${port}`;
  const nodes = Object.fromEntries(servers.map(({ port }, at) => [`r${at + 1}`, { url: urlOf(port) }]));
  await initialise(nodes);

  const start = async (id: string, more: string[] = []) => {
    const address = `127.0.0.1:${await freePort()}`;
    const own = ['--id', id, '--store', id, '--http', address, '--http-token-file', 'secret.token'];
    const timing = ['--ttl', '5s', '--node-timeout', '1s', '--eager', '--retain-uncopied=0', '--retain-blocks', '10'];
    const process = startSequencer(home, [...flagsOf(nodes), ...own, ...timing, ...more, ...(part.flags ?? [])], {
      env: { ...calls.env, ...part.env },
      before: name === 'the log' ? ['sh', '-c', `exec "$@" > ${id}.log`, 'sh'] : [],
    });
    afterTest(() => process.child.kill('SIGKILL'));
    const url = `http://${address}`;
    const isReady = await soon(STANDSTILL_MS, async () => {
      process.requirePort();
      expect(process.child.exitCode ?? process.child.signalCode, process.stderr()).toBeNull();
      return (await call(url, '/readyz'))?.ok;
    });
    expect(isReady, `${id} is not ready: ${JSON.stringify(process.lines().slice(-10))}`).toBe(true);
    return { ...process, url };
  };

  const leader = await start('a');
  for (let item = 0; item < 60; item++) await commit(leader.url, `old-${item}`);
  if (name === 'the backup')
    await eventually(async () =>
      expect(await (await call(leader.url, '/v1/status'))!.json()).toHaveProperty(
        'firstHeight',
        expect.toSatisfy((first) => first > 2),
      ),
    );
  // A new standby needs a peer, because the nodes have trimmed the first blocks.
  const standby = await start('b', name === 'a peer' ? ['--peer', await faultyLink(leader.url, fault)] : []);

  calls.begin(fault);
  // New connections need the password and DNS. SIGHUP reads every secret, and is logged.
  for (const server of servers) await client(server).call('CLIENT', 'KILL', 'TYPE', 'normal');
  for (const { child } of [leader, standby]) child.kill('SIGHUP');
  const reads = Array.from({ length: part.read ? 8 : 0 }, () => call(leader.url, part.read!));
  if (part.read) void call(standby.url, part.read);
  for (const [at, { url }] of [leader, standby, leader].entries()) await commit(url, `new-${at}`);

  const code = fault === 'hangs' && name !== 'DNS' ? 'PART_UNRESPONSIVE' : 'PART_DEGRADED';
  await until(`${code} for ${part.named}`, async () => {
    const { stdout } = await runSeq(home, ['status', ...flagsOf(nodes), '--node-timeout', '1s', '-o', 'json']);
    const { findings, notices = [] } = JSON.parse(stdout).data;
    return [...findings, ...notices].find((one) => one.code === code && one.reason.includes(part.named));
  });
  if (fault === 'hangs')
    for (const answer of await Promise.all(reads))
      expect([answer?.status, await answer?.text()]).toEqual([503, expect.stringContaining('"retryable":true')]);

  expect(await leader.stop()).toBe(0);
  await commit(standby.url, 'after the takeover');
  // Only this store has the last item, so a backup that cannot take it fails the stop.
  expect(await standby.stop()).toBe(name === 'the backup' ? 74 : 0);
});
