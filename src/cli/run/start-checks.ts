// Predicts how `seq run` would treat the settings of a config file or of a store's last start. A unit does not restart
// after a refusal, so the operator must learn of one before the running sequencer is stopped.
import { readFileSync, statSync } from 'node:fs';
import { isAccessDecided, parseListen } from '../../adapters/http-server/listener/listen.js';
import { mayHoldStore } from '../../adapters/store/files/store-files.js';
import { SeqError } from '../../core/errors/errors.js';
import { isLoopback } from '../../core/net/loopback.js';
import { isLoopbackNode } from '../../core/net/loopback-node.js';
import { isSystemError } from '../../core/base/missing-file.js';
import { decodeSavedText } from '../../core/text/saved-text.js';
import { hasNodeCredentials, type ClusterSettings } from '../cluster/settings.js';
import { setting, type Sources } from '../config/settings.js';
import { isOnDeviceOf } from '../support/process/same-device.js';
import { checkPlannedData } from './data-checks.js';
import { admissionOf, checkHttpAccess } from './settings.js';

export interface PlannedStart {
  /** One context of the config file without any flags or variables, or the last start of a store. */
  sources: Sources;
  /** Undefined for a config file without contexts. */
  cluster: ClusterSettings | undefined;
}

export interface StartForecast {
  /** The errors with which `seq run` would refuse to start. */
  refusals: SeqError[];
  /** What would not prevent the start, but may surprise the operator. */
  warnings: string[];
}

/** Throws what `seq run` would throw, and returns warnings. It writes nothing, and contacts no server. */
type StartCheck = (start: PlannedStart) => string[] | Promise<string[]>;

const REPLACEMENT = '\ufffd';

const START_CHECKS: readonly StartCheck[] = [
  checkHttp,
  checkOpenNodes,
  checkPlannedData,
  checkBackupDevice,
  checkInvalidBytes,
];

export async function forecastStart(start: PlannedStart): Promise<StartForecast> {
  const forecast: StartForecast = { refusals: [], warnings: [] };
  for (const check of START_CHECKS) {
    try {
      forecast.warnings.push(...(await check(start)));
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
      forecast.refusals.push(error);
    }
  }
  return forecast;
}

function checkHttp({ sources, cluster }: PlannedStart): string[] {
  const address = setting(sources, 'http').value;
  const admission = admissionOf(sources);
  if (address === '') {
    const mayGetFlag = sources.lastStart === undefined && cluster !== undefined;
    return mayGetFlag && hasNodeCredentials(cluster) && !isAccessDecided(admission)
      ? [
          'the nodes need credentials, so --http needs --http-token-file, ' +
            '--http-client-ca or --http-anonymous, also on loopback',
        ]
      : [];
  }
  const listen = parseListen(address);
  checkHttpAccess(listen, admission, cluster ?? { nodes: [] });
  const checksHost = isLoopback(listen.host) && !admission.hasTokens && setting(sources, 'http-cert').value === '';
  if (!checksHost || !admission.allowsAnonymous) return [];
  return [
    `--http ${address} answers only to the host names of loopback and of --advertise, also with --http-anonymous; ` +
      'a gateway must send one of them in the Host header',
  ];
}

/** Only the nodes know whether there is a standby, so a lone sequencer without a backup gets no forecast. */
async function checkBackupDevice({ sources }: PlannedStart): Promise<string[]> {
  const store = setting(sources, 'store').value;
  const backup = setting(sources, 'backup').value;
  if (store === '' || backup === '' || setting(sources, 'accept-single-copy').value) return [];
  // The store of a config file may be on another host.
  const isHere = sources.lastStart !== undefined || mayHoldStore(store);
  if (!isHere || !(await isOnDeviceOf(backup, store))) return [];
  return [
    `the backup ${backup} is on the device of the store, so it counts as no second copy; without a standby, ` +
      'seq status warns with SINGLE_COPY once the nodes trim; move the backup, or add --accept-single-copy',
  ];
}

/** A record holds U+FFFD in place of invalid bytes, but that character may also have been typed. */
function checkInvalidBytes({ sources: { lastStart }, cluster }: PlannedStart): string[] {
  const { settings = {}, child } = lastStart ?? {};
  const words = [...Object.values(settings), child?.command ?? '', ...(child?.args ?? [])];
  const passwordFiles = new Set(cluster?.nodes.flatMap((node) => [node.passwordFile, node.sentinel?.passwordFile]));
  const suspects = [
    ...(words.some((word) => word.includes(REPLACEMENT)) ? ['an argument of the last start'] : []),
    ...[...passwordFiles].filter((path) => path !== undefined && readIfAllowed(path).includes(REPLACEMENT)),
  ];
  return suspects.map((what) => `${what} seems not to be valid UTF-8, which seq run refuses; convert it to UTF-8`);
}

/** The file may be on another host, or exist only while a unit runs. */
function readIfAllowed(path: string): string {
  try {
    return statSync(path).isFile() ? decodeSavedText(readFileSync(path)) : '';
  } catch (error) {
    if (isSystemError(error)) return '';
    throw error;
  }
}

/** A store that has run, and a context that names its cluster, need no new cluster. */
function checkOpenNodes({ sources, cluster }: PlannedStart): string[] {
  if (cluster === undefined || sources.lastStart !== undefined || cluster.cluster !== '') return [];
  if (setting(sources, 'allow-open-nodes').value) return [];
  const open = cluster.nodes.filter((node) => !isLoopbackNode(node.url) && !hasNodeCredentials({ nodes: [node] }));
  if (open.length === 0) return [];
  return [
    `there are no credentials for ${open.map(({ url }) => url).join(', ')}; an existing cluster keeps working, but ` +
      'creating one needs a password or --allow-open-nodes',
  ];
}
