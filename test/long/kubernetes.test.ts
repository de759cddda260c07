// The procedures of docs/KUBERNETES.md under keyed load, against a real control plane whose pods run as processes.
// SEQ_TEST_STORY=NAME runs one story.
import { cpSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { builtRelease, PREVIOUS, releasedBin } from '../../scripts/releases.mjs';
import { output, PATH } from '../support/network/debian-hosts.js';
import { blocksIn } from '../support/manual/guide-blocks.js';
import { startKubernetes, type KubernetesCluster } from '../support/kubernetes/cluster.js';
import { findPrograms } from '../support/kubernetes/control-plane.js';
import { ServiceLoad } from '../support/kubernetes/service-load.js';
import { inOwnNetwork } from '../support/network/own-network.js';
import { eventually, STANDSTILL_MS } from '../support/patience.js';
import { bin, newHome, root } from '../support/spawn-seq.js';

const STORY_MS = 30 * 60_000;
const BACKUP = '/mnt/backup';
const SEQUENCERS = '-l app.kubernetes.io/name=seq';
const NODES = '-l app.kubernetes.io/name=redis';
const SETTINGS = '--setting nodeTimeout=1s --setting ttl=5s --setting eager=yes';
const programs = findPrograms();
let cluster: KubernetesCluster;

function block(heading: string, at = 0): string {
  const { body } = blocksIn('docs/KUBERNETES.md').filter((one) => one.heading === heading)[at]!;
  return body.replace('keep=15GiB', `$& ${SETTINGS}`).replace('s3://backups/seq', BACKUP);
}

/** An operator's shell, and the clients of one installation. */
class Site {
  readonly home = newHome();
  token = '';
  private readonly loads: ServiceLoad[];

  constructor(
    private readonly printFlags: string,
    paths: string[],
  ) {
    const urls = (path: string) =>
      cluster.runner.readyAddresses('seq-prod-peers').map((at) => `http://${at}:7070${path}/v1`);
    this.loads = paths.map(
      (path) =>
        new ServiceLoad(
          () => urls(path),
          () => this.token,
        ),
    );
    onTestFinished(async ({ task }) => {
      for (const load of this.loads) load.abort();
      if (task.result?.state === 'fail')
        console.error(
          await this.run('kubectl get pods; for n in 0 1 2; do kubectl logs seq-prod-$n --tail=8 || true; done'),
        );
      await this.run('kubectl delete statefulset,job,pod,pvc,secret,configmap --all');
    }, STANDSTILL_MS);
  }

  run(script: string): Promise<string> {
    const text = script.replaceAll('service print kubernetes', `$& ${this.printFlags}`);
    const env = { HOME: this.home, PATH: `${cluster.bin}:${dirname(process.execPath)}:${PATH}` };
    return output('timeout', [`${(2 * STANDSTILL_MS) / 1000}`, 'bash', '-ec', `cd; ${text}`], env);
  }

  seqctl(line: string, pod = 0): Promise<string> {
    return this.run(`kubectl exec seq-prod-${pod} -c tools -- seqctl ${line}`);
  }

  podIds(selector: string): Promise<string> {
    return this.run(`kubectl get pods ${selector} -o jsonpath={.items[*].metadata.uid}`);
  }

  useToken(folder: string): void {
    this.token = readFileSync(join(this.home, folder, 'http-token'), 'utf8').trim();
  }

  async underLoad(name: string, procedure: () => Promise<unknown>): Promise<void> {
    for (const load of this.loads) load.start();
    await procedure();
    const counts = await Promise.all(this.loads.map((load) => load.stopAndCheck()));
    console.log(`${name}: ${counts.join(' + ')} receipts so far, all in the chain`);
  }

  /** Removes the pods, the volumes of Redis, and those of the given sequencers. */
  async uninstall(...lostStores: number[]): Promise<void> {
    await this.run(`kubectl delete statefulset,pod --all; kubectl delete pvc ${NODES}`);
    for (const at of lostStores) await this.run(`kubectl delete pvc store-seq-prod-${at}`);
  }

  async waitForLog(pod: number, text: string): Promise<void> {
    await expect.poll(() => this.run(`kubectl logs seq-prod-${pod}`), { interval: 500 }).toContain(text);
  }

  async recover(flags = ''): Promise<void> {
    const withFlags = (at: number) => block('Recover', at).replace('cluster recover', `$& ${flags}`);
    const [, digest] = /--confirm (\w+)/.exec(await this.run(withFlags(0)))!;
    await this.run(withFlags(2).replace('DIGEST', digest!));
  }
}

async function reinstallWithFreshFirstPod(site: Site): Promise<void> {
  await site.uninstall(0);
  cluster.runner.delayed.add('seq-prod-1').add('seq-prod-2');
  await site.run('kubectl apply -f seq.yaml');
  await site.waitForLog(0, 'seq-prod-1, seq-prod-2 must also report');
  expect(await site.seqctl('status')).toContain('NOT_INITIALISED');
  cluster.runner.delayed.clear();
  for (const pod of [1, 2]) await site.waitForLog(pod, 'waits:');
  await site.recover();
}

async function rotateSecrets(site: Site): Promise<void> {
  const oldPassword = await site.run('cat secrets/redis-password');
  for (const step of [1, 2, 3]) {
    await site.run(block('Rotate secrets', step) + block('Rotate secrets'));
    if (step === 2) site.useToken('new');
    else await site.run(block('Restart Redis'));
  }
  expect(await site.run(`echo AUTH ${oldPassword.trim()} | kubectl exec -i seq-prod-nodes-0 -- redis-cli`)).toContain(
    'WRONGPASS',
  );
}

async function runProcedures(site: Site, lanes: string): Promise<void> {
  await site.run(block('Install'));
  site.useToken('secrets');
  if (lanes !== '') await site.seqctl(`lane add ${lanes} --timeout 1m`);
  for (const selector of [SEQUENCERS, NODES]) {
    const hosts = await site.run(`kubectl get pods ${selector} -o jsonpath={.items[*].spec.nodeName}`);
    expect(hosts.match(/host-[a-z]/g)!.sort()).toEqual(['host-a', 'host-b', 'host-c']);
  }
  await site.underLoad('apply again', async () => {
    const before = await site.podIds('');
    await site.run(block('Upgrade') + block('Run commands'));
    expect(await site.podIds('')).toBe(before);
  });
  await site.underLoad('reinstall with a fresh pod 0', () => reinstallWithFreshFirstPod(site));
  await site.underLoad('pin', async () => {
    await site.run(block('Pin the cluster'));
    expect(await site.run('kubectl exec seq-prod-0 -- env')).toContain('SEQ_CLUSTER_ID');
  });
  await site.underLoad('scale down', () => site.run(block('Scale down')));
  await site.underLoad('rotate secrets and restart Redis', () => rotateSecrets(site));
  await site.underLoad('reinstall with new Redis volumes', async () => {
    await site.uninstall();
    await site.run('kubectl apply -f seq.yaml; kubectl rollout status statefulset/seq-prod');
  });
  await site.run(`kubectl exec seq-prod-0 -c tools -- rm -rf ${BACKUP}`);
  await site.seqctl(`backup create ${BACKUP} --store /var/lib/seq`);
  await site.uninstall(0, 1);
  await site.underLoad('restore', async () => {
    await site.run(block('Restore'));
    await site.waitForLog(0, 'NOT_INITIALISED');
    await site.recover();
  });
}

/** The name that the guide gives to the image of this build. */
const IMAGE = /seqctl:[\d.]+/.exec(block('Install'))![0];

async function upgradeFromRelease(site: Site, lanes: string): Promise<void> {
  await site.run(
    block('Install')
      .replace('seq service', `${releasedBin(PREVIOUS)} service`)
      .replace(IMAGE, 'seqctl:previous'),
  );
  site.useToken('secrets');
  if (lanes !== '') await site.run(`kubectl exec seq-prod-0 -- seqctl lane add ${lanes} --timeout 1m`);
  const nodes = await site.podIds(NODES);
  await site.underLoad('upgrade', () => site.run(block('Upgrade') + block('Run commands')));
  expect(await site.podIds(NODES)).toBe(nodes);

  const pods = await site.podIds('');
  await site.run('kubectl delete statefulset seq-prod --cascade=orphan');
  await site.run(block('Upgrade').replace('--image', '--volume-size 100Gi $&'));
  expect(await site.podIds('')).toBe(pods);
}

/** Without automatic recovery, a recovery makes running sequencers exit, and none starts on empty nodes. */
async function recoverSeparateLane(site: Site): Promise<void> {
  await site.run(block('Install'));
  site.useToken('secrets');
  await site.underLoad('install', () => site.run(block('Run commands')));
  await site.underLoad('recover beside running sequencers', async () => {
    await site.run('kubectl delete pod seq-prod-nodes-0 seq-prod-nodes-1 --wait=false');
    // A server that is back before the lease ends begins a re-admission, which cannot finish without a quorum.
    await eventually(async () =>
      expect(await site.seqctl('node list || true')).toMatch(/(^r[12]\tOUT\tno \((restarted|admitting)\).*\n){2}/m),
    );
    await site.recover();
    await site.waitForLog(1, 'CLUSTER_RECOVERED');
  });
  await site.underLoad('recover from the volumes', async () => {
    await site.uninstall();
    await site.run('kubectl apply -f seq.yaml');
    for (const pod of [0, 1]) await site.waitForLog(pod, 'the nodes have no data for this lane');
    await site.run(block('Recover', 1));
    await site.recover('--store /tmp/seq-prod-0');
  });
}

async function validateOverlay(site: Site): Promise<void> {
  cpSync(join(root, 'examples/kubernetes'), site.home, { recursive: true });
  await site.run(block('Install').replace(/^kubectl .*/gm, ''));
  await site.run("sed -n 's/^#   //p' kustomization.yaml | grep -v ^kubectl | bash -e");
  const documents = (await site.run('kubectl kustomize .')).split(/^---\n/m);
  expect(documents.find((text) => text.includes('kind: PrometheusRule'))).toContain('alert: SeqNoLeader');
  const builtIn = documents.filter((text) => !text.includes('monitoring.coreos.com')).join('---\n');
  const applied = await site.run(
    `kubectl apply --dry-run=server --validate=strict --warnings-as-errors -o yaml -f - <<'EOF'\n${builtIn}EOF`,
  );
  for (const text of ['storageClassName: fast-ssd', 'name: seq-prod-backup', 'kind: NetworkPolicy'])
    expect(applied).toContain(text);
}

const oneLane = () => new Site('', ['']);
const fleet = () => new Site("--lanes 't-*'", ['/lanes/t-1', '/lanes/t-2']);
const STORIES = Object.entries({
  overlay: () => validateOverlay(oneLane()),
  'one-lane': () => runProcedures(oneLane(), ''),
  fleet: () => runProcedures(fleet(), 't-1 t-2'),
  'separate-lane': () => recoverSeparateLane(new Site('--lane orders --sequencers 2', [''])),
  'one-lane-upgrade': () => upgradeFromRelease(oneLane(), ''),
  'fleet-upgrade': () => upgradeFromRelease(fleet(), 't-1 t-2'),
}).filter(([name]) => process.env['SEQ_TEST_STORY']?.split(',').includes(name) ?? true);

if (programs === null) test.skip('Kubernetes is not available');
else {
  // Building a release needs the network, which the inner run does not have.
  const images = { 'seqctl:previous': builtRelease(PREVIOUS), [IMAGE]: root };
  inOwnNetwork(fileURLToPath(import.meta.url), 'the procedures of KUBERNETES.md', 2 * STORY_MS, () => {
    beforeAll(async () => {
      cluster = await startKubernetes(newHome(), programs, images);
      symlinkSync(bin, join(cluster.bin, 'seq'));
    });
    afterAll(() => cluster.stop());
    test.each(STORIES)('%s', { timeout: STORY_MS }, (_name, story) => story());
  });
}
