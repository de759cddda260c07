// Checks the address on which the HTTP server is to listen. Everybody who reaches the port could put items into the
// chain, so it needs tokens or a client CA beyond loopback, and also on loopback if the nodes need credentials. An
// unsafe address is refused before anything is bound (exit 78).
import { foreignCertificateFormat } from '../../../core/net/certificate-format.js';
import { advice, program } from '../../../core/errors/steps.js';
import { SeqError } from '../../../core/errors/errors.js';
import { hostPartOf } from '../../../core/text/address.js';
import { isLoopback } from '../../../core/net/loopback.js';
import type { SecretFiles } from '../../../core/ports/secret-files.js';
import { directFiles } from '../auth/direct-files.js';

export interface Listen {
  host: string;
  port: number;
}

/**
 * `HOST:PORT`, `[::1]:PORT`, `:PORT` or `PORT` (the last two mean 127.0.0.1). Port 0 asks for any free one. Throws
 * SeqError 78.
 */
export function parseListen(text: string, flag = '--http'): Listen {
  const match =
    /^(?:\[([0-9a-fA-F:.]+)\]|([\p{L}\p{N}._-]*)):(\d{1,5})$/u.exec(text) ??
    (/^\d{1,5}$/.test(text) ? [text, undefined, '', text] : null);
  const port = match ? Number(match[3]) : NaN;
  const host = match ? (match[1] ?? (match[2] === '' ? '127.0.0.1' : match[2])) : undefined;
  if (host === undefined || !(port <= 65535)) {
    throw new SeqError({
      code: 'HTTP_ADDRESS',
      message: `${flag} ${JSON.stringify(hostPartOf(text))} is not HOST:PORT`,
      why:
        'the address must be a host (or nothing, for loopback), a colon and a port from 0 to 65535; put IPv6 ' +
        'addresses in brackets',
      changed: 'nothing',
      next: [advice(`${flag} 127.0.0.1:7070`)],
    });
  }
  return { host, port };
}

/** The form that `parseListen` reads. */
export function formatListen({ host, port }: Listen): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** How a server decides whom it serves. Its own certificate is not among them, because it identifies no caller. */
export interface Admission {
  hasTokens: boolean;
  hasClientCa: boolean;
  /** `--http-anonymous`. */
  allowsAnonymous: boolean;
}

/** Throws SeqError 78 HTTP_NOT_LOOPBACK when a wider address would serve anonymous callers without being told to. */
export function checkListen(listen: Listen, admission: Admission, flag = '--http'): void {
  if (isLoopback(listen.host) || isAccessDecided(admission)) return;
  const exposure = flag === '--http' ? 'put items into the chain and read it' : 'read the names of lanes and callers';
  throw new SeqError({
    code: 'HTTP_NOT_LOOPBACK',
    message: `${flag} ${formatListen(listen)} is not a loopback address, and callers are not authenticated`,
    why: `without a token file or a client CA, anyone who reaches this port could ${exposure}, even over TLS`,
    changed: 'nothing',
    next: [
      advice('add --http-token-file FILE (secrets that callers send as bearer tokens), or --http-client-ca FILE'),
      advice(`or listen on loopback: ${flag} 127.0.0.1:${listen.port}`),
      advice('or, if only a gateway that authenticates callers can reach the port, add --http-anonymous'),
    ],
  });
}

/** Throws SeqError 78 HTTP_UNPROTECTED when the port would give every local user what the nodes' credentials guard. */
export function requireAuthentication(listen: Listen, admission: Admission): void {
  if (isAccessDecided(admission)) return;
  throw new SeqError({
    code: 'HTTP_UNPROTECTED',
    message: `the nodes need credentials, but --http ${formatListen(listen)} would ask its callers for none`,
    why: 'every user and program on this host could read the items and submit new ones',
    changed: 'nothing',
    next: [
      advice('add --http-token-file FILE (secrets that callers send as bearer tokens), or --http-client-ca FILE'),
      advice('or, if everybody on this host may do that, add --http-anonymous (SEQ_HTTP_ANONYMOUS=true)'),
    ],
  });
}

/** Whether callers are authenticated, or the operator has stated that they need not be. */
export function isAccessDecided({ hasTokens, hasClientCa, allowsAnonymous }: Admission): boolean {
  return hasTokens || hasClientCa || allowsAnonymous;
}

/** Throws SeqError 78. */
export function readCaFile(path: string, files: SecretFiles = directFiles): string {
  let bytes: Buffer;
  try {
    bytes = files.read(path);
  } catch (error) {
    throw new SeqError({
      code: 'CERTIFICATE_UNREADABLE',
      message: `the certificate file ${path} cannot be read`,
      why: (error as Error).message,
      changed: 'nothing',
      next: [program('ls', '-l', path)],
      cause: error,
    });
  }
  const foreign = foreignCertificateFormat(bytes, path);
  if (foreign === undefined) return bytes.toString();
  const message = `the certificate file ${path} cannot be used`;
  throw new SeqError({ code: 'CERTIFICATE_UNREADABLE', message, changed: 'nothing', ...foreign });
}

/** Turns an error of listening into an error for the operator. */
export function listenError(listen: Listen, error: unknown, flag = '--http'): SeqError {
  const code = (error as { code?: string }).code ?? '';
  const at = `${formatListen(listen)}`;
  if (code === 'EADDRINUSE') {
    return new SeqError({
      code: 'PORT_IN_USE',
      message: `${flag} ${at}: the port is in use`,
      why: 'another process listens there',
      changed: 'nothing',
      next: [
        program('ss', '-ltnp', `sport = :${listen.port}`),
        advice(`${flag} ${formatListen({ ...listen, port: 0 })} (any free port)`),
      ],
      cause: error,
    });
  }
  return new SeqError({
    code: 'HTTP_ADDRESS',
    message: `${flag} ${at}: cannot listen there`,
    why: (error as Error).message,
    changed: 'nothing',
    next: [advice('choose an address of this machine and a port that this user may bind (above 1023)')],
    cause: error,
  });
}
