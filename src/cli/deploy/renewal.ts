// A printed service holds a copy of its context. It records its command and a digest of that context, so that it can be
// printed again when the context changes.
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { isAbsolute } from 'node:path';
import { shellWord } from '../../core/errors/step-lines.js';
import { advice, essential, program, seq, type NextStep } from '../../core/errors/steps.js';
import { printable } from '../../core/text/printable.js';
import type { Surroundings } from '../cluster/settings.js';
import { RUN_GROUPS, SETTINGS } from '../support/flags/settings-table.js';
import { serviceName, type Service } from './service.js';
import { isRelativeChild } from './systemd-host.js';

type Sources = Surroundings['sources'];
export type ContextSources = Pick<Sources, 'config' | 'configPath' | 'context'>;

const COMMAND = '# Command: ';
const DIGEST = '# Context: ';
/** The variables that can change a service and hold no secret, besides the settings. */
const ACCESS_VARIABLE =
  /^SEQ_(CLUSTER_ID|((SENTINEL_)?(USERNAME|PASSWORD_FILE)|TLS_(CA|CERT|KEY|SERVER_NAME))(_\d+)?)$/;
const TRUST_VARIABLE = /^(NODE_EXTRA_CA_CERTS|NODE_USE_SYSTEM_CA|SSL_CERT_FILE)$/;
const PASSWORD_VARIABLE = /^SEQ_PASSWORD(?:_COMMAND)?(_\d+)?$/;
const SERVICE_SETTINGS = SETTINGS.filter(
  ({ name, service, group }) => service || group in RUN_GROUPS || name === 'node' || name === 'lane',
);

/** Whether the same command might print another service in another directory. `child` is as it was typed. */
export function dependsOnDirectory(service: Service, sources: Sources, child: readonly string[], cwd: string): boolean {
  // The service has resolved its paths. One that was relative is now inside the directory, unless it had `..`.
  const resolved = JSON.stringify(service);
  const variables = Object.entries(sources.env).filter(([name]) => name.startsWith('SEQ_'));
  return (
    isRelativeChild(child, cwd) ||
    !isAbsolute(sources.configPath) ||
    [cwd, process.cwd()].some((path) => resolved.includes(path)) ||
    JSON.stringify([child, sources.flags, variables, sources.config]).includes('../')
  );
}

/**
 * The comment lines that record a print. `argv` are the arguments after `seq service print`. Without a `directory`, the
 * command still works when the directory of the print has been deleted.
 */
export function recordComments(
  service: Service,
  sources: Sources,
  argv: readonly string[],
  directory: string | undefined,
): string[] {
  const { env, config, configPath, context, flags } = sources;
  const variables = Object.entries(env).flatMap(([name, value]): [string, string][] => {
    if (!value) return [];
    if (ACCESS_VARIABLE.test(name) || SERVICE_SETTINGS.some(({ variable }) => variable === name))
      return [[name, value]];
    // The service reads such a password from a file, so naming that file prints the same service.
    const match = PASSWORD_VARIABLE.exec(name);
    const file = match && service.secrets.find(({ variable }) => variable === `SEQ_PASSWORD_FILE${match[1] ?? ''}`);
    return file ? [[file.variable, file.path]] : [];
  });
  // The service has variables of Node.js only where it needs them to trust a CA.
  const trust = [
    ...Object.entries(service.env),
    ...service.secrets.map(({ variable, path }) => [variable, path] as const),
  ];
  const assignments = Object.entries({
    ...(config && { SEQ_CONFIG: configPath }),
    ...(context && flags['context'] === undefined && { SEQ_CONTEXT: context.name }),
    ...Object.fromEntries(variables),
    ...Object.fromEntries(trust.filter(([name]) => TRUST_VARIABLE.test(name))),
  }).map(([name, value]) => `${name}=${shellWord(value)}`);
  const words = [...assignments, 'seq service print', ...argv.map(shellWord)];
  if (directory !== undefined) words.unshift(`cd ${shellWord(directory)} &&`);
  const lines = [COMMAND + words.join(' ')];
  if (context) lines.push(`${DIGEST}${contextDigest(sources)} in ${shellWord(configPath)}`);
  return lines.map(printable);
}

/** Changes when a value that a service copies does. A password command may hold a secret, so it is left out. */
export function contextDigest({ config, context }: ContextSources): string {
  const settings = { ...config?.settings, ...context?.entry.settings };
  const values = SERVICE_SETTINGS.flatMap(({ fileKey }) =>
    fileKey in settings ? `${fileKey}=${settings[fileKey]}` : [],
  );
  const { nodes, lane, cluster, username, passwordFile, tls } = context?.entry ?? {};
  const text = JSON.stringify(
    [values.sort(), nodes, lane, cluster, username, passwordFile, tls],
    (key, value: unknown) => (key === 'passwordCommand' ? true : value),
  );
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}

export interface Renewal {
  warning: string;
  step: NextStep;
}

/** Undefined if this host has no printed unit of the context, or if that unit is up to date. */
export function findOutdatedUnit(sources: ContextSources, directory = '/etc/systemd/system'): Renewal | undefined {
  if (sources.context === null) return undefined;
  const name = serviceName(sources.context.name);
  const path = `${directory}/${name}.service`;
  const lines = readUnit(path).split('\n');
  if (!lines[0]!.includes(', made by seq ')) return undefined;
  const [command, digest] = [COMMAND, DIGEST].map((start) =>
    lines.find((line) => line.startsWith(start))?.slice(start.length),
  );
  const restart = `run systemctl restart ${name} on one host at a time, the leader last`;
  if (command === undefined)
    return {
      warning:
        `${path} is from an earlier release, so it cannot reload secrets and may have earlier settings; ` +
        'run seq service print systemd again, with its flags and its child',
      step: essential(advice(`on ${hostname()}, print ${path} again with its flags and its child, then ${restart}`)),
    };
  // A unit that was printed from another user's config file says nothing about this one.
  const source = ` in ${shellWord(sources.configPath)}`;
  if (!digest?.endsWith(source) || digest === contextDigest(sources) + source) return undefined;
  return {
    warning:
      `${path} has earlier settings of the context, which a restart would keep; ` +
      `repeat its seq service print as root, then ${restart}`,
    step: essential({
      kind: 'advice',
      text: `renew the unit as root on ${hostname()}`,
      command: program('sh', '-c', `(${command}) > ${path}.new && mv ${path}.new ${path} && systemctl daemon-reload`),
    }),
  };
}

/** For services that this host cannot see. */
export const PRINT_AGAIN: NextStep = advice(
  'a printed unit, Compose file or manifest keeps the earlier settings, so repeat the command at its top',
  seq('service print', { help: true }),
);

function readUnit(path: string): string {
  try {
    return statSync(path).isFile() ? readFileSync(path, 'utf8') : '';
  } catch {
    return '';
  }
}
