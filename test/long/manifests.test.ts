// What `seq service print compose|kubernetes` prints, judged by Compose itself and by a real Kubernetes API server. No
// kubelet or container engine can run here. So the last tests do their work: each container is a host, with the printed
// command, variables, secrets, user, volumes and probes.
import { spawn, type ChildProcess } from 'node:child_process';
import { appendFileSync, cpSync, existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { disposableStoreVariables } from '../../src/lab/environment.js';
import { freePorts } from '../../src/lab/free-port.js';
import { makeCertificate, makeCertificates } from '../support/network/certificates.js';
import { condaTool } from '../../scripts/conda-tools.mjs';
import { PREVIOUS, releasedBin } from '../../scripts/releases.mjs';
import { DebianHosts, DISK, mayDeploy, output, PACKAGE } from '../support/network/debian-hosts.js';
import { STANDSTILL_MS } from '../support/patience.js';
import { runSeq } from '../support/spawn-seq.js';

const home = makeCertificates([]);
makeCertificate(home, 'tls', { authority: 'ca', names: 'DNS:*.seq-prod-nodes.default.svc' });
writeFileSync(join(home, 'redis-password'), 'a "hard" $password\n', { mode: 0o600 });
writeFileSync(join(home, 'http-token'), 'a-token-of-some-length\n', { mode: 0o600 });
cpSync(join(home, 'ca.crt'), join(home, 'tls-ca'));

async function seq(line: string, options: { bin?: string } = {}): Promise<string> {
  const { code, stdout, stderr } = await runSeq(home, line.trim().split(/\s+/), options);
  expect(code, stderr).toBe(0);
  return stdout;
}
beforeAll(() =>
  seq(`context set prod --use --node r1=rediss://a --node r2=rediss://b --node r3=rediss://c --username seq
    --password-file ${home}/redis-password --tls-ca ${home}/tls-ca --setting httpTokenFile=${home}/http-token
    --setting nodeTimeout=2s --setting ttl=8s --setting eager=yes`),
);

const VARIANTS = [
  '',
  '--http-cert tls.crt --http-key tls.key --http-client-ca ca.crt',
  '--lanes tile-* --sequencers 5 -- node world.mjs $1',
];
const file = join(home, 'printed.yaml');

const compose = condaTool('docker-compose', 'docker-compose');
describe.skipIf(!compose)('Compose', () => {
  const judge = (text: string) => (writeFileSync(file, text), output(compose!, ['-f', file, 'config', '--quiet']));
  test.each(VARIANTS)('compose %s → taken without a warning', async (flags) => {
    expect(await judge(await seq(`service print compose ${flags}`))).toBe('');
  });
  test('a misspelt field → refused', async () => {
    const wrong = (await seq('service print compose')).replace('cap_drop', 'cap_dorp');
    await expect(judge(wrong)).rejects.toThrow('cap_dorp');
  });
});

const server = condaTool('kubernetes-server', 'kube-apiserver');
const client = condaTool('kubernetes-client', 'kubectl');
const etcd = existsSync('/usr/bin/etcd') ? '/usr/bin/etcd' : condaTool('etcd', 'etcd');
describe.skipIf(!server || !client || !etcd)('a Kubernetes API server', () => {
  const started: ChildProcess[] = [];
  const start = (program: string, flags: string) =>
    started.push(spawn(program, flags.split(/\s+/), { cwd: home, stdio: 'ignore' }));
  let access = '';
  const kubectl = (line: string) => output(client!, `${access} ${line}`.split(' '), { HOME: home });
  const judge = (text: string) => {
    writeFileSync(file, text);
    return kubectl(`apply --dry-run=server --validate=strict --warnings-as-errors -f ${file}`);
  };

  beforeAll(async () => {
    const [port, ...others] = await freePorts(3);
    const [store, peers] = others.map((one) => `http://127.0.0.1:${one}`);
    writeFileSync(join(home, 'users.csv'), 'test,admin,1,system:masters\n');
    start(etcd!, `--listen-client-urls=${store} --advertise-client-urls=${store} --listen-peer-urls=${peers}`);
    start(
      server!,
      `--etcd-servers=${store} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port=${port}
      --endpoint-reconciler-type=none --cert-dir=api --token-auth-file=users.csv --service-account-issuer=test
      --service-account-key-file=ca.key --service-account-signing-key-file=ca.key`,
    );
    access = `--server=https://127.0.0.1:${port} --insecure-skip-tls-verify --token=test`;
    const restrict = 'label namespace default pod-security.kubernetes.io/warn=restricted';
    await vi.waitFor(() => kubectl(restrict), { interval: 1000, timeout: STANDSTILL_MS });
  });
  afterAll(() => started.forEach((child) => child.kill('SIGKILL')));

  const variants = [...VARIANTS, '--node-labels app=redis', '--redis-image redis:7', '--redis-image redis:7 --lanes *'];
  test.each(variants)('kubernetes %s → applies over a release, then server-side with a new image', async (flags) => {
    const namespace = `variant-${variants.indexOf(flags)}`;
    const print = `service print kubernetes --namespace ${namespace}`;
    await kubectl(`create namespace ${namespace}`);
    writeFileSync(file, await seq(`${print} ${flags}`, { bin: releasedBin(PREVIOUS) }));
    await kubectl(`apply -f ${file}`);
    for (const [image, apply] of [
      ['seqctl:1', 'apply'],
      ['seqctl:2', 'apply --server-side --force-conflicts'],
    ]) {
      writeFileSync(file, await seq(`${print} --image ${image} ${flags}`));
      await kubectl(`${apply} -f ${file}`);
      const images = `get statefulset/seq-prod -n ${namespace} -o jsonpath={.spec.template.spec.containers[*].image}`;
      expect(await kubectl(images)).toBe(`${image} ${image}`);
    }
  });
  test.each(variants)(
    'kubernetes %s → taken without a warning, and so is the command of its comment',
    async (flags) => {
      const text = await seq(`service print kubernetes ${flags}`);
      expect(await kubectl(`${/^# kubectl (.+)$/m.exec(text)![1]} --dry-run=server`)).toContain('created');
      expect(await judge(text)).toContain('statefulset.apps/seq-prod created');
    },
  );
  test.each([
    ['livenessProbe', 'livenesProbe', 'unknown field'],
    ['runAsNonRoot: true', 'runAsNonRoot: false', 'PodSecurity'],
  ])('%s changed to %s → refused', async (right, wrong, why) => {
    await expect(judge((await seq('service print kubernetes')).replace(right, wrong))).rejects.toThrow(why);
  });

  test('a new image while a Redis pod is not ready → the controllers take no other pod', async () => {
    const config = `--kubeconfig=${join(home, 'kubeconfig')}`;
    const [address, ...others] = access.split(' ');
    for (const line of [
      `set-cluster test ${address} --insecure-skip-tls-verify`,
      `set-credentials test ${others.at(-1)}`,
      'set-context test --cluster=test --user=test',
      'use-context test',
    ])
      await output(client!, ['config', config, ...line.split(' ')]);
    start(
      join(dirname(server!), 'kube-controller-manager'),
      `${config} --controllers=statefulset,disruption,serviceaccount --leader-elect=false --secure-port=0`,
    );
    const set = 'statefulset/seq-prod-nodes';
    const eventually = (line: string) => expect.poll(() => kubectl(line).catch(String), { interval: 500 });
    const ofPods = (field: string) => `get pods -l app.kubernetes.io/name=redis -o jsonpath={.items[*].${field}}`;
    writeFileSync(file, await seq('service print kubernetes --redis-image redis:7'));
    await kubectl(`apply -f ${file}`);
    await eventually(ofPods('metadata.name')).toBe('seq-prod-nodes-0 seq-prod-nodes-1 seq-prod-nodes-2');
    // No kubelet runs here, so the test reports what the probes would.
    for (const [at, ready] of ['False', 'True', 'True'].entries()) {
      const status = JSON.stringify({ status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready }] } });
      await kubectl(`patch pod seq-prod-nodes-${at} --subresource=status -p ${status}`);
    }
    await eventually(`get ${set} -o jsonpath={.status.readyReplicas}`).toBe('2');
    const before = await kubectl(ofPods('metadata.uid'));

    await kubectl(`set image ${set} redis=redis:8`);
    await eventually(`get ${set} -o jsonpath={.status.observedGeneration}`).toBe('2');
    await eventually('get pdb seq-prod-nodes -o jsonpath={.status.currentHealthy}').toBe('2');
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'seq-prod-nodes-2' } };
    writeFileSync(file, JSON.stringify(eviction));
    await expect(
      kubectl(`create --raw /api/v1/namespaces/default/pods/seq-prod-nodes-2/eviction -f ${file}`),
    ).rejects.toThrow('disruption budget');
    expect(await kubectl(ofPods('metadata.uid'))).toBe(before);

    await kubectl('delete pod seq-prod-nodes-0');
    await eventually(ofPods('spec.containers[0].image')).toBe('redis:8 redis:7 redis:7');
    // The control: a rolling update takes pod 2, although pod 0 is still not ready.
    await kubectl(`patch ${set} -p {"spec":{"updateStrategy":{"type":"RollingUpdate"}}}`);
    await eventually(ofPods('spec.containers[0].image')).toBe('redis:8 redis:7 redis:8');
  });
});

interface Container {
  command: string[];
  envFrom?: object;
  env?: { name: string; value?: string }[];
  volumeMounts: { name: string; mountPath: string }[];
  readinessProbe: { exec: { command: string[] } };
}
interface Manifest {
  kind: string;
  metadata: { name: string };
  data: Record<string, string>;
  spec: {
    replicas?: number;
    serviceName: string;
    template?: {
      spec: {
        containers: [Container];
        volumes: { name: string; secret?: { optional?: true; items: { key: string }[] } }[];
      };
    };
  };
}

/** Gives the host an empty volume that the container's user owns. */
const mountVolume = (hosts: DebianHosts, name: string, path: string) =>
  hosts.run(name, `install -d -o 65532 ${DISK}${path} ${path}; mount --bind ${DISK}${path} ${path}`);

/** Runs commands as the container's user. The checks of a store's disk have their defaults, if this machine has one. */
async function containerOn(hosts: DebianHosts, name: string, variables: Record<string, string>) {
  await hosts.run(name, `ln -sf ${PACKAGE}/bin/run.js /usr/local/bin/seqctl`);
  const env = { HOME: '/', SEQ_VOLATILE_STORE: '', ...disposableStoreVariables(hosts.folder), ...variables };
  const exec = (words: string[], before = 'cd /') => {
    const quoted = words.map((one) => `'${one.replaceAll("'", "'\\''")}'`).join(' ');
    return hosts.run(name, `${before}; exec setpriv --reuid 65532 --regid 65532 --clear-groups ${quoted}`, env);
  };
  /** true, or what it said. */
  const passes = (words: string[], before?: string) =>
    exec(words, before).then(
      () => true,
      (error: Error) => error.message,
    );
  const start = (words: string[]) => passes(words, 'cd /; echo $$ > /run/main.pid');
  return { exec, passes, start, stop: () => hosts.run(name, 'kill $(cat /run/main.pid)') };
}

/** Makes a host for each pod of the manifests. Returns, by pod, how its command and its readiness probe are run. */
async function podsOn(hosts: DebianHosts, manifests: Manifest[]) {
  const config = manifests.find(({ kind }) => kind === 'ConfigMap')!.data;
  const all = manifests
    .filter(({ spec }) => spec?.template)
    .flatMap(({ metadata, spec }) =>
      Array.from({ length: spec.replicas ?? 1 }, (_, at) => ({ name: `${metadata.name}-${at}`, spec })),
    );
  const names = all.map(({ name, spec }, at) => `\n10.0.0.${at + 1} ${name}.${spec.serviceName}.default.svc`);
  const pods = all.map(async ({ name, spec }, at) => {
    await hosts.add(name, at + 1);
    appendFileSync(join(hosts.folderOf(name), 'etc/hosts'), hosts.located(names.join('')));
    hosts.copy(home, name);
    const { containers, volumes } = spec.template!.spec;
    const [{ command, envFrom, env = [], volumeMounts, readinessProbe }] = containers;
    for (const mount of volumeMounts) {
      await mountVolume(hosts, name, mount.mountPath);
      const secret = volumes.find((one) => one.name === mount.name)?.secret;
      for (const { key } of secret && !secret.optional ? secret.items : [])
        await hosts.run(name, `install -g 65532 -m 0440 ${key} ${mount.mountPath}`);
    }
    const own = env.map((one) => [one.name, (one.value ?? name).replace('$(SEQ_ID)', name)] as const);
    const { exec, passes, start, stop } = await containerOn(hosts, name, {
      ...(envFrom && config),
      ...Object.fromEntries(own),
    });
    return [
      name,
      { exec, stop, run: () => start(command), isReady: () => passes(readinessProbe.exec.command) },
    ] as const;
  });
  return Object.fromEntries(await Promise.all(pods));
}

test.skipIf(!mayDeploy)(
  'the pods make a cluster, and a Redis pod is ready only while its node is admitted',
  async () => {
    const hosts = new DebianHosts();
    onTestFinished(() => hosts.close());
    const text = await seq('service print kubernetes --redis-image redis:7 --sequencers 2');
    const pods = await podsOn(
      hosts,
      parseAllDocuments(text).map((one) => one.toJS() as Manifest),
    );
    const nodes = [0, 1, 2].map((at) => pods[`seq-prod-nodes-${at}`]!);
    const sequencers = [0, 1].map((at) => pods[`seq-prod-${at}`]!);
    const eventually = (check: () => Promise<unknown>) => expect.poll(check, { interval: 500 });

    const [firstRun] = nodes.map(({ run }) => run());
    const running = sequencers.map(({ run }) => run());
    for (const { isReady } of [...nodes, ...sequencers]) await eventually(isReady).toBe(true);
    for (const { exec } of sequencers)
      expect(await exec(['sh', '-c', 'hostname | seqctl submit --http http://127.0.0.1:7070'])).toMatch(/SEQUENCED/);

    for (const { stop } of sequencers) await stop();
    expect(await Promise.all(running)).toEqual([true, true]);
    await nodes[0]!.stop();
    await firstRun;
    void nodes[0]!.run();
    await eventually(() => sequencers[0]!.exec(['sh', '-c', 'seqctl node list || true'])).toMatch(/restarted/i);
    expect(await nodes[0]!.isReady()).toContain('ended with 1');
    const cli = 'REDISCLI_AUTH=$(cat /run/secrets/redis-password) redis-cli --user seq --tls --insecure';
    expect(Number(await nodes[0]!.exec(['sh', '-c', `${cli} xlen seq:block:stream`]))).toBeGreaterThan(0);
    void sequencers[0]!.run();
    await eventually(nodes[0]!.isReady).toBe(true);
  },
);

interface ComposeService {
  command: string[];
  environment: Record<string, string>;
  volumes: string[];
  secrets: string[];
  healthcheck: { test: string[] };
}

test.skipIf(!mayDeploy)('a Compose service starts on an empty volume, and is refused without one', async () => {
  const hosts = new DebianHosts();
  onTestFinished(() => hosts.close());
  await Promise.all([hosts.add('redis', 1), hosts.add('seq-a', 2)]);
  hosts.copy(home, 'redis');
  hosts.copy(home, 'seq-a');
  await hosts.run('redis', 'redis-server --daemonize yes --save "" --requirepass "$(cat redis-password)"');
  await seq(
    hosts.located(`context set compose --node r1=redis://10.0.0.1:6379 --password-file ${home}/redis-password
    --setting httpTokenFile=${home}/http-token --setting nodeTimeout=2s --setting ttl=8s`),
  );
  await seq('cluster init -c compose');
  const { services } = parse(await seq('service print compose -c compose --sequencers 1'));
  const { command, environment, volumes, secrets, healthcheck }: ComposeService = services['seq-a'];
  for (const secret of secrets)
    await hosts.run('seq-a', `install -D -g 65532 -m 0440 ${secret} /run/secrets/${secret}`);
  const store = volumes[0]!.split(':')[1]!;
  await hosts.run('seq-a', `install -d -o 65532 ${store}`);
  const refusing = await containerOn(hosts, 'seq-a', { ...environment, SEQ_VOLATILE_STORE: '' });
  expect(await refusing.start(command)).toContain('STORE_VOLATILE');

  await mountVolume(hosts, 'seq-a', store);
  const { exec, passes, start, stop } = await containerOn(hosts, 'seq-a', environment);
  const running = start(command);
  await expect.poll(() => Promise.race([running, passes(healthcheck.test.slice(1))]), { interval: 500 }).toBe(true);
  expect(await exec(['sh', '-c', 'hostname | seqctl submit --http http://127.0.0.1:7070'])).toMatch(/SEQUENCED/);
  await stop();
  expect(await running).toBe(true);
});
