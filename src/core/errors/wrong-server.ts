// The causes for an address at which something other than the expected server responds. As with the causes of TLS, the
// text ends with a code, because heartbeats and bundles keep a cause only as text. Pure.
import { advice, type NextStep } from './steps.js';

const SERVERS = {
  SERVER_IS_HTTP: "it is an HTTP server, such as a sequencer's --http port",
  SERVER_IS_SSH: 'it is an SSH server',
  SERVER_IS_NATS: 'it is a NATS server',
  SERVER_IS_MEMCACHED: 'it is a Memcached server',
  SERVER_IS_MYSQL: 'it is a MySQL or MariaDB server',
  SERVER_IS_POSTGRES: 'it is a PostgreSQL server',
  SERVER_IS_NOT_REDIS: 'the server does not speak the Redis protocol',
  SERVER_IS_SENTINEL: 'it is a Redis Sentinel, which stores no data',
  SERVER_IS_NOT_SENTINEL: 'it is a Redis server, not a Sentinel',
  SENTINEL_LACKS_MASTER: 'the Sentinel monitors no master of that name',
  SENTINEL_REFUSES_LOGIN: 'the Sentinel requires a password of its own, or rejects this one',
} as const;

export type WrongServer = keyof typeof SERVERS;

/** The first bytes with which these servers greet, or reply to a command of Redis. */
const FIRST_BYTES: readonly [RegExp, WrongServer][] = [
  [/^HTTP\/\d|^<(!doctype|html)/i, 'SERVER_IS_HTTP'],
  [/^SSH-\d/, 'SERVER_IS_SSH'],
  [/^INFO \{/, 'SERVER_IS_NATS'],
  [/^ERROR\r\n/, 'SERVER_IS_MEMCACHED'],
  [/^..\0\0\n\d+\.\d/s, 'SERVER_IS_MYSQL'],
];

export function recogniseServer(firstBytes: Buffer): WrongServer | undefined {
  const text = firstBytes.toString('latin1', 0, 32);
  return FIRST_BYTES.find(([pattern]) => pattern.test(text))?.[1];
}

export function wrongServerCause(server: WrongServer): string {
  return `${SERVERS[server]} (${server})`;
}

export function wrongServerIn(cause: string): WrongServer | undefined {
  return (Object.keys(SERVERS) as WrongServer[]).find((code) => cause.includes(`(${code})`));
}

/** Undefined unless the cause says that the node's address leads to the wrong server. */
export function correctAddressStep(url: string, cause: string): NextStep | undefined {
  const server = wrongServerIn(cause);
  if (server === undefined) return undefined;
  const hostAndPort = /^\w+:\/\/(?:[^@/]*@)?([^/?,]+)/.exec(url)?.[1] ?? 'HOST:PORT';
  const listMasters = 'the command SENTINEL MASTERS lists the names';
  switch (server) {
    case 'SERVER_IS_SENTINEL':
      return advice(`write that node as sentinel://${hostAndPort}/MASTER with the name of its master; ${listMasters}`);
    case 'SERVER_IS_NOT_SENTINEL':
      return advice(`write that node as redis://${hostAndPort}, or use the port of a Sentinel, 26379 by default`);
    case 'SENTINEL_LACKS_MASTER':
      return advice(`correct the name of the master in ${url}; ${listMasters}`);
    case 'SENTINEL_REFUSES_LOGIN':
      return advice(
        "give the Sentinels' password in SEQ_SENTINEL_PASSWORD_FILE, and any user in SEQ_SENTINEL_USERNAME " +
          '(or as sentinel.passwordFile and sentinel.username in the context)',
      );
    default:
      return advice(`replace ${url} with the address of a Redis server, whose port is 6379 by default`);
  }
}
