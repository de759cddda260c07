// The HTTP server of `seq run`: it listens, finds the address to announce, and watches whether the leaders of its lanes
// can be reached.
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import type { LaneDirectory } from '../../core/host/directory.js';
import type { HostServer } from '../../core/host/ports.js';
import type { SeqLog } from '../../adapters/log/log.js';
import type { CertificateInUse } from '../../core/net/certificates.js';
import type { NodePort } from '../../core/ports/ports.js';
import type { Listen } from '../../adapters/http-server/listener/listen.js';
import { startHttpServer, type HttpServer } from '../../adapters/http-server/server.js';
import { advertisedUrl } from '../../adapters/http-server/listener/advertised-url.js';
import { clusterReader } from '../../adapters/http-server/metrics/cluster-reading.js';
import { FleetReader } from '../../adapters/http-server/metrics/fleet-reading.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import type { Cluster } from './open-cluster.js';
import type { RunSettings } from '../run/settings.js';
import { watchLeaders } from '../../adapters/http-server/watch-leaders.js';
import { watchTokens } from '../../adapters/http-server/auth/watch-tokens.js';
import { servedLanes } from '../../adapters/http-server/lanes.js';

/** While there is no leader, a request is kept as long as a dead leader's lease and a takeover last. */
const HOLD_BEYOND_LEASE_MS = 1000;
const HOLD_LIMIT_MS = 10_000;

export interface RunServerOptions {
  settings: RunSettings;
  listen: Listen;
  cluster: Cluster;
  facts: HostFacts;
  log: SeqLog;
  lanes: LaneDirectory;
  members(): readonly NodePort[];
  certificates(): readonly CertificateInUse[];
}

export async function startRunServer(options: RunServerOptions): Promise<HostServer & HttpServer> {
  const { settings, listen, cluster, facts, log, lanes, members, certificates } = options;
  const { timing, files, admin, allowsAnonymous, version } = settings;
  const apis = () => (lanes.only ? [lanes.only] : servedLanes(lanes).map(({ api }) => api));
  const fleet = lanes.only ? undefined : new FleetReader(await laneAccess(cluster), lanes);
  const http = await startHttpServer({
    lanes,
    listen,
    metrics: { version, certificates, readCluster: clusterReader(cluster, members, facts, lanes, fleet) },
    bounds: { holdMs: Math.min(timing.ttlMs + HOLD_BEYOND_LEASE_MS, HOLD_LIMIT_MS) },
    ...(files.tokens === undefined
      ? {}
      : { tokens: () => files.tokens!.current(), pendingTokens: () => files.tokens!.pendingChange() }),
    ...(files.certificate ? { tls: files.certificate } : {}),
    ...(admin ? { admin } : {}),
    allowsAnonymous,
    advertise: settings.advertise,
    peerToken: () => files.token,
    outgoingTls: () => files.outgoing,
    facts,
    log,
  });
  const nodes = cluster.addresses.map(({ url }) => url);
  const { url, warning } = await advertisedUrl(settings.advertise, listen, http.url, nodes);
  if (warning !== '') log.line('warn', warning, { url: http.url });
  else if (url !== http.url) log.line('info', `other sequencers reach this one at ${url}`, { advertised: url });
  log.line('info', `listening on ${http.url}`, { url: http.url });
  if (http.adminUrl !== '')
    log.line('info', `serving only health checks and metrics on ${http.adminUrl}`, { admin: http.adminUrl });
  const stopWatching = watchLeaders(settings, apis, facts, log);
  const stopWatchingTokens = files.tokens && watchTokens(files.tokens, log, facts);
  const close = (): Promise<void> => {
    stopWatching();
    stopWatchingTokens?.();
    return http.close();
  };
  return { ...http, url, close };
}
