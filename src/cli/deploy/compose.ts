// A Compose file for the sequencers of this cluster. A plain object; the caller writes it as YAML.
import {
  adminOn,
  ask,
  childEnvironment,
  escapeDollars,
  SECRETS,
  STORE,
  TMP,
  USER,
  type ContainerOptions,
} from './containers.js';
import { backupDirectory, secretVariables, type Service } from './service.js';

/** All sequencers on one machine: it survives the end of a process, not of the machine. */
export function composeFile(service: Service, options: ContainerOptions): object {
  const ids = Array.from(
    { length: options.sequencers },
    (_, at) => `seq-${at < 26 ? String.fromCharCode(97 + at) : at + 1}`,
  );
  const published = service.http.port;
  const backup = escapeDollars(backupDirectory(service) ?? '');
  const backupMounts = backup === '' ? [] : [{ type: 'bind', source: backup, target: backup }];
  return {
    name: service.name,
    services: Object.fromEntries(
      ids.map((id, at) => [
        id,
        {
          image: options.image,
          command: ['seqctl', ...service.args].map(escapeDollars),
          environment: {
            ...Object.fromEntries(Object.entries(service.env).map(([key, value]) => [key, escapeDollars(value)])),
            ...secretVariables(service, SECRETS),
            SEQ_ID: id,
            SEQ_STORE: STORE,
            SEQ_HTTP: `0.0.0.0:${service.http.port}`,
            ...adminOn('127.0.0.1', service),
            SEQ_ADVERTISE: `${service.http.tls ? 'https' : 'http'}://${id}:${service.http.port}`,
            XDG_CACHE_HOME: TMP,
            ...childEnvironment(service),
          },
          ports: [`127.0.0.1:${published + at}:${service.http.port}`],
          volumes: [`${id}:${STORE}`, ...backupMounts],
          secrets: service.secrets.map(({ name }) => name),
          user: `${USER}:${USER}`,
          read_only: true,
          tmpfs: [TMP],
          cap_drop: ['ALL'],
          security_opt: ['no-new-privileges:true'],
          restart: 'unless-stopped',
          init: true,
          stop_grace_period: `${service.stopSeconds}s`,
          healthcheck: {
            test: ['CMD', ...ask(service, '/livez')],
            interval: '10s',
            timeout: '5s',
            retries: 3,
            start_period: '30s',
          },
        },
      ]),
    ),
    volumes: Object.fromEntries(ids.map((id) => [id, {}])),
    ...(service.secrets.length === 0
      ? {}
      : {
          secrets: Object.fromEntries(service.secrets.map(({ name, path }) => [name, { file: escapeDollars(path) }])),
        }),
  };
}
