// What a sequencer's container looks like, in Compose and in Kubernetes alike: its user, its folders, its probes.
import { hasChild, type Service } from './service.js';

export interface ContainerOptions {
  image: string;
  sequencers: number;
}

export const STORE = '/var/lib/seq';
export const SECRETS = '/run/secrets';
export const TMP = '/tmp';
export const USER = 65532;

/** The user has no home in the image, and many programs need one that they can write. */
export function childEnvironment(service: Service): Record<string, string> {
  return hasChild(service) ? { HOME: TMP } : {};
}

/** Compose and Kubernetes expand variables in these texts, and both read `$$` as one dollar sign. */
export function escapeDollars(text: string): string {
  return text.replaceAll('$', '$$$$');
}

/** The first word that is not in a comment line, as the sequencer reads its token file. */
const FIRST_TOKEN = String.raw`match(/^\s*([^#\s]\S*)/m)[1]`;

/** Asks this sequencer. Every route but /livez needs the token. */
export function ask({ http, adminPort, secrets }: Service, path: string): string[] {
  const token = path !== '/livez' && secrets.some(({ name }) => name === 'http-token');
  const headers = token
    ? `{authorization:'Bearer '+require('fs').readFileSync('${SECRETS}/http-token','utf8').${FIRST_TOKEN}}`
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
