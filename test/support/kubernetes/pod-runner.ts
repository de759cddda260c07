// Does the work of kubelets, a volume provisioner and cluster DNS for the namespace `default`. Each pod gets a network
// namespace with a new address, each volume is a directory, and the names are in /etc/hosts.
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Container, type ContainerSpec, type Mount } from './container.js';
import type { ControlPlane } from './control-plane.js';

interface Resource {
  metadata: { name: string; uid: string; deletionTimestamp?: string; deletionGracePeriodSeconds?: number };
  data?: Record<string, string>;
}

interface Claim extends Resource {
  spec: { accessModes: string[]; storageClassName?: string; resources: { requests: object } };
}

interface Volume {
  name: string;
  persistentVolumeClaim?: { claimName: string };
  secret?: { secretName: string; defaultMode: number; optional?: boolean; items: { key: string; path: string }[] };
}

interface Pod extends Resource {
  spec: {
    nodeName?: string;
    subdomain?: string;
    restartPolicy: string;
    securityContext: { runAsUser: number; fsGroup: number };
    containers: ContainerSpec[];
    volumes: Volume[];
  };
}

interface RunningPod {
  pod: Pod;
  address: string;
  containers: Container[];
  reportedStatus?: string;
  state: 'running' | 'stopping' | 'stopped';
}

const SYNC_MS = 700;
const HOSTS_BYTES = 4096;

const named = <Item extends Resource>(items: Item[], name?: string): Item | undefined =>
  items.find(({ metadata }) => metadata.name === name);
const decode = (base64: string): string => Buffer.from(base64, 'base64').toString();

export class PodRunner {
  /** Pods of these names are not started, as if their image were still being pulled. */
  readonly delayed = new Set<string>();
  private readonly pods = new Map<string, RunningPod>();
  private claims: Claim[] = [];
  private secrets: Resource[] = [];
  private configMaps: Resource[] = [];
  private started = 0;
  private isStopped = false;
  private readonly finished: Promise<void>;

  /** `images` maps image names to the folders of built packages. */
  constructor(
    private readonly api: ControlPlane,
    private readonly dir: string,
    private readonly images: Record<string, string>,
  ) {
    mkdirSync(join(dir, 'pods'));
    this.finished = this.run();
  }

  /** The addresses of the ready pods of a headless Service. */
  readyAddresses(service: string): string[] {
    return [...this.pods.values()]
      .filter(
        ({ pod, state, containers }) =>
          pod.spec.subdomain === service && state === 'running' && containers.every(({ isReady }) => isReady),
      )
      .map(({ address }) => address);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.finished;
    await Promise.all([...this.pods.values()].flatMap(({ containers }) => containers.map((one) => one.stop(0))));
  }

  private async run(): Promise<void> {
    const logError = (error: unknown): void => appendFileSync(join(this.dir, 'runner.log'), `${String(error)}\n`);
    for (; !this.isStopped; await delay(SYNC_MS)) await this.sync(logError).catch(logError);
  }

  private async sync(logError: (error: unknown) => void): Promise<void> {
    const pods = await this.api.list<Pod>('pods');
    [this.claims, this.secrets, this.configMaps] = await Promise.all([
      this.api.list<Claim>('persistentvolumeclaims'),
      this.api.list<Resource>('secrets'),
      this.api.list<Resource>('configmaps'),
    ]);
    for (const claim of this.claims) await this.provision(claim);
    for (const [uid, { pod, containers }] of this.pods) {
      if (pods.some(({ metadata }) => metadata.uid === uid)) continue;
      this.pods.delete(uid);
      await Promise.all(containers.map((one) => one.stop(0)));
      execFileSync('ip', ['netns', 'del', uid]);
      rmSync(join(this.dir, 'pods', pod.metadata.name));
    }
    for (const pod of pods) if (pod.spec.nodeName) await this.syncPod(pod).catch(logError);
    const names = [...this.pods.values()].map(
      ({ pod, address }) => `${address} ${pod.metadata.name}.${pod.spec.subdomain}.default.svc\n`,
    );
    // The file is mounted in the pods, so it is overwritten in place and never truncated.
    writeFileSync(join(this.dir, 'hosts'), `127.0.0.1 localhost\n${names.join('')}`.padEnd(HOSTS_BYTES, '\n'), {
      flag: 'r+',
    });
  }

  private async provision({ metadata: { name, uid }, spec }: Claim): Promise<void> {
    const path = join(this.dir, uid);
    if (existsSync(path)) return;
    const { accessModes, storageClassName, resources } = spec;
    const claimRef = { namespace: 'default', name, uid };
    await this.api.call('POST', 'persistentvolumes', {
      metadata: { name: uid },
      spec: { accessModes, storageClassName, capacity: resources.requests, claimRef, hostPath: { path } },
    });
    mkdirSync(join(path, 'lost+found'), { recursive: true });
  }

  private async syncPod(pod: Pod): Promise<void> {
    const { name, uid, deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
    const path = `namespaces/default/pods/${name}`;
    const running = this.pods.get(uid);
    if (deletionTimestamp !== undefined) {
      if (running?.state === 'running') {
        running.state = 'stopping';
        void Promise.all(running.containers.map((one) => one.stop(deletionGracePeriodSeconds))).then(
          () => (running.state = 'stopped'),
        );
      }
      if (running?.state !== 'stopping')
        await this.api.call('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } });
      return;
    }
    if (this.delayed.has(name)) return;
    for (const volume of pod.spec.volumes) this.projectSecret(pod, volume);
    if (running === undefined) return this.startPod(pod);
    const status = statusOf(running);
    if (JSON.stringify(status) !== running.reportedStatus)
      await this.api.call('PATCH', `${path}/status`, { metadata: { uid }, status });
    running.reportedStatus = JSON.stringify(status);
  }

  private volumeDir(pod: Pod, { name, persistentVolumeClaim: claim }: Volume): string {
    const dir = join(
      this.dir,
      claim ? named(this.claims, claim.claimName)!.metadata.uid : `${pod.metadata.uid}/volumes/${name}`,
    );
    mkdirSync(dir, { recursive: true });
    return dir;
  }

  private projectSecret(pod: Pod, volume: Volume): void {
    if (volume.secret === undefined) return;
    const { secretName, items, optional, defaultMode } = volume.secret;
    const data = named(this.secrets, secretName)?.data ?? {};
    for (const { key, path } of items) {
      const file = join(this.volumeDir(pod, volume), path);
      const value = data[key];
      if (value === undefined && !optional) throw new Error(`the Secret ${secretName} has no key ${key}`);
      if (value === undefined) rmSync(file, { force: true });
      else if (!existsSync(file) || readFileSync(file, 'utf8') !== decode(value)) {
        writeFileSync(`${file}.new`, decode(value), { mode: defaultMode });
        chownSync(`${file}.new`, 0, pod.spec.securityContext.fsGroup);
        renameSync(`${file}.new`, file);
      }
    }
  }

  private startPod(pod: Pod): void {
    const { name, uid } = pod.metadata;
    const { securityContext, restartPolicy } = pod.spec;
    const address = this.connect(uid);
    const containers = pod.spec.containers.map(
      (spec) =>
        new Container(spec, {
          dir: join(this.dir, uid, spec.name),
          hostname: name,
          network: uid,
          address,
          user: securityContext.runAsUser,
          restartPolicy,
          mounts: this.prepareMounts(pod, spec),
          packageDir: this.images[spec.image],
          readEnv: () => this.readEnv(spec),
        }),
    );
    this.pods.set(uid, { pod, address, containers, state: 'running' });
    symlinkSync(pod.spec.containers[0]!.name, join(this.dir, uid, 'default'));
    symlinkSync(join(this.dir, uid), join(this.dir, 'pods', name));
  }

  /** Creates a network namespace on the bridge, and returns its address. */
  private connect(network: string): string {
    const number = ++this.started;
    const address = `10.244.${1 + Math.floor(number / 250)}.${1 + (number % 250)}`;
    const outside = `netns add ${network}\nlink add pod${number} up master pods type veth peer name eth0 netns ${network}\n`;
    execFileSync('ip', ['-batch', '-'], { input: outside });
    execFileSync('ip', ['-n', network, '-batch', '-'], {
      input: `addr add ${address}/16 dev eth0\nlink set eth0 up\nlink set lo up\n`,
    });
    return address;
  }

  private prepareMounts(pod: Pod, { volumeMounts = [] }: ContainerSpec): Mount[] {
    const mounts = volumeMounts.map(({ name, mountPath, readOnly }) => {
      const from = this.volumeDir(
        pod,
        pod.spec.volumes.find((one) => one.name === name)!,
      );
      // As with fsGroup, root stays the owner of the volume.
      chownSync(from, 0, pod.spec.securityContext.fsGroup);
      chmodSync(from, 0o2775);
      return { from, to: mountPath, isWritable: !readOnly };
    });
    return [...mounts, { from: join(this.dir, 'bucket'), to: '/mnt', isWritable: true }];
  }

  private readEnv({ envFrom = [] }: ContainerSpec): Record<string, string> {
    return Object.fromEntries(
      envFrom.flatMap(({ configMapRef, secretRef }) =>
        configMapRef
          ? Object.entries(named(this.configMaps, configMapRef.name)?.data ?? {})
          : Object.entries(named(this.secrets, secretRef?.name)?.data ?? {}).map(([key, value]): [string, string] => [
              key,
              decode(value),
            ]),
      ),
    );
  }
}

function statusOf({ pod, address, containers }: RunningPod): object {
  const hasSucceeded = pod.spec.restartPolicy !== 'Always' && containers.every(({ exitCode }) => exitCode === 0);
  return {
    phase: hasSucceeded ? 'Succeeded' : 'Running',
    podIP: address,
    conditions: [{ type: 'Ready', status: containers.every(({ isReady }) => isReady) ? 'True' : 'False' }],
    containerStatuses: containers.map(({ spec: { name, image }, isReady, starts, exitCode }) => ({
      name,
      image,
      ready: isReady,
      restartCount: starts - 1,
      state: exitCode === null ? { running: {} } : { terminated: { exitCode } },
    })),
  };
}
