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

/**
 * Process 1 inherits every orphan, such as a background job of a child that has crashed. Node.js cannot reap those,
 * and a shell does while it waits. A signal interrupts `wait`, so it is repeated. The script has no `$$` and no `$(`,
 * which Kubernetes would expand.
 */
const INIT_SCRIPT =
  '"$@" & pid=$!; for signal in TERM INT HUP; do trap "again=1; kill -s $signal $pid" $signal; done; ' +
  'again=1; while [ "$again" ]; do again=; wait $pid; code=$?; done; exit $code';

/** Precedes a container's command where the runtime offers no init process. */
export const INIT = ['sh', '-c', INIT_SCRIPT, 'init'];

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
