// Makes certificates of a private authority with openssl, for servers on 127.0.0.1.
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** For `newKey`. It is generated much faster than the default, an RSA key. */
export const EC_KEY = 'ec -pkeyopt ec_paramgen_curve:P-256';
const RSA_KEY = 'rsa:2048';

/**
 * Makes a new authority: `ca.crt`, and NAME.crt with NAME.key for each name. Returns the directory of the files. The
 * caller removes it.
 */
export function makeCertificates(names: readonly string[]): string {
  const dir = mkdtempSync(join(tmpdir(), 'seq-tls-'));
  makeAuthority(dir, 'ca');
  for (const name of names) makeCertificate(dir, name, { authority: 'ca' });
  return dir;
}

/** Writes NAME.crt and NAME.key of a new authority. */
export function makeAuthority(directory: string, name: string, newKey = RSA_KEY): void {
  openssl(directory, `req -x509 -newkey ${newKey} -nodes -keyout ${name}.key -out ${name}.crt -days 2`, [
    '-subj',
    `/CN=seq test ${name}`,
  ]);
}

export interface Certified {
  authority: string;
  /** subjectAltName: by default 127.0.0.1 and localhost. */
  names?: string;
  /** The openssl options for the time of validity. */
  valid?: string;
  /** It may sign other certificates. */
  isIntermediate?: boolean;
  newKey?: string;
}

/** Writes NAME.crt and NAME.key, signed by that authority. */
export function makeCertificate(directory: string, name: string, options: Certified): void {
  const { authority, names, valid, isIntermediate, newKey = RSA_KEY } = options;
  openssl(directory, `req -newkey ${newKey} -nodes -keyout ${name}.key -out ${name}.csr`, [
    '-subj',
    isIntermediate ? `/CN=seq test ${name}` : '/CN=localhost',
    '-addext',
    isIntermediate ? 'basicConstraints=critical,CA:TRUE' : `subjectAltName=${names ?? 'IP:127.0.0.1,DNS:localhost'}`,
  ]);
  openssl(
    directory,
    `x509 -req -in ${name}.csr -CA ${authority}.crt -CAkey ${authority}.key -CAcreateserial -out ${name}.crt ` +
      `${valid ?? '-days 2'} -copy_extensions copy`,
  );
}

function openssl(cwd: string, words: string, more: string[] = []): void {
  execFileSync('openssl', [...words.split(' '), ...more], { cwd, stdio: 'pipe' });
}
