// What sequencers need to reach the nodes of a chaos run: a user with a password and, over TLS, a certificate to trust.
// All of it is in files that every process reads, so one that starts during a rotation gets the present state.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const USER = 'seq';

/** Gives commands to every server that runs, and resolves when each has carried them out. */
export type TellServers = (commands: string[][]) => Promise<void>;

export class Credentials {
  private password = '';
  /** PEM. It signs itself, so each rotation changes the authority, too. */
  private certificate = '';

  /** Nothing is written before the first `introduce`. */
  constructor(
    private readonly directory: string,
    readonly tls: boolean,
  ) {}

  get env(): Record<string, string> {
    const trust = this.tls && { SEQ_TLS_CA: this.path('trusted.pem') };
    return { SEQ_USERNAME: USER, SEQ_PASSWORD_FILE: this.path('password'), SEQ_HTTP_ANONYMOUS: 'true', ...trust };
  }

  get redisLines(): string[] {
    const pair = JSON.stringify(this.path('server.pem'));
    const tls = [`tls-cert-file ${pair}`, `tls-key-file ${pair}`, 'tls-auth-clients no'];
    return [`include ${JSON.stringify(this.path('user.conf'))}`, ...(this.tls ? tls : [])];
  }

  /** A new password and a new certificate come into use. The old ones stay valid. */
  async introduce(tell: TellServers): Promise<void> {
    const password = randomBytes(16).toString('hex');
    await tell([this.allow([this.password, password].filter((one) => one !== ''))]);
    this.password = password;
    this.replace('password', password);
    if (!this.tls) return;
    const { key, certificate } = await this.makeCertificate();
    this.replace('trusted.pem', this.certificate + certificate);
    this.certificate = certificate;
    this.replace('server.pem', key + certificate);
    await tell([['CONFIG', 'SET', 'tls-cert-file', this.path('server.pem')]]);
  }

  /** The old ones become invalid, and every connection ends: who has not read the new ones is locked out. */
  async retire(tell: TellServers): Promise<void> {
    if (this.tls) this.replace('trusted.pem', this.certificate);
    await tell([this.allow([this.password]), ['CLIENT', 'KILL', 'USER', USER]]);
  }

  /** Writes the user's rule for servers that start. Returns the command for those that run. */
  private allow(passwords: string[]): string[] {
    const rule = passwords.map((password) => `>${password}`);
    this.replace('user.conf', `user ${USER} on ${rule.join(' ')} ~* &* +@all\n`);
    return ['ACL', 'SETUSER', USER, 'resetpass', ...rule];
  }

  private async makeCertificate(): Promise<{ key: string; certificate: string }> {
    const { stdout } = await promisify(execFile)('openssl', [
      ...'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30'.split(' '),
      '-subj',
      `/CN=seq chaos ${randomBytes(4).toString('hex')}`,
      '-addext',
      'subjectAltName=IP:127.0.0.1',
      '-keyout',
      this.path('new.key'),
    ]);
    return { key: readFileSync(this.path('new.key'), 'utf8'), certificate: stdout };
  }

  /** A reader sees the old file or the new one, never a part. */
  private replace(name: string, text: string): void {
    writeFileSync(this.path(`${name}.new`), text, { mode: 0o600 });
    renameSync(this.path(`${name}.new`), this.path(name));
  }

  private path(name: string): string {
    return join(this.directory, name);
  }
}
