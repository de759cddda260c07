// What a sequencer's container looks like, in Compose and in Kubernetes alike: its user, its folders, its probes.
import type { Service } from './service.js';

export interface ContainerOptions {
  image: string;
  sequencers: number;
}

export const STORE = '/var/lib/seq';
export const SECRETS = '/run/secrets';
export const TMP = '/tmp';
export const USER = 65532;

/** Asks this sequencer. `token`: every route but /livez needs it. */
export function ask({ http, adminPort, secrets }: Service, path: string): string[] {
  const token = secrets.some(({ name }) => name === 'http-token');
  const headers = token
    ? `{authorization:'Bearer '+require('fs').readFileSync('${SECRETS}/http-token','utf8').split(/\\s/)[0]}`
    : '{}';
  const module = http.tls ? 'https' : 'http';
  // The certificate names the service, and this is the same container.
  const at = `host:'127.0.0.1',port:${adminPort ?? http.port},path:'${path}'`;
  const options = `{${at},rejectUnauthorized:false,headers:${headers}}`;
  return [
    'node',
    '-e',
    `require('${module}').get(${options},r=>process.exit(r.statusCode===200?0:1)).on('error',()=>process.exit(1))`,
  ];
}

/** Probes show no certificate. So they ask a port that wants none. */
export function adminOn(host: string, { adminPort }: Service): Record<string, string> {
  return adminPort === null ? {} : { SEQ_ADMIN: `${host}:${adminPort}` };
}
