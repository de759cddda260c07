// How the S3 client is set up. The SDK reads credentials, endpoint and most other settings by itself, from the
// environment and the profile. This file only gives other servers than Amazon's suitable defaults, and adds the shared
// settings that this SDK leaves out. A value that the operator has set always wins.
import { readFile } from 'node:fs/promises';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import type { S3ClientConfig } from '@aws-sdk/client-s3';
import { isIP } from 'node:net';
import { loadConfig, loadSharedConfigFiles } from '@smithy/core/config';
import { tryHandshake, type CertificateSource } from '../../core/net/certificates.js';
import { LastValid } from '../../core/net/last-valid.js';
import { caFault } from '../../core/net/pem.js';
import { installResolver } from '../../core/net/resolver.js';
import { baseUrlProblem } from '../../core/net/base-url.js';
import { hostPartOf } from '../../core/text/address.js';

const CONNECT_MS = 10_000;
/** The longest silence of an open connection. */
const SILENCE_MS = 30_000;
export const CONNECTIONS = 128;

export interface S3Settings {
  client: S3ClientConfig;
  /** The SDK sends no checksum, and a bucket with Object Lock takes no object without one. */
  needsMd5: boolean;
  /** The operator has chosen the number of attempts. */
  hasAttempts: boolean;
}

/** The first of the variables that is set, else the key of the profile. */
async function setting(variables: string[], key?: string): Promise<string | undefined> {
  const value = await loadConfig<string | null>({
    environmentVariableSelector: (env) => variables.map((name) => env[name]).find(Boolean),
    configFileSelector: (profile) => (key === undefined ? undefined : profile[key]),
    default: null,
  })();
  return value ?? undefined;
}

/** Undefined: the server is Amazon's. */
async function ownEndpoint(): Promise<string | undefined> {
  const ignored = await setting(['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'], 'ignore_configured_endpoint_urls');
  if (ignored === 'true') return undefined;
  const url = await loadConfig<string>({
    environmentVariableSelector: (env) => env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'] || undefined,
    configFileSelector: (profile, sections) =>
      sections?.[`services.${profile['services']}`]?.['s3.endpoint_url'] || profile['endpoint_url'],
    default: '',
  })();
  if (url === '') return undefined;
  // The errors of the SDK quote the address, and the failure of a backup is published on the nodes.
  if (baseUrlProblem(url) === undefined) return url;
  throw new Error(`the S3 endpoint "${hostPartOf(url)}" is not http://HOST[:PORT] or https://HOST[:PORT]`);
}

const bundles = new LastValid();

async function trustedAuthorities(): Promise<Buffer | undefined> {
  const bundle = await setting(['AWS_CA_BUNDLE'], 'ca_bundle');
  if (bundle === undefined) return undefined;
  return bundles.read(
    bundle,
    () => readFile(bundle),
    (pem) => (caFault(pem) === undefined ? undefined : new Error(`${bundle} is not a complete CA file`)),
  );
}

/** The certificates of an endpoint that the operator has set. Amazon renews its own. */
export async function s3Certificates(): Promise<CertificateSource[]> {
  const url = (await ownEndpoint().catch(() => undefined)) ?? '';
  if (!url.startsWith('https:') || !URL.canParse(url)) return [];
  const { hostname, port, host: source } = new URL(url);
  const host = hostname.replace(/[[\]]/g, '');
  const ca = await trustedAuthorities().catch(() => undefined);
  const handshake = await tryHandshake({
    host,
    port: Number(port || 443),
    ca,
    ...(isIP(host) === 0 && { servername: host }),
  });
  return [{ use: 'backup', source, ...handshake }];
}

/** `signal` ends every request. */
export async function s3Settings(signal: AbortSignal): Promise<S3Settings> {
  installResolver();
  // The SDK caches the files of profiles for the life of the process, and their keys are rotated.
  await loadSharedConfigFiles({ ignoreCache: true });
  const isOwnServer = (await ownEndpoint()) !== undefined;
  const region = (await setting(['AWS_REGION'], 'region')) ?? (await setting(['AWS_DEFAULT_REGION']));
  const style = await setting([], 's3.addressing_style');
  const sent = await setting(['AWS_REQUEST_CHECKSUM_CALCULATION'], 'request_checksum_calculation');
  const checked = await setting(['AWS_RESPONSE_CHECKSUM_VALIDATION'], 'response_checksum_validation');
  // The sockets get the signal, because the SDK builds its chain of middleware anew for each request that has one.
  const agent = { keepAlive: true, maxSockets: CONNECTIONS, signal };
  const client: S3ClientConfig = {
    // Other servers seldom have a host name for each bucket, a region, or Amazon's newer checksums.
    forcePathStyle: style === 'path' || (isOwnServer && style !== 'virtual'),
    cacheMiddleware: true,
    requestHandler: {
      connectionTimeout: CONNECT_MS,
      socketTimeout: SILENCE_MS,
      httpAgent: new HttpAgent(agent),
      httpsAgent: new HttpsAgent({ ...agent, ca: await trustedAuthorities() }),
    },
  };
  if (region !== undefined || isOwnServer) client.region = region ?? 'us-east-1';
  if (isOwnServer && sent === undefined) client.requestChecksumCalculation = 'WHEN_REQUIRED';
  if (isOwnServer && checked === undefined) client.responseChecksumValidation = 'WHEN_REQUIRED';
  return {
    client,
    needsMd5: sent === undefined ? isOwnServer : sent.toUpperCase() === 'WHEN_REQUIRED',
    hasAttempts: (await setting(['AWS_MAX_ATTEMPTS'], 'max_attempts')) !== undefined,
  };
}
