// What the manifests of sequencers and of Redis servers share: names, hardening, spreading over hosts, budgets.
import { SECRETS, TMP, USER } from './containers.js';
import type { Service } from './service.js';

type Labels = Record<string, string>;

export interface Metadata {
  name: string;
  namespace: string;
  labels: Labels;
}

/** `part` is the program in the pods. Selectors tell the parts of one cluster apart by it. */
export function metadataOf({ name }: Service, namespace: string, part: string, suffix = ''): Metadata {
  const labels = { 'app.kubernetes.io/name': part, 'app.kubernetes.io/instance': name };
  return { name: `${name}${suffix}`, namespace, labels };
}

/** A pod that meets the Pod Security Standard "restricted". Each container has the secrets and a /tmp. */
export function restrictedPod(
  service: Service,
  containers: { volumeMounts?: object[]; [field: string]: unknown }[],
  volumes: object[] = [],
): object {
  const files = service.secrets.map(({ name }) => name);
  const hasSecrets = files.length > 0;
  return {
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: USER,
      runAsGroup: USER,
      fsGroup: USER,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: containers.map((container) => ({
      ...container,
      securityContext: {
        allowPrivilegeEscalation: false,
        readOnlyRootFilesystem: true,
        capabilities: { drop: ['ALL'] },
      },
      volumeMounts: [
        ...(container.volumeMounts ?? []),
        { name: 'tmp', mountPath: TMP },
        ...(hasSecrets ? [{ name: 'secrets', mountPath: SECRETS, readOnly: true }] : []),
      ],
    })),
    volumes: [
      ...volumes,
      { name: 'tmp', emptyDir: {} },
      ...(hasSecrets ? [secretVolume('secrets', `${service.name}-secrets`, files)] : []),
    ],
  };
}

export function secretVolume(
  name: string,
  secretName: string,
  files: string[],
  options: { optional?: true } = {},
): object {
  return {
    name,
    secret: { secretName, ...options, defaultMode: 0o440, items: files.map((key) => ({ key, path: key })) },
  };
}

/** A size as Kubernetes writes it, rounded up to a mebibyte. */
export function formatQuantity(bytes: number): string {
  const mebibytes = Math.ceil(bytes / 2 ** 20);
  return mebibytes % 1024 === 0 ? `${mebibytes / 1024}Gi` : `${mebibytes}Mi`;
}

interface PodSet {
  replicas: number;
  serviceName: string;
  pod: object;
  annotations?: Labels;
  storage: string;
  /** A rolling update takes its first pod although another one is not ready, and no disruption budget stops it. */
  update: 'RollingUpdate' | 'OnDelete';
}

/** Pods that keep their names and their volume `store`. Two on one host would fail together, so each has its own. */
export function statefulSet(
  metadata: Metadata,
  { replicas, serviceName, pod, annotations, storage, update }: PodSet,
): object {
  const selector = { matchLabels: metadata.labels };
  const apart = [{ labelSelector: selector, topologyKey: 'kubernetes.io/hostname' }];
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart } };
  // A strict rule would leave pods pending on hosts without a zone label, or where their volumes already share a zone.
  const topologySpreadConstraints = [
    {
      maxSkew: 1,
      topologyKey: 'topology.kubernetes.io/zone',
      whenUnsatisfiable: 'ScheduleAnyway',
      labelSelector: selector,
    },
  ];
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata,
    spec: {
      replicas,
      serviceName,
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: update },
      selector,
      template: {
        metadata: { labels: metadata.labels, ...(annotations && { annotations }) },
        spec: { affinity, topologySpreadConstraints, ...pod },
      },
      volumeClaimTemplates: [
        { metadata: { name: 'store' }, spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } } },
      ],
    },
  };
}

/** Gives each pod a DNS name, also while it is not ready: the others must reach it before it can become ready. */
export function headlessService(metadata: Metadata, port: object): object {
  const spec = { clusterIP: 'None', publishNotReadyAddresses: true, selector: metadata.labels, ports: [port] };
  return { apiVersion: 'v1', kind: 'Service', metadata, spec };
}

/** `margin`: how many of the pods may fail. A margin above one keeps one back for a failure that nobody planned. */
export function disruptionBudget(metadata: Metadata, matchLabels: Labels, margin: number): object {
  const spec = { maxUnavailable: margin > 1 ? margin - 1 : margin, selector: { matchLabels } };
  return { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec };
}
