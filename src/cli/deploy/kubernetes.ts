// Kubernetes manifests for the sequencers of this cluster. Plain objects; the caller writes them as YAML.
import { createHash } from 'node:crypto';
import { shellWord } from '../../core/errors/step-lines.js';
import {
  adminOn,
  ask,
  childEnvironment,
  escapeDollars,
  INIT,
  SECRETS,
  STORE,
  TMP,
  type ContainerOptions,
} from './containers.js';
import { nodeBudget, ownNodes } from './kubernetes-nodes.js';
import {
  disruptionBudget,
  formatQuantity,
  headlessService,
  metadataOf,
  restrictedPod,
  statefulSet,
  type Metadata,
} from './kubernetes-parts.js';
import { secretVariables, type Service } from './service.js';

/** A StatefulSet's volume size is immutable, so this default must never change. */
export const DEFAULT_VOLUME_BYTES = 20 * 2 ** 30;

interface KubernetesOptions extends ContainerOptions {
  namespace: string;
  /** The size of each sequencer's volume. */
  volumeBytes: number;
  /** Select the pods of Redis servers that somebody else deploys. Empty: they get no budget. */
  nodeLabels: Record<string, string>;
  /** Image of Redis servers that are printed, too. '': the context names servers that exist. */
  redisImage: string;
  /** Each of these groups gets a StatefulSet beside that of the service's own group. */
  extraGroups: readonly string[];
}

/** The manifests in the order in which they are applied, and comment lines that say what must exist before. */
export function kubernetesFile(service: Service, options: KubernetesOptions) {
  const { namespace, nodeLabels, sequencers } = options;
  const nodes = options.redisImage === '' ? null : ownNodes(service, options);
  const metadata = metadataOf(service, namespace, 'seq');
  const peers = metadataOf(service, namespace, 'seq', '-peers');
  const port = { name: 'http', port: service.http.port, targetPort: 'http' };
  const sets = [undefined, ...options.extraGroups].map((group) => ({ group, own: groupMetadata(metadata, group) }));
  const podNames = sets.flatMap(({ own }) => Array.from({ length: sequencers }, (_, at) => `${own.name}-${at}`));
  // Servers that somebody else deploys may have sequencers that these manifests do not know.
  const initialises = nodes !== null && !('SEQ_CLUSTER_ID' in service.env);
  const data = {
    ...service.env,
    ...nodes?.env,
    ...(initialises && { SEQ_BOOTSTRAP_WITH: podNames.join() }),
    ...secretVariables(service, SECRETS),
    SEQ_HTTP: `0.0.0.0:${service.http.port}`,
    ...adminOn('0.0.0.0', service),
    SEQ_STORE: STORE,
    XDG_CACHE_HOME: TMP,
    ...childEnvironment(service),
  };
  const podOf = (group: string | undefined) => ({
    terminationGracePeriodSeconds: service.stopSeconds + 5,
    ...restrictedPod(service, [sequencerContainer(service, options, group), toolsContainer(service, options)]),
  });
  const manifests = [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data },
    ...(nodes?.manifests ?? []),
    headlessService(peers, port),
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: metadata.labels, ports: [port] } },
    ...sets.map(({ group, own }) =>
      statefulSet(own, {
        replicas: sequencers,
        serviceName: peers.name,
        pod: podOf(group),
        annotations: {
          'kubectl.kubernetes.io/default-container': 'seq',
          // A pod reads the ConfigMap only when it starts, so a changed setting must change the pod template.
          'checksum/config': createHash('sha256').update(JSON.stringify(data)).digest('hex'),
        },
        storage: formatQuantity(options.volumeBytes),
        update: 'RollingUpdate',
      }),
    ),
    // A single sequencer loses nothing by a restart, so it must not block the drain of its host.
    disruptionBudget(metadata, metadata.labels, Math.max(1, sequencers - 1)),
    ...(Object.keys(nodeLabels).length === 0 ? [] : [nodeBudget(service, namespace, nodeLabels)]),
  ];
  return { comments: [...secretCommand(service, namespace), ...(nodes?.comments ?? [])], manifests };
}

/** The common labels put the pods of all groups into the same Services, disruption budget and network policies. */
function groupMetadata(metadata: Metadata, group: string | undefined): Metadata {
  if (group === undefined) return metadata;
  const labels = { ...metadata.labels, 'app.kubernetes.io/component': `group-${group}` };
  return { ...metadata, name: `${metadata.name}-group-${group}`, labels };
}

function secretCommand({ name, secrets }: Service, namespace: string): string[] {
  if (secrets.length === 0) return [];
  const files = secrets.map((secret) => `--from-file=${secret.name}=${shellWord(secret.path)}`).join(' ');
  return [
    '# The secret is not part of this file. Create it first:',
    `# kubectl create secret generic ${name}-secrets -n ${shellWord(namespace)} ${files}`,
  ];
}

/** For `kubectl exec`. When a sequencer exits, as in a recovery, every process of its own container is killed. */
function toolsContainer({ name }: Service, { image }: KubernetesOptions) {
  return {
    name: 'tools',
    image,
    // Process 1 ignores a SIGTERM for which it has no handler.
    command: ['sh', '-c', 'trap "exit 0" TERM; sleep infinity & wait'],
    envFrom: [{ configMapRef: { name } }],
    resources: { requests: { cpu: '10m', memory: '16Mi' }, limits: { memory: '2Gi' } },
    volumeMounts: [{ name: 'store', mountPath: STORE }],
  };
}

function sequencerContainer(service: Service, { image, namespace }: KubernetesOptions, group: string | undefined) {
  const { name, http, adminPort } = service;
  const scheme = http.tls ? 'https' : 'http';
  const live = { path: '/livez', port: adminPort === null ? 'http' : 'admin', scheme: scheme.toUpperCase() };
  const probe = (periodSeconds: number, failureThreshold: number) => ({
    periodSeconds,
    failureThreshold,
    timeoutSeconds: 5,
  });
  return {
    name: 'seq',
    image,
    command: [...INIT, 'seqctl', ...service.args.map(escapeDollars)],
    envFrom: [{ configMapRef: { name } }],
    env: [
      { name: 'SEQ_ID', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
      { name: 'SEQ_ADVERTISE', value: `${scheme}://$(SEQ_ID).${name}-peers.${namespace}.svc:${http.port}` },
      ...(group === undefined ? [] : [{ name: 'SEQ_GROUP', value: group }]),
    ],
    ports: [
      { name: 'http', containerPort: http.port },
      ...(adminPort === null ? [] : [{ name: 'admin', containerPort: adminPort }]),
    ],
    startupProbe: { httpGet: live, ...probe(5, 60) },
    livenessProbe: { httpGet: live, ...probe(10, 3) },
    readinessProbe: { exec: { command: ask(service, '/readyz') }, ...probe(5, 2) },
    // New requests stop coming first. Then SIGTERM drains it.
    lifecycle: { preStop: { exec: { command: ['sleep', '3'] } } },
    resources: { requests: { cpu: '500m', memory: '512Mi' }, limits: { memory: '2Gi' } },
    volumeMounts: [{ name: 'store', mountPath: STORE }],
  };
}
