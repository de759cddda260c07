// Joins what keeps a sequencer running while certificates, secrets and names change: reloads, expiry and DNS warnings.
import type { CertificateInUse, CertificateSource } from '../../core/net/certificates.js';
import type { HostLog } from '../../core/ports/log.js';
import type { NodePort } from '../../core/ports/ports.js';
import { resolver } from '../../core/net/resolver.js';
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import { atAddress, credentialsRevision, type NodeAddress } from '../cluster/address.js';
import { CertificateWatch } from '../run/certificate-watch.js';
import { NodeLogins } from '../run/node-logins.js';
import { reload, watchTlsFiles, type Reloadable } from '../run/reload.js';
import { watchSecrets } from '../run/secret-watch.js';
import type { RunSettings } from '../run/settings.js';
import type { Cluster } from './open-cluster.js';
import type { RunMachine } from './run-machine.js';

export interface RotationOptions {
  machine: RunMachine;
  settings: RunSettings;
  cluster: Cluster;
  facts: HostFacts;
  log: HostLog;
  http: Reloadable['http'];
  /** The nodes that count now. */
  members(): readonly NodePort[];
}

export interface Rotation {
  certificates(): readonly CertificateInUse[];
  stop(): void;
}

export function startRotation(options: RotationOptions): Rotation | undefined {
  const { machine, settings, cluster, facts, log, http, members } = options;
  const { network, clock } = machine;
  if (network === undefined) return undefined;
  const { files, backup } = settings;
  const { addresses } = cluster;
  const addressOf = (id: string): NodeAddress => addresses.find((one) => one.id === id) ?? addresses[0]!;
  const ofNode = ({ id, url }: NodePort): Promise<CertificateSource[]> =>
    network.nodeCertificates({ ...atAddress(addressOf(id), url), id });
  const ofBackup = async (): Promise<CertificateSource[]> =>
    (backup?.target.startsWith('s3://') && machine.optionalParts?.s3Certificates()) || [];
  const read = async (): Promise<CertificateSource[]> => [
    ...(await Promise.all([...members().map(ofNode), ofBackup()])).flat(),
    ...files.certificates(),
  ];
  const watch = new CertificateWatch({ clock, log, facts, read });
  const onReloaded = (): void => void watch.check();
  const reloadable = { files, http, nodes: addresses, log, followMovedNames: network.followMovedNames, onReloaded };
  machine.onHangup(() => void reload(reloadable));
  const onUnusedSignal = (): void =>
    log.line('info', 'SIGUSR2 ignored; SIGHUP reloads secrets, and SIGTERM stops the sequencer', { event: 'hangup' });
  process.on('SIGUSR2', onUnusedSignal);
  const stopWatchingFiles = watchTlsFiles(reloadable);
  const logins = new NodeLogins(credentialsRevision);
  const findProblems = async (): Promise<Error[]> => {
    const ofNodes = await Promise.all(members().map(async ({ id }) => (await addressOf(id).findProblems?.()) ?? []));
    return [...files.tlsProblems, ...ofNodes.flat(), ...(await logins.findProblems(members()))];
  };
  const stopWatchingSecrets = watchSecrets({ clock, log, facts, findProblems });
  resolver.onProblem = (host, message) => log.line('warn', message, { event: 'dns', host }, `dns ${host}`);
  onReloaded();
  return {
    certificates: () => watch.inUse,
    stop() {
      resolver.onProblem = undefined;
      process.off('SIGUSR2', onUnusedSignal);
      stopWatchingFiles();
      stopWatchingSecrets();
      watch.stop();
    },
  };
}
