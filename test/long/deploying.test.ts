// The TLS cluster of docs/DEPLOYING.md and the rotations of SECURITY.md, on bare Debian hosts with networks of their own.
// These hosts have no systemd, so `seq run` is started directly. lifecycle.test.ts runs the same steps under the unit.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { httpCall } from '../../src/core/net/http-call.js';
import { ConnectionPool } from '../../src/core/net/http-pool.js';
import { DebianHosts, mayDeploy, output } from '../support/network/debian-hosts.js';
import { eventually } from '../support/patience.js';
import { bin, environment, newHome, root } from '../support/spawn-seq.js';

interface Block {
  /** The bold word before it: where its lines are run. */
  where: string;
  text: string;
}

/** The blocks of a section, in order, each with the host that it is for. */
function blocksOf(title: string): Block[] {
  const page = ['DEPLOYING.md', 'SECURITY.md'].flatMap((file) =>
    readFileSync(join(root, 'docs', file), 'utf8').split(/^##+ /m),
  );
  const section = page.find((one) => one.startsWith(`${title}\n`))!;
  return [...section.matchAll(/\*\*On ([^*:]+):?\*\*(?:(?!```)[\s\S])*```sh\n([\s\S]*?)```|```sh\n/g)].map(
    ([, where, text]) => {
      expect(text, `${title}: every block says where it is run`).toBeDefined();
      return { where: where!, text: text!.trim() };
    },
  );
}

const NODES = ['redis1', 'redis2', 'redis3'];
const SEQUENCERS = ['old', 'second'];
/** The last part of each host's address. */
const NUMBERS = { redis1: 1, redis2: 2, redis3: 3, old: 11, second: 12 };
// A busy test machine must not make nodes appear dead.
const PATIENT = { SEQ_NODE_TIMEOUT: '2s', SEQ_TTL: '8s' };
const home = newHome();
const local = { ...environment(home), ...PATIENT };
const CONFIG = 'export SEQ_CONFIG=/etc/seq/config.yaml';
const START = `${CONFIG}; seq run --store /var/lib/seq > /var/log/seq.log 2>&1 & echo $! > /run/seq.pid`;
const RELOAD = 'kill -HUP $(cat /run/seq.pid)';

describe.skipIf(!mayDeploy)('the runbooks of DEPLOYING.md and SECURITY.md', () => {
  let hosts: DebianHosts;
  const files = join(home, 'seq-files');
  const secret = (name: string) => readFileSync(join(files, name), 'utf8').trim();
  const urlOf = (number: number) => hosts.located(`https://10.0.0.${number}:7070`);

  /** What callers know: it is replaced while they run. */
  const client = { token: '' };
  let agents: ConnectionPool;
  let targets: string[] = [];
  let sent = 0;
  const failures: string[] = [];
  const epochs = new Set<number>();
  const stop = new AbortController();
  const load: Promise<void>[] = [];

  async function submitAll(at: number): Promise<void> {
    for (let n = 0; !stop.signal.aborted; n += 1) {
      const answer = await httpCall({
        url: targets[at % targets.length]!,
        path: '/v1/submit',
        method: 'POST',
        body: Buffer.from(`${at}-${n}`),
        headers: { 'idempotency-key': `${at}-${n}` },
        token: client.token,
        agents,
        limitMs: 30_000,
        connectMs: 10_000,
        maxReplyBytes: 1 << 20,
      });
      const text = answer.outcome === 'answered' ? `${answer.status} ${answer.body.toString()}` : answer.why;
      const epoch = /^200 .*"epoch":(\d+)/.exec(text)?.[1];
      if (epoch === undefined) failures.push(text);
      else epochs.add(Number(epoch));
      sent += 1;
    }
  }
  async function more(): Promise<void> {
    expect(load, 'the page before this one made a cluster').not.toEqual([]);
    const until = sent + 10;
    await eventually(() => expect(sent).toBeGreaterThan(until));
  }
  const status = () => hosts.run('old', 'SEQ_CONFIG=/etc/seq/config.yaml seq status -o json', PATIENT);
  const statusData = async () => (JSON.parse(await status()) as { data: Record<string, unknown> }).data;

  /** Runs lines on the operator's own machine, in the folder of all files. */
  const atHome = (lines: string) => output('bash', ['-ec', `cd ${files}\n${hosts.located(lines)}`], local);
  function copyFolders(): void {
    for (const [name, number] of Object.entries(NUMBERS))
      hosts.copy(join(files, hosts.located(`10.0.0.${number}`)), name);
  }
  /** Gives every host NAME.old and NAME.new. */
  async function newSecret(name: string): Promise<void> {
    await atHome(`cp ${name} ${name}.old; openssl rand -hex 24 | tee ${name}.new > ${name}
      for ip in 10.0.0.*; do cp ${name} ${name}.old ${name}.new $ip; done`);
    copyFolders();
  }
  async function on(names: string[], block: Block | undefined): Promise<void> {
    const lines = block!.text.replace('systemctl reload seq-prod', () => RELOAD);
    for (const name of names) await hosts.run(name, lines, { ...PATIENT, REDISCLI_AUTH: secret('admin-password') });
  }
  async function expectUndisturbed(): Promise<void> {
    await more();
    expect({ failures, leaders: epochs.size }).toEqual({ failures: [], leaders: 1 });
  }
  /** The status that each sequencer gives a caller with this token, on a new connection. */
  const answers = (token: string, ca = 'ca.pem') =>
    atHome(`for ip in 10.0.0.11 10.0.0.12; do
      curl -s --noproxy '*' -o /dev/null -w '%{http_code} ' --cacert ${ca} -H 'Authorization: Bearer ${token}' https://$ip:7070/v1/status || true
    done`);

  beforeAll(async () => {
    hosts = new DebianHosts();
    for (const [name, number] of Object.entries(NUMBERS)) await hosts.add(name, number);
  }, 120_000);
  afterAll(async () => {
    stop.abort();
    await Promise.all(load);
    agents?.close();
    await hosts?.close();
  }, 120_000);

  test('from bare hosts → a TLS cluster that takes items', async () => {
    const [prepare, redis, sequencer] = blocksOf('A TLS cluster on Debian') as [Block, Block, Block];
    expect([prepare, redis, sequencer].map(({ where }) => where)).toEqual([
      'your own machine',
      'each Redis host',
      'each sequencer host',
    ]);
    const seq = `seq() { ${process.execPath} ${bin} "$@"; }`;
    await output('bash', ['-ec', `cd ${home}\n${seq}\n${hosts.located(prepare.text)}`], local);
    copyFolders();
    await on(NODES, redis);
    await on(SEQUENCERS, sequencer);
    expect(await hosts.run('old', `${CONFIG}; seq cluster init`, PATIENT)).toMatch(/initialised/);
    for (const name of SEQUENCERS) await hosts.run(name, START, PATIENT);

    // From outside: TLS alone, a user of its own, and no way in without a secret.
    const redisUrl = hosts.located('10.0.0.1');
    const nodeCa = join(files, 'ca.pem');
    const cli = `redis-cli -h ${redisUrl} --tls --cacert ${nodeCa}`;
    expect(await output('bash', ['-c', `${cli} ping`], local)).toMatch(/NOAUTH/);
    expect(
      await output('bash', ['-c', `${cli} --user seq --pass ${secret('redis-password')} config get dir`], local),
    ).toMatch(/NOPERM/);
    for (const name of SEQUENCERS)
      await eventually(async () => expect(await hosts.run(name, 'cat /var/log/seq.log')).toContain('listening on'));
    targets = [urlOf(11), urlOf(12)];
    client.token = secret('token');
    agents = new ConnectionPool({ ca: readFileSync(nodeCa) });
    // A standby listens before it has caught up.
    await eventually(async () => expect((await statusData())['reasonCode']).toBe('OK'));
    // The first leader of a new cluster renews its term once.
    await eventually(async () => expect(await statusData()).toMatchObject({ leader: { epoch: '2' } }));
    load.push(...[0, 1].map(submitAll));
    await more();
    expect(failures).toEqual([]);
  }, 600_000);

  test('the password of the nodes → no request fails, and the old one is refused', async () => {
    const [add, switchOver, remove, wait] = blocksOf('The password of the nodes');
    await newSecret('redis-password');
    await on(NODES, add);
    await on(SEQUENCERS, switchOver);
    for (const name of NODES) {
      await on([name], remove);
      await on(['old'], wait);
    }
    const ping = 'REDISCLI_AUTH=$(cat redis-password.old) redis-cli -h 10.0.0.2 --tls --cacert ca.pem --user seq ping';
    expect(await atHome(ping)).toMatch(/WRONGPASS/);
    await expectUndisturbed();
  });

  test('certificates of a new authority → no request fails, and every server shows its new one', async () => {
    const [trust, redis, sequencer] = blocksOf('Certificates');
    await atHome(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=new-ca -keyout new-ca.key -out new-ca.pem
      cat new-ca.pem >> ca.pem
      for ip in 10.0.0.*; do
        openssl x509 -req -in $ip/tls.csr -CA new-ca.pem -CAkey new-ca.key -copy_extensions copy -out $ip/tls.crt
        cp ca.pem $ip
      done`);
    copyFolders();
    agents = new ConnectionPool({ ca: readFileSync(join(files, 'ca.pem')) });
    await on(SEQUENCERS, trust);
    await on(NODES, redis);
    await on(SEQUENCERS, sequencer);
    await expect.poll(() => answers(client.token, 'new-ca.pem')).toBe('200 200 ');
    expect(await atHome('redis-cli -h 10.0.0.3 --tls --cacert new-ca.pem ping')).toMatch(/NOAUTH/);
    await expectUndisturbed();
  });

  test('the token → no request fails, and the old one is refused', async () => {
    const [add, prefer, remove] = blocksOf('The token');
    await newSecret('token');
    const scoped = 'c'.repeat(48);
    for (const name of SEQUENCERS) await hosts.run(name, `(echo; echo '${scoped} read') >> /etc/seq/token`);
    await on(SEQUENCERS, add);
    await expect.poll(() => answers(secret('token.new'))).toBe('200 200 ');
    await on(SEQUENCERS, prefer);
    client.token = secret('token.new');
    await more();
    await on(SEQUENCERS, remove);
    await expect.poll(() => answers(secret('token.old'))).toBe('401 401 ');
    expect(await answers(scoped)).toBe('200 200 ');
    await expectUndisturbed();
  });

  test('Redis servers restarted one by one → no request fails', async () => {
    for (const name of NODES) {
      await hosts.run(name, 'service redis-server restart');
      await hosts.run('old', 'SEQ_CONFIG=/etc/seq/config.yaml seq wait --for restart-safe --timeout 1m', PATIENT);
      const log = await hosts.run(name, 'cat /var/log/redis/redis-server.log');
      expect([log.includes('loaded from append only file'), log.includes('NOPERM')]).toEqual([true, false]);
    }
    await expectUndisturbed();
  });
});
