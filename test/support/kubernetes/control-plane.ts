// A real etcd, API server, controller manager and scheduler. The ports are fixed, so it needs a network namespace.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { openSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { condaTool } from '../../../scripts/conda-tools.mjs';
import { eventually } from '../patience.js';

export type Programs = Record<'server' | 'kubectl' | 'etcd', string>;

const API = 'https://127.0.0.1:6443';
const ETCD = 'http://127.0.0.1:2379';
const CONTROLLERS = 'statefulset,job,disruption,serviceaccount,garbagecollector,persistentvolume-binder,pvc-protection';
const HOST_ZONES = ['a', 'a', 'a', 'b', 'c'];

/** Null where conda-forge is not available. */
export function findPrograms(): Programs | null {
  const server = condaTool('kubernetes-server', 'kube-apiserver');
  const kubectl = condaTool('kubernetes-client', 'kubectl');
  const etcd = condaTool('etcd', 'etcd');
  return server && kubectl && etcd ? { server, kubectl, etcd } : null;
}

export class ControlPlane {
  readonly kubeconfig: string;
  private readonly certificate: string;
  private readonly processes: ChildProcess[] = [];

  constructor(private readonly dir: string) {
    this.kubeconfig = join(dir, 'kubeconfig');
    this.certificate = join(dir, 'api/apiserver.crt');
  }

  async start({ server, etcd }: Programs): Promise<void> {
    this.writeCredentials();
    this.spawn(
      etcd,
      `--listen-client-urls=${ETCD} --advertise-client-urls=${ETCD} --listen-peer-urls=http://127.0.0.1:2380 --unsafe-no-fsync`,
    );
    this.spawn(
      server,
      `--etcd-servers=${ETCD} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none
      --cert-dir=api --token-auth-file=users.csv --service-account-issuer=test --service-account-key-file=accounts.key
      --service-account-signing-key-file=accounts.key --service-cluster-ip-range=10.96.0.0/24
      --disable-admission-plugins=TaintNodesByCondition`,
    );
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await eventually(() => this.call('PATCH', 'namespaces/default', { metadata: { labels } }));
    const common = `--kubeconfig=${this.kubeconfig} --leader-elect=false --secure-port=0`;
    this.spawn(join(dirname(server), 'kube-scheduler'), common);
    this.spawn(
      join(dirname(server), 'kube-controller-manager'),
      `${common} --controllers=${CONTROLLERS} --pvclaimbinder-sync-period=2s`,
    );
    for (const [at, zone] of HOST_ZONES.entries()) await this.addHost(`host-${zone}${at}`, zone);
    await eventually(() => this.call('GET', 'namespaces/default/serviceaccounts/default'));
  }

  /** A request below /api/v1. */
  call<Reply>(method: string, path: string, body?: object): Promise<Reply> {
    const payload = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      authorization: 'Bearer test',
      'content-type': method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(payload),
    };
    return new Promise((resolve, reject) => {
      request(`${API}/api/v1/${path}`, { method, headers, ca: readFileSync(this.certificate) }, (response) => {
        text(response).then(
          (reply) => (response.statusCode! < 300 ? resolve(JSON.parse(reply) as Reply) : reject(new Error(reply))),
          reject,
        );
      })
        .on('error', reject)
        .end(payload);
    });
  }

  async list<Item>(resource: string): Promise<Item[]> {
    return (await this.call<{ items: Item[] }>('GET', `namespaces/default/${resource}`)).items;
  }

  stop(): void {
    for (const child of this.processes) child.kill('SIGKILL');
  }

  private writeCredentials(): void {
    execFileSync('openssl', ['genrsa', '-out', join(this.dir, 'accounts.key'), '2048'], { stdio: 'ignore' });
    writeFileSync(join(this.dir, 'users.csv'), 'test,admin,1,system:masters\n');
    const config = {
      clusters: [{ name: 'test', cluster: { server: API, 'certificate-authority': this.certificate } }],
      users: [{ name: 'test', user: { token: 'test' } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    writeFileSync(this.kubeconfig, JSON.stringify({ apiVersion: 'v1', kind: 'Config', ...config }));
  }

  private async addHost(name: string, zone: string): Promise<void> {
    await this.call('POST', 'nodes', {
      metadata: { name, labels: { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': zone } },
      status: { capacity: { cpu: '16', memory: '64Gi', pods: '100' }, conditions: [{ type: 'Ready', status: 'True' }] },
    });
  }

  private spawn(program: string, flags: string): void {
    const log = openSync(join(this.dir, 'control-plane.log'), 'a');
    this.processes.push(spawn(program, flags.split(/\s+/), { cwd: this.dir, env: {}, stdio: ['ignore', log, log] }));
  }
}
