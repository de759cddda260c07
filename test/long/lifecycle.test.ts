// One cluster's life on hosts with a real systemd, under steady load, with the commands as the manual prints them. The
// hosts share a private network namespace, whose loopback interface has the manual's addresses. Each test continues
// where the one before it has ended.
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { blocksIn, blockWith } from '../support/manual/guide-blocks.js';
import { PACKAGE } from '../support/network/debian-hosts.js';
import { mayBoot, SystemdHost } from '../support/network/systemd-host.js';
import { eventually, until } from '../support/patience.js';
import { root } from '../support/spawn-seq.js';

const NODES = ['r1', 'r2', 'r3'];
const ADDRESSES: Record<string, string> = {
  r1: '10.0.0.1',
  r2: '10.0.0.2',
  r3: '10.0.0.3',
  'seq-a': '10.0.0.11',
  'seq-b': '10.0.0.12',
  'seq-c': '10.0.0.13',
};
const PROGRAM = '/usr/local/lib/seqctl';
/** What DEPLOYING.md creates for a TLS cluster, with a folder for each address. Every host sees it. */
const FILES = '/mnt/seq-files';
const CHILD = 'node /opt/app/current/app.mjs';

interface Call {
  key: string;
  height?: number;
  index?: number;
  waitMs?: number;
  error?: string;
}

const hosts = new Map<string, SystemdHost>();
/** The hosts see this folder as /mnt. */
let shared: string;
let sequencers = ['seq-b', 'seq-a'];
let load: Promise<string> | undefined;

/** Runs lines as root in the host's folder. On a Redis host, `redis-cli` reaches that host's server as its admin. */
function on(name: string, lines: string): Promise<string> {
  const address = ADDRESSES[name]!;
  const setUp = NODES.includes(name)
    ? `redis-cli() { REDISCLI_AUTH=$(cat ${FILES}/admin-password) command redis-cli -h ${address} "$@"; }`
    : 'export SEQ_CONFIG=/etc/seq/config.yaml';
  return hosts.get(name)!.run(`cd ${FILES}/${address} 2>/dev/null || cd /mnt\n${setUp}\n${lines}`);
}

async function onEach(names: readonly string[], lines: string): Promise<void> {
  for (const name of names) await on(name, lines);
}

/** The operator works on the one sequencer host that is never replaced. */
const operator = (lines: string) => on('seq-b', lines);
const blocksOf = (page: string, heading: string) =>
  blocksIn(`docs/${page}`).filter((block) => block.heading === heading && block.language === 'sh');
const bodiesOf = (page: string, heading: string) => blocksOf(page, heading).map(({ body }) => body);

/** Follows a runbook line by line. `after` gets each line and its output. */
async function follow(
  page: string,
  heading: string,
  values: Record<string, string> = {},
  after: (line: string, output: string) => unknown = () => {},
): Promise<void> {
  let confirmation = '';
  const lines = bodiesOf(page, heading).flatMap((body) => body.trim().split('\n'));
  expect(lines).not.toEqual([]);
  for (const written of lines) {
    const filled = Object.entries({ ...values, '--confirm DIGEST': confirmation }).reduce(
      (text, [a, b]) => text.replaceAll(a, b),
      written,
    );
    const [line = '', comment = ''] = filled.split(/\s+# /);
    const [, host = 'seq-b', command = line] = /^ssh (\S+) (.*)/.exec(line) ?? [];
    // The pages say to repeat this command while the store counts as running.
    const output = await (command.includes('store forget') ? eventually(() => on(host, command)) : on(host, command));
    expect(output, line).toContain(/shows (.+)/.exec(comment)?.[1] ?? '');
    confirmation = /(--accept-possible-loss )?--confirm \w+/.exec(output)?.[0] ?? confirmation;
    await after(line, output);
  }
}

const calls = (): Call[] =>
  readFileSync(join(shared, 'client/calls.ndjson'), 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
const receipts = () => calls().filter(({ error }) => error === undefined);
const failures = () => calls().filter(({ error }) => error !== undefined);

/** Returns the height of the last one. */
async function moreReceipts(): Promise<number> {
  const goal = receipts().length + 5;
  await until('more receipts', () => receipts().length >= goal);
  return receipts().at(-1)!.height!;
}

const untilReady = (name: string) =>
  on(
    name,
    'curl -fsS --retry 120 --retry-delay 1 --retry-all-errors --cacert /etc/seq/ca.pem ' +
      `-H "authorization: Bearer $(head -1 /etc/seq/token)" https://${ADDRESSES[name]}:7070/readyz`,
  );
const show = (property: string) =>
  Promise.all(
    sequencers.map(async (name) => (await on(name, `systemctl show seq-prod --value -p ${property}`)).trim()),
  );
const status = async () => JSON.parse(await operator('seq status -o json 2>/dev/null')).data;
const releases = async () =>
  Object.fromEntries((await status()).sequencers.map(({ id, version }: Record<string, string>) => [id, version]));

/** As `npm install -g`, it replaces the program in its place. */
const install = (release: 'earlier' | 'current') => `
rm -rf ${PROGRAM}; mkdir -p ${PROGRAM}
cp -r /opt/${release}/{bin,dist,schemas,package.json,oclif.manifest.json} ${PROGRAM}
ln -s /opt/${release}-deps/node_modules ${PROGRAM}/node_modules
ln -sf ${PROGRAM}/bin/run.js /usr/local/bin/seq`;

async function switchRelease(name: string, release: 'earlier' | 'current'): Promise<void> {
  await on(name, `systemctl stop seq-prod\n${install(release)}\nsystemctl start seq-prod`);
  await untilReady(name);
}

/** The second build differs only in its answer to a query. */
const prepareSequencer = (from: string) => `
install -D -m 0600 -t /etc/seq ${from}/{ca.pem,redis-password,token,config.yaml} tls.crt tls.key
for build in 1 2; do
  mkdir -p /opt/app/$build
  sed "s/query: (state) => state/query: () => 'build $build'/; s|seqctl/app|${PROGRAM}/dist/app.js|" ${PACKAGE}/examples/tally.mjs > /opt/app/$build/app.mjs
done
ln -s 1 /opt/app/current`;

const installUnit = (name: string) =>
  bodiesOf('DEPLOYING.md', 'systemd')[0]!
    .replace('10.0.0.11', ADDRESSES[name]!)
    .replace(' > ', ` --apply -- ${CHILD} > `);

const startRedis = (name: string) =>
  on(
    name,
    `systemd-run --unit node redis-server /etc/redis/seq.conf --bind ${ADDRESSES[name]} --dir /var/lib/node
    until redis-cli --tls --cacert /etc/redis/ca.pem --user admin ping; do sleep 0.2; done`,
  );

const sign = (addresses: string[]) => `
cd ${FILES}
${/for ip in [^\n]*; do\n {2}mkdir.*?done/s.exec(bodiesOf('DEPLOYING.md', 'A TLS cluster on Debian')[0]!)![0].replace(/in [^;]*/, `in ${addresses.join(' ')}`)}`;

describe.skipIf(!mayBoot)("a cluster's life under systemd", () => {
  let hasFailed = false;
  let callsBefore = 0;

  beforeAll(async () => {
    shared = mkdtempSync(join(tmpdir(), 'seq-life-'));
    mkdirSync(join(shared, 'client'));
    appendFileSync(join(shared, 'client/calls.ndjson'), '');
    const mounts = [
      `--bind=${shared}:/mnt`,
      ...Object.entries({ earlier: builtRelease(PREVIOUS), current: root }).flatMap(([name, folder]) => [
        `--bind-ro=${folder}:/opt/${name}`,
        `--bind-ro=${realpathSync(join(folder, 'node_modules'))}:/opt/${name}-deps/node_modules`,
      ]),
    ];
    for (const name of Object.keys(ADDRESSES)) {
      hosts.set(name, new SystemdHost(name, hosts.get('r1'), mounts));
      await hosts.get(name)!.booted();
      await on(name, `chmod 755 /mnt; ip addr add ${ADDRESSES[name]}/32 dev lo`);
    }
  });

  beforeEach(({ skip, onTestFailed }) => {
    if (hasFailed) skip();
    callsBefore = calls().length;
    onTestFailed(async () => {
      hasFailed = true;
      for (const name of sequencers) console.log(name, await on(name, 'journalctl -u seq-prod -o cat -n 30'));
    });
  });

  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail' || task.result?.state === 'skip' || load === undefined) return;
    await moreReceipts();
    const own = calls().slice(callsBefore);
    const failed = own.flatMap(({ error }) => error ?? []);
    const longestMs = Math.max(...own.map(({ waitMs = 0 }) => waitMs));
    console.log(`${own.length - failed.length} receipts, longest wait ${longestMs} ms, failed calls:`, failed);
    if (!task.name.startsWith('a manual recovery')) expect(failed).toEqual([]);
  });

  afterAll(async () => {
    load?.catch(() => undefined);
    await Promise.all([...hosts.values()].map((host) => host.close()));
    rmSync(shared, { recursive: true });
  });

  test('a unit without nodes → its error ends with the restart of that unit', async () => {
    const output = await on('seq-c', 'systemd-run --wait --pipe --unit trial seq run || :');
    expect(output).toContain('run on seq-c: systemctl restart trial.service');
  });

  test('set-up with 1.0.0 → a leader and a standby, with TLS and a child', async () => {
    // The ACL rule must be the one that 1.0.0 prints.
    await on('r1', `${install('earlier')}\n${bodiesOf('DEPLOYING.md', 'A TLS cluster on Debian')[0]!}`);
    for (const name of NODES) {
      await on(name, 'mkdir /var/lib/node; install -t /etc/redis ca.pem tls.crt tls.key seq.conf users.acl');
      await startRedis(name);
    }
    // The timeouts allow for a busy machine.
    const settings = 'seq context set prod --setting nodeTimeout=2s --setting ttl=8s --setting eager=true';
    await onEach(sequencers, `${install('earlier')}\n${prepareSequencer('.')}\n${settings}`);
    await operator(blockWith('docs/DEPLOYING.md', 'seq cluster init').body);
    for (const name of ['seq-a', 'seq-b']) await on(name, installUnit(name));
    await operator('seq wait --for follower=seq-b --timeout 1m');
    const urls = Object.keys(ADDRESSES).flatMap((name) =>
      NODES.includes(name) ? [] : `https://${ADDRESSES[name]}:7070`,
    );
    await on('r1', `cp ${FILES}/{token,ca.pem} /mnt/client`);
    load = on(
      'r1',
      `cd /mnt/client; node ${PACKAGE}/test/support/network/steady-load.mjs ${PACKAGE}/dist/index.js ${urls.join(' ')}`,
    );
    await Promise.race([load, moreReceipts()]);
    expect(await releases()).toEqual({ 'seq-a': '1.0.0', 'seq-b': '1.0.0' });
  });

  test('an upgrade → the earlier units run the new release, and are then printed again', async () => {
    for (const name of sequencers) await switchRelease(name, 'current');
    expect(await show('CanReload')).toEqual(['yes', 'yes']);
    for (const name of sequencers) {
      await on(name, `${installUnit(name)}systemctl restart seq-prod`);
      await untilReady(name);
    }
    expect(await show('CanReload')).toEqual(['yes', 'yes']);
    expect(Object.values(await releases())).not.toContain('1.0.0');
  });

  test('a rollback of one host → the new unit runs 1.0.0', async () => {
    await switchRelease('seq-a', 'earlier');
    expect(await releases()).toMatchObject({ 'seq-a': '1.0.0' });
    await switchRelease('seq-a', 'current');
  });

  describe('rotation, without a restart', () => {
    let pids: string[];
    beforeEach(async () => void (pids = await show('MainPID')));
    afterEach(async () => expect(await show('MainPID')).toEqual(pids));
    const renew = (name: string) =>
      on(
        'r1',
        `cd ${FILES}; openssl rand -hex 24 > new; for dir in 10.*; do cp ${name} $dir/${name}.old; cp new $dir/${name}.new; done`,
      );

    test('the password → the sequencers reconnect with the new one', async () => {
      const [add, change, remove, wait] = bodiesOf('SECURITY.md', 'The password of the nodes');
      await renew('redis-password');
      await onEach(NODES, add!);
      await onEach(sequencers, change!);
      for (const name of NODES) {
        await on(name, remove!);
        await operator(wait!);
      }
    });

    test('the certificates → every server presents one of the new CA', async () => {
      const [trust, ofRedis, ofSequencer] = bodiesOf('SECURITY.md', 'Certificates');
      await on(
        'r1',
        `cd ${FILES}; mv ca.pem old-ca.pem
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=new-ca -keyout ca.key -out ca.pem
        ${sign(Object.values(ADDRESSES))}
        for dir in 10.* ../client; do cat old-ca.pem ca.pem > both; mv both $dir/ca.pem; done`,
      );
      await onEach(sequencers, trust!);
      await onEach(NODES, ofRedis!);
      await onEach(sequencers, ofSequencer!);
      for (const name of [...NODES, ...sequencers]) {
        const server = `${ADDRESSES[name]}:${NODES.includes(name) ? 6379 : 7070}`;
        await eventually(() => on(name, `openssl s_client -verify_return_error -CAfile ../ca.pem -connect ${server}`));
      }
      await onEach(NODES, 'redis-cli -e --tls --cacert /etc/redis/ca.pem --user admin CLIENT KILL USER seq; sleep 1');
      await operator('seq wait --for healthy --timeout 1m');
    });

    test('the token → the old one is refused', async () => {
      const [accept, present, remove] = bodiesOf('SECURITY.md', 'The token');
      const untilAnswered = (token: string, code: string) =>
        onEach(
          ['seq-b'],
          sequencers
            .map(
              (name) =>
                `until [ $(curl -s -o /dev/null -w '%{http_code}' --cacert ca.pem -H "authorization: Bearer $(cat ${token})" ` +
                `https://${ADDRESSES[name]}:7070/v1/status) = ${code} ]; do sleep 0.5; done`,
            )
            .join('\n'),
        );
      await renew('token');
      await onEach(sequencers, accept!);
      await untilAnswered('token.new', '200');
      await onEach(sequencers, present!);
      await operator('cp token.new /mnt/client/next; mv /mnt/client/{next,token}');
      await onEach(sequencers, remove!);
      await untilAnswered('token.old', '401');
    });
  });

  test('a changed setting → the printed step applies it, and the service continues the backup that root began', async () => {
    let height = 0;
    for (const name of sequencers) {
      await follow('RUNBOOKS.md', 'The disk fills up', { 'seq-a': name, SIZE: '100MiB' }, async (line, output) => {
        if (line.includes('context set')) await on(name, /\((?:cd |SEQ_|seq ).*daemon-reload/.exec(output)![0]);
        if (line.includes('systemctl restart')) await untilReady(name);
        // Root's backups end below this block.
        if (line.includes('backup create')) height = await moreReceipts();
      });
    }
    const read = `seq stream tail --items --from ${height} --to ${height} --offline --backup /mnt/backup/seq`;
    await eventually(async () => expect(await operator(`sleep 2; ${read}`)).toContain('item-'));
  });

  test('a flag for one start → the sequencer gets it, and the unit does not keep it', async () => {
    await operator(bodiesOf('DEPLOYING.md', 'Change a flag')[0]!);
    await untilReady('seq-b');
    const record = JSON.parse(await operator('cat /var/lib/seq-prod/store/last-run.json'));
    expect(record.run.history.intended).toMatchObject([{ name: 'backup' }]);
    expect(await operator('systemctl show seq-prod -p ExecStart')).not.toContain('--intended');
  });

  test('a new build of the child → it passes the replay, and answers after the restarts', async () => {
    const query = () => operator('seq query {} --give-up 1m');
    expect(await query()).toContain('build 1');
    const [replay] = blockWith('docs/APPLICATIONS.md', 'seq replay').commands;
    await operator(replay!.text.replace('sum.mjs', '/opt/app/2/app.mjs'));
    for (const name of sequencers) {
      await on(name, 'ln -sfn 2 /opt/app/current; systemctl restart seq-prod');
      await untilReady(name);
    }
    expect(await query()).toContain('build 2');
  });

  test('seq-c replaces seq-a → the roster has the stores of the remaining hosts', async () => {
    await operator('cp -rT /etc/seq /mnt/etc-seq');
    await on('seq-c', `${install('current')}\n${prepareSequencer('/mnt/etc-seq')}\nln -sfn 2 /opt/app/current`);
    // As after the loss of everything, the store exists before the unit and its user do.
    await on('seq-c', blockWith('docs/RESTORE.md', '$ seq backup restore').commands[0]!.text);
    await on('seq-c', installUnit('seq-c'));
    await operator('seq wait --for follower=seq-c --timeout 1m');
    await on('seq-a', 'systemctl disable --now seq-prod');
    sequencers = ['seq-b', 'seq-c'];
    await eventually(() => operator('seq store forget seq-a --yes'));
    const { stores } = JSON.parse(await operator('seq store forget --dry-run -o json')).data;
    expect(stores.map(({ sequencer }: { sequencer: string }) => sequencer).sort()).toEqual(sequencers);
  });

  test('root restores a store → the service starts on it, and can lead', async () => {
    await follow('RUNBOOKS.md', 'Back up and restore', { 'seq-a': 'seq-c' });
    await untilReady('seq-b');
    if ((await status()).leader.id !== 'seq-b') await operator('seq stepdown --to seq-b --yes --timeout 1m');
    expect(await operator('find /var/lib/seq-prod/ /mnt/backup/seq -user root')).toBe('');
  });

  test('a manual recovery, after two nodes were down at once → the units come back in the next generation', async () => {
    await operator('seq cluster set --auto-recover off --yes');
    await onEach(['r2', 'r3'], 'systemctl stop node');
    await eventually(async () => expect((await status()).leader).toBeNull());
    for (const name of ['r2', 'r3']) await startRedis(name);
    await eventually(async () => expect(await operator('seq cluster recover --dry-run')).toMatch(/seq-b.*seq-c/));
    await follow('RECOVERY.md', 'A quorum lost its data', { 'seq-a': 'seq-c' });
    await follow('RUNBOOKS.md', 'Check the result');
    expect((await status()).cluster).toMatch(/\.2$/);
  });

  test('at the end → the chain has every acknowledged item once, at the place in its receipt', async () => {
    writeFileSync(join(shared, 'client/stop'), '');
    await load;
    load = undefined;
    const expected = receipts().map(({ key, height, index }) => `${height}\t${index}\t${key}\n`);
    const chain = await operator(
      `seq stream tail --items -o plain --from 1 --to ${receipts().at(-1)!.height} 2>/dev/null`,
    );
    expect(chain).toBe(expected.join(''));
    console.log(`${expected.length} receipts and ${failures().length} failed calls in all`);
  });
});
