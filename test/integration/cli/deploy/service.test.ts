// @module-tag slow
// `seq service print` and what `seq run` tells a service manager. The signs of life are checked by a real notify
// socket. Manifests: what they must say, and that no secret is in them.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { surroundings } from '../../../../src/cli/cluster/settings.js';
import { unknownVariables } from '../../../../src/cli/config/variables.js';
import { startLab, type Lab } from '../../../support/lab.js';
import { eventually, STANDSTILL_MS } from '../../../support/patience.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { bin, newHome, runSeq } from '../../../support/spawn-seq.js';

const home = newHome();
const SECRET = 'hunter2-hunter2';
const files = Object.fromEntries(['password', 'token', 'ca.pem'].map((name) => [name, join(home, name)]));
for (const path of Object.values(files)) writeFileSync(path, `${SECRET}\n`);
const NODES = ['r1', 'r2', 'r3'].map((id, at) => `      - { id: ${id}, url: rediss://10.0.0.${at + 1}:6379 }`);

function context(lines: string[], nodes = NODES): void {
  const folder = join(home, '.config', 'seq');
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, 'config.yaml'),
    ['current: prod', 'contexts:', '  prod:', '    nodes:', ...nodes, ...lines.map((line) => `    ${line}`), ''].join(
      '\n',
    ),
  );
}

const PLAIN = [
  'username: seq',
  `passwordFile: ${files['password']}`,
  `tls: { ca: ${files['ca.pem']} }`,
  'lane: orders',
  'settings: { ttl: 5s, nodeTimeout: 200ms }',
];
const TOKEN = ['--http-token-file', files['token']!, '--http', '0.0.0.0:7070'];

async function print(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runSeq(home, ['service', 'print', ...args], {
    env: { XDG_CONFIG_HOME: join(home, '.config') },
  });
  expect(code, stderr).toBe(0);
  return stdout;
}

describe('service print', () => {
  test('systemd: every hint for the context is there', async () => {
    context(PLAIN);
    const unit = await print('systemd', ...TOKEN);
    for (const line of [
      'Type=notify',
      'WatchdogSec=30s',
      'DynamicUser=yes',
      'OOMPolicy=continue',
      'Environment="SEQ_NODE=r1=rediss://10.0.0.1:6379 r2=rediss://10.0.0.2:6379 r3=rediss://10.0.0.3:6379"',
      'Environment=SEQ_LANE=orders',
      'Environment=SEQ_TTL=5s',
      'Environment=SEQ_NODE_TIMEOUT=200ms',
      'Environment=SEQ_PASSWORD_FILE=/run/seq-prod.d/secrets/redis-password',
      'StateDirectory=seq-prod',
      'SyslogIdentifier=seq',
      'RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK',
    ])
      expect(unit.split('\n')).toContain(line);
    for (const directive of ['ExecStartPre', 'ExecReload'])
      expect(unit).toMatch(new RegExp(`^${directive}=\\+.* ${files['password']} redis-password .* http-token$`, 'm'));
  });

  test('systemd: HTTP settings of the context, lanes, a producer and a relative path → all reach the unit', async () => {
    context([
      `settings: { http: '0.0.0.0:8080', httpTokenFile: ${files['token']}, admin: '127.0.0.1:9090', id: seq-x }`,
    ]);
    const unit = await print(
      'systemd',
      '--http-ca',
      'ca.pem',
      '--lanes',
      'tile-*',
      '--',
      'world',
      '--cost',
      '$5 or 9%',
    );
    expect(unit).toContain(` ${files['token']} http-token ${realpathSync(files['ca.pem']!)} http-ca\n`);
    expect(unit).toContain('run.js run --producer exec -- world --cost "$$5 or 9%%"\n');
    for (const line of [
      'Environment=SEQ_HTTP=0.0.0.0:8080',
      'Environment=SEQ_ADMIN=127.0.0.1:9090',
      'Environment=SEQ_ID=seq-x',
      'Environment="SEQ_LANES=tile-*"',
      'Restart=on-failure',
    ])
      expect(unit.split('\n')).toContain(line);
  });

  test.each([
    [2, 0],
    [3, 1],
    [5, 1],
    [7, 2],
  ])('kubernetes: %i Redis servers → %i may be taken away at a time', async (count, away) => {
    context(PLAIN);
    const nodes = Array.from({ length: count }, (_, at) => `--node=r${at}=redis://10.0.0.${at + 1}`);
    const last = parseAllDocuments(await print('kubernetes', ...TOKEN, ...nodes, '--node-labels', 'app=redis')).at(-1);
    expect(last?.toJS()).toMatchObject({ spec: { maxUnavailable: away } });
  });

  test.each(['systemd', 'compose', 'kubernetes'])('%s: says where secrets are, and holds none', async (kind) => {
    for (const secret of [`passwordFile: ${files['password']}`, `passwordCommand: "echo ${SECRET}"`]) {
      context(['username: seq', secret]);
      const text = await print(kind, ...TOKEN);
      expect(text).toContain('redis-password');
      expect(text).not.toContain(SECRET);
      if (secret.startsWith('passwordCommand')) expect(text).toContain('# /etc/seq/redis-password must hold');
    }
  });

  test.each([
    ['systemd', 's3://backups/seq', /needs AWS_REGION/],
    ['compose', '/mnt/backup/seq', /writable mount/],
  ])('%s: a bound and a backup in %s → passed on, with what the backup needs', async (kind, target, needs) => {
    context([`settings: { keep: 75GiB, backup: '${target}', backupEvery: 5m }`]);
    const { text, stderr } = await runSeq(home, ['service', 'print', kind, ...TOKEN], {
      env: { XDG_CONFIG_HOME: join(home, '.config') },
    }).then(({ stdout, stderr }) => ({ text: stdout.replaceAll(': ', '=').replaceAll('"', ''), stderr }));
    for (const variable of ['SEQ_KEEP=75GiB', `SEQ_BACKUP=${target}`, 'SEQ_BACKUP_EVERY=5m'])
      expect(text).toContain(variable);
    expect(stderr).toMatch(needs);
  });

  test('callers need a certificate → the authority is a secret, and probes ask a port that wants none', async () => {
    context(PLAIN);
    const ca = files['ca.pem']!;
    const secure = [...TOKEN, '--http-cert', ca, '--http-key', ca, '--http-client-ca', ca];
    const unit = (await print('systemd', ...secure)).split('\n');
    expect(unit).toContain('Environment=SEQ_HTTP_CLIENT_CA=/run/seq-prod.d/secrets/http-client-ca');
    expect(unit).toContainEqual(expect.stringContaining(` ${ca} http-client-ca`));

    const made = parse(await print('compose', ...secure)) as {
      services: Record<string, { environment: Record<string, string>; healthcheck: { test: string[] } }>;
    };
    const { environment, healthcheck } = made.services['seq-a']!;
    expect(environment).toMatchObject({
      SEQ_HTTP_CLIENT_CA: '/run/secrets/http-client-ca',
      SEQ_ADMIN: '127.0.0.1:7071',
    });
    expect(healthcheck.test.join(' ')).toContain("port:7071,path:'/livez'");

    const all = parseAllDocuments(await print('kubernetes', ...secure)).map((one) => one.toJS() as { kind: string });
    expect(all.find(({ kind }) => kind === 'ConfigMap')).toMatchObject({ data: { SEQ_ADMIN: '0.0.0.0:7071' } });
    expect(all.find(({ kind }) => kind === 'StatefulSet')).toMatchObject({
      spec: {
        template: {
          spec: {
            containers: [
              {
                ports: [{ name: 'http' }, { name: 'admin', containerPort: 7071 }],
                livenessProbe: { httpGet: { port: 'admin', scheme: 'HTTPS' } },
                readinessProbe: { exec: { command: [expect.anything(), '-e', expect.stringContaining('port:7071')] } },
              },
              { name: 'tools' },
            ],
          },
        },
      },
    });
  });

  const printWithWarnings = (...args: string[]) =>
    runSeq(home, ['service', 'print', ...args, ...TOKEN], { env: { XDG_CONFIG_HOME: join(home, '.config') } });

  test.each([
    ['systemd', 'TimeoutStopSec=65s', 'store'],
    ['compose', 'stop_grace_period=65s', 'id, store'],
    ['kubernetes', 'terminationGracePeriodSeconds=70', 'id, store'],
  ])('%s: every setting is passed on or named, and the drain fits into %s', async (kind, grace, omitted) => {
    context(['cluster: 0123456789abcdef.2', 'settings: { drainTimeout: 45s, id: x, store: /x, timeout: 1m }']);
    const { stdout, stderr } = await printWithWarnings(kind, '--lanes', '*', '--node-timeout', '300ms');
    for (const text of ['SEQ_DRAIN_TIMEOUT=45s', 'SEQ_NODE_TIMEOUT=300ms', 'SEQ_CLUSTER_ID=0123456789abcdef.2', grace])
      expect(stdout.replaceAll(': ', '=')).toContain(text);
    expect(stdout).toContain(`left out: timeout, ${omitted}\n`);
    expect(stderr.match(/(?<=the setting )\w+/g)?.join(', ')).toBe(omitted);
  });

  test.each([
    [[], '20Gi', /keep is 75GiB.*--volume-size 100Gi/],
    [['--volume-size', '100Gi'], '100Gi', /^$/],
  ])('kubernetes %j with keep=75GiB → a volume of %s, and the warning %s', async (flags, size, warning) => {
    context(['settings: { keep: 75GiB }']);
    const { stdout, stderr } = await printWithWarnings('kubernetes', ...flags);
    expect([/storage: (.+)/.exec(stdout)?.[1], stderr]).toEqual([size, expect.stringMatching(warning)]);
  });

  test.each([
    ['2GiB', true],
    ['1GiB', false],
  ])('kubernetes with its own Redis and retainBytes=%s → a warning about the volume: %s', async (size, warns) => {
    context([`passwordFile: ${files['password']}`, `settings: { retainBytes: ${size} }`]);
    const { stderr } = await printWithWarnings('kubernetes', '--redis-image', 'redis:7');
    expect(stderr.includes(`retainBytes is ${size}`)).toBe(warns);
  });

  test('kubernetes with its own Redis: TLS settings for a redis:// node → the servers use TLS', async () => {
    context(PLAIN, ['      - { id: r1, url: redis://10.0.0.1:6379 }']);
    expect(await print('kubernetes', ...TOKEN, '--redis-image', 'redis:7')).toContain('tls-port 6379');
  });

  test('kubernetes: only unpinned manifests with their own Redis initialise, and a pin rolls the pods', async () => {
    context(PLAIN);
    const external = await print('kubernetes', ...TOKEN);
    const first = await print('kubernetes', ...TOKEN, '--redis-image', 'redis:7');
    context([...PLAIN, 'cluster: 0123456789abcdef.1']);
    const pinned = await print('kubernetes', ...TOKEN, '--redis-image', 'redis:7');
    const initialisers = [external, first, pinned].map((text) => /SEQ_BOOTSTRAP_WITH: (.+)/.exec(text)?.[1]);
    expect(initialisers).toEqual([undefined, 'seq-prod-0,seq-prod-1,seq-prod-2', undefined]);
    expect(pinned).not.toContain(/checksum\/config: .+/.exec(first)![0]);
  });

  test('kubernetes: the readiness probe presents the token that the sequencer reads first', async () => {
    context(PLAIN);
    const set = parseAllDocuments(await print('kubernetes', ...TOKEN)).find(
      (one) => one.get('kind') === 'StatefulSet',
    )!;
    const script = set.getIn(['spec', 'template', 'spec', 'containers', 0, 'readinessProbe', 'exec', 'command', 2]);
    for (const text of [
      'the-token',
      '# a b\nthe-token\nanother-token',
      '\r\n  # ü\r\n the-token submit,read,metrics\r\n',
    ]) {
      const get = vi.fn((_options: object) => ({ on: () => undefined }));
      runInNewContext(script as string, { require: () => ({ get, readFileSync: () => text }) });
      expect(get.mock.calls[0]![0]).toMatchObject({ headers: { authorization: 'Bearer the-token' } });
    }
  });

  const NAMELESS = ['--map-user=65532', '--map-group=65532'];
  test.skipIf(spawnSync('unshare', [...NAMELESS, 'true']).status !== 0)(
    'containers: their user id has no name, no home and no shell → the program starts',
    () => {
      const env = { PATH: process.env['PATH'] } as unknown as NodeJS.ProcessEnv;
      const ran = spawnSync('unshare', [...NAMELESS, process.execPath, bin, 'config', 'show'], {
        env,
        encoding: 'utf8',
      });
      expect(ran.status, ran.stderr).toBe(0);
    },
  );

  test('nodes with a user, password and server name of their own → each reaches its node through the manifest', async () => {
    context(PLAIN);
    const path = join(home, '.config/seq/config.yaml');
    const own = `username: other, passwordFile: ${files['token']}, tls: { serverName: two.example },`;
    writeFileSync(path, readFileSync(path, 'utf8').replace('{ id: r2,', `{ id: r2, ${own}`));
    const made = parse(await print('compose', ...TOKEN)) as {
      services: Record<string, { environment: NodeJS.ProcessEnv }>;
      secrets: object;
    };
    expect(made.secrets).toMatchObject({ 'redis-password-2': { file: files['token'] } });
    const env = { ...made.services['seq-a']!.environment, XDG_CONFIG_HOME: join(home, 'none') };
    const common = { username: 'seq', passwordFile: '/run/secrets/redis-password', tls: { ca: '/run/secrets/tls-ca' } };
    const second = {
      username: 'other',
      passwordFile: '/run/secrets/redis-password-2',
      tls: { serverName: 'two.example' },
    };
    expect((await surroundings({}, env)).clusterSettings().nodes).toEqual(
      [common, second, common].map((access, at) => ({
        id: `r${at + 1}`,
        url: `rediss://10.0.0.${at + 1}:6379`,
        ...access,
      })),
    );
    expect(unknownVariables(env)).toEqual([]);
  });

  test.each([
    ['compose', 'redis://127.0.0.1', /cannot reach redis:\/\/127.0.0.1:6379[^]*user 65532 .* cannot read .*closed/],
    ['kubernetes', 'redis://[::1]', /^warning: containers cannot reach [^\n]*\n$/],
    ['kubernetes', 'unix:/run/redis.sock', /cannot reach unix:/],
    ['kubernetes', 'redis://10.0.0.1', /^$/],
    ['systemd', 'redis://localhost', /^$/],
  ])('%s with node %s and a token for its owner alone → warns %s', async (kind, url, expected) => {
    const token = join(home, 'closed');
    writeFileSync(token, SECRET, { mode: 0o600 });
    const { code, stderr } = await runSeq(home, ['service', 'print', kind, '--node', url, '--http-token-file', token]);
    // The clone may be in a directory that a unit cannot reach.
    const warnings = stderr.replace(/^warning: the service cannot use the program .*\n/gm, '');
    expect([code, warnings]).toEqual([0, expect.stringMatching(expected)]);
  });

  test('service: a container without a token is refused, because it serves beyond its own loopback', async () => {
    context(PLAIN);
    const { code, stderr } = await runSeq(home, ['service', 'print', 'compose'], {
      env: { XDG_CONFIG_HOME: join(home, '.config') },
    });
    expect(code).toBe(78);
    expect(stderr).toContain('HTTP_NOT_LOOPBACK');
  });

  test.each([
    ['systemd', { SEQ_HTTP: '0.0.0.0:7070' }],
    ['systemd', { SEQ_ADMIN: '0.0.0.0:7071' }],
    ['compose', {}],
    ['kubernetes', {}],
  ])('service: %s with %j and only a certificate → refused, unless it is for anonymous callers', async (kind, own) => {
    context(PLAIN);
    const words = ['service', 'print', kind, '--http-cert', files['ca.pem']!, '--http-key', files['ca.pem']!];
    const env = { XDG_CONFIG_HOME: join(home, '.config'), ...own };
    const refused = await runSeq(home, words, { env });
    expect(refused).toMatchObject({ code: 78, stderr: expect.stringContaining('--http-anonymous') });
    const printed = await runSeq(home, [...words, '--http-anonymous'], { env });
    expect(printed).toMatchObject({ code: 0, stdout: expect.stringMatching(/SEQ_HTTP_ANONYMOUS(=|: ")true/) });
  });

  test('compose: each sequencer has its own id, store and port; it may write nothing else', async () => {
    context(PLAIN);
    const made = parse(await print('compose', ...TOKEN)) as {
      services: Record<string, Record<string, unknown> & { environment: Record<string, string> }>;
      volumes: object;
      secrets: Record<string, { file: string }>;
    };
    expect(Object.keys(made.services)).toEqual(['seq-a', 'seq-b']);
    expect(made.volumes).toEqual({ 'seq-a': {}, 'seq-b': {} });
    expect(made.secrets['redis-password']).toEqual({ file: files['password'] });
    for (const [id, one] of Object.entries(made.services)) {
      expect(one.environment).toMatchObject({
        SEQ_ID: id,
        SEQ_STORE: '/var/lib/seq',
        SEQ_TTL: '5s',
        SEQ_ADVERTISE: `http://${id}:7070`,
        SEQ_PASSWORD_FILE: '/run/secrets/redis-password',
      });
      expect(one).toMatchObject({ read_only: true, cap_drop: ['ALL'], volumes: [`${id}:/var/lib/seq`] });
    }
    const ports = Object.values(made.services).flatMap((one) => one['ports'] as string[]);
    expect(ports).toEqual(['127.0.0.1:7070:7070', '127.0.0.1:7071:7070']);
  });

  test('kubernetes: pods on different hosts, probes, drain, budgets; selectors and names fit together', async () => {
    context(PLAIN);
    const documents = parseAllDocuments(await print('kubernetes', ...TOKEN, '--node-labels', 'app=redis')).map(
      (one) => one.toJS() as { kind: string; metadata: { name: string }; spec?: object; data?: object },
    );
    expect(documents.map(({ kind, metadata }) => [kind, metadata.name].join(' '))).toEqual([
      'ConfigMap seq-prod',
      'Service seq-prod-peers',
      'Service seq-prod',
      'StatefulSet seq-prod',
      'PodDisruptionBudget seq-prod',
      'PodDisruptionBudget seq-prod-nodes',
    ]);
    const [config, peers, , set, budget, nodes] = documents.map(({ spec, data }) => spec ?? data) as unknown as [
      Record<string, string>,
      { clusterIP: string; selector: object },
      object,
      {
        replicas: number;
        serviceName: string;
        selector: { matchLabels: object };
        template: { metadata: { labels: object }; spec: unknown };
      },
      { maxUnavailable: number; selector: { matchLabels: object } },
      { maxUnavailable: number; selector: { matchLabels: object } },
    ];
    const { labels } = set.template.metadata;
    expect([set.selector.matchLabels, budget.selector.matchLabels, peers.selector]).toEqual([labels, labels, labels]);
    expect(set).toMatchObject({ replicas: 3, serviceName: 'seq-prod-peers' });
    expect(peers.clusterIP).toBe('None');
    expect([budget.maxUnavailable, nodes]).toEqual([
      1,
      { maxUnavailable: 1, selector: { matchLabels: { app: 'redis' } } },
    ]);
    expect(config).toMatchObject({ SEQ_LANE: 'orders', SEQ_PASSWORD_FILE: '/run/secrets/redis-password' });
    const pod = set.template.spec as unknown as {
      terminationGracePeriodSeconds: number;
      affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { topologyKey: string }[] } };
      containers: { livenessProbe: { httpGet: object }; readinessProbe: { exec: { command: string[] } } }[];
      volumes: { name: string; secret?: { secretName: string } }[];
    };
    expect(pod.terminationGracePeriodSeconds).toBeGreaterThan(30);
    expect(pod.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution).toMatchObject([
      { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } },
    ]);
    expect(pod.containers[0]?.livenessProbe.httpGet).toEqual({ path: '/livez', port: 'http', scheme: 'HTTP' });
    expect(pod.containers[0]?.readinessProbe.exec.command.join(' ')).toContain('/readyz');
    expect(pod.volumes.find(({ name }) => name === 'secrets')?.secret?.secretName).toBe('seq-prod-secrets');
  });
});

/** Prints each message to the socket of a service manager as one line. */
const LISTENER = `
import socket, sys
own = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
own.bind(sys.argv[1])
print('bound', flush=True)
while True:
    for line in own.recv(4096).decode().splitlines():
        print(line, flush=True)
`;

describe('notify', () => {
  let lab: Lab;
  const listeners: ChildProcess[] = [];
  beforeAll(async () => {
    lab = await startLab({ nodes: 3, sequencers: 1, ttlMs: 500, blockTimeMs: 100 });
  }, STANDSTILL_MS);
  afterAll(async () => {
    for (const listener of listeners) listener.kill();
    await lab?.close();
  });

  async function listen(name: string): Promise<{ socket: string; heard: () => string[]; text: () => string }> {
    const socket = join(home, name);
    const listener = spawn('python3', ['-c', LISTENER, socket], { stdio: ['ignore', 'pipe', 'inherit'] });
    listeners.push(listener);
    let text = '';
    listener.stdout.on('data', (data: Buffer) => (text += data.toString()));
    await eventually(() => expect(text).toContain('bound'));
    return {
      socket,
      text: () => text,
      heard: () => text.split('\n').filter((line) => /^(READY|WATCHDOG|STOPPING)=/.test(line)),
    };
  }
  const args = (id: string) => [
    '--id',
    id,
    '--store',
    join(home, id),
    '--http',
    '127.0.0.1:0',
    '--ttl',
    '500ms',
    '--block-time',
    '100ms',
    ...lab.nodeFlags.flatMap((node) => ['--node', node]),
  ];

  test('notify: ready when it serves, alive while its loop turns, stopping at SIGTERM', async () => {
    const { socket, heard } = await listen('one.sock');
    const one = startSequencer(home, args('seq-n'), { env: { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '600000' } });
    await eventually(() => expect(heard()[0]).toBe('READY=1'));
    expect((await fetch(`${await one.url()}/livez`)).status).toBe(200);
    await eventually(() => expect(heard().filter((line) => line === 'WATCHDOG=1').length).toBeGreaterThan(3));
    expect(await one.stop()).toBe(0);
    await eventually(() => expect(heard()).toContain('STOPPING=1'));
    const order = heard().filter((line, at, all) => all.indexOf(line) === at);
    expect(order).toEqual(['READY=1', 'WATCHDOG=1', 'STOPPING=1']);
  });

  test('notify: while no quorum answers → not ready, and still no sign of life is owed', async () => {
    const { socket, heard, text } = await listen('two.sock');
    const none = ['--id', 'seq-w', '--store', join(home, 'seq-w'), '--node', 'redis://127.0.0.1:1'];
    const one = startSequencer(home, none, { env: { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '600000' } });
    await one.line(/waiting for a quorum/);
    await eventually(() => expect(text()).toMatch(/^STATUS=.*waiting for a quorum/m));
    expect(heard()).toEqual([]);
    expect(await one.stop()).toBe(0);
  });

  test('notify: its shell is killed → another one continues the signs of life', async () => {
    const { socket, heard, text } = await listen('four.sock');
    const one = startSequencer(home, args('seq-k'), { env: { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '600000' } });
    await eventually(() => expect(text()).toMatch(/^STATUS=(leader|follower of \S+) in epoch \d+/m));
    const children = readFileSync(`/proc/${one.pid}/task/${one.pid}/children`, 'utf8').trim().split(' ');
    const shell = children.find((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('systemd-notify'));
    process.kill(Number(shell), 'SIGKILL');
    await one.line(/cannot notify/);
    const before = heard().length;
    await eventually(() => expect(heard().length).toBeGreaterThan(before + 4));
    expect(await one.stop()).toBe(0);
  });

  test.each([
    ['the addresses of the host cannot be listed', "os.networkInterfaces = () => { throw new Error('denied') }", 0],
    [
      'a handler of the listener throws',
      // The sequencer catches exceptions from when it has its store, and has another listener until then.
      `const { listen } = http.Server.prototype;
      http.Server.prototype.listen = function (...args) {
        if (process.listenerCount('uncaughtException') === 0) return listen.apply(this, args);
        setImmediate(() => { throw new Error('denied') });
        return this;
      }`,
      70,
    ],
  ])('start: %s → it serves or exits, and does not hang', async (_, fault, exit) => {
    const preload = join(home, `fault-${exit}.cjs`);
    writeFileSync(preload, `const os = require('os'), http = require('http'); ${fault}`);
    const flags = [...args(`seq-${exit}`).with(5, '0.0.0.0:0'), '--http-token-file', files['token']!];
    const one = startSequencer(home, flags, { env: { NODE_OPTIONS: `--require ${preload}` } });
    if (exit === 0) await one.url();
    else await one.line(/denied/);
    expect(await (exit === 0 ? one.stop() : one.ended)).toBe(exit);
  });

  test('notify: the watchdog is another process’ → ready, and no sign of life', async () => {
    const { socket, heard } = await listen('three.sock');
    const env = { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '100', WATCHDOG_PID: '1' };
    const one = startSequencer(home, args('seq-p'), { env });
    await eventually(() => expect(heard()).toContain('READY=1'));
    expect(await one.stop()).toBe(0);
    await eventually(() => expect(heard()).toContain('STOPPING=1'));
    expect(heard()).toEqual(['READY=1', 'STOPPING=1']);
  });
});
