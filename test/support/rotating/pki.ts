// Certificate authorities and certificates with a lifetime in seconds.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const NEW_KEY = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
const CONFIG =
  '[ca]\ndefault_ca=c\n[c]\ndatabase=index\nrand_serial=yes\nnew_certs_dir=.\ndefault_md=sha256\npolicy=p\n' +
  'unique_subject=no\ncopy_extensions=copy\n[p]\ncommonName=supplied\n';

export interface KeyPair {
  cert: string;
  key: string;
}

export class Authority {
  readonly pem: string;
  private readonly dir: string;

  constructor(parent: string) {
    this.dir = mkdtempSync(join(parent, 'ca-'));
    writeFileSync(join(this.dir, 'index'), '');
    writeFileSync(join(this.dir, 'ca.cnf'), CONFIG);
    this.openssl(`req -x509 ${NEW_KEY} -days 900 -subj /CN=${this.dir.slice(-9)} -keyout ca.key -out ca.pem`);
    this.pem = this.read('ca.pem');
  }

  /** `names` as in subjectAltName. The certificate is valid for servers and for clients. */
  issue(commonName: string, names: string, seconds = 86_400): KeyPair {
    const end = new Date(Date.now() + 1000 * seconds).toISOString().replace(/[-:T]|\.\d+/g, '');
    this.openssl(`req ${NEW_KEY} -subj /CN=${commonName} -addext subjectAltName=${names} -keyout key -out csr`);
    this.openssl(`ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in csr -out crt -enddate ${end}`);
    return { cert: this.read('crt'), key: this.read('key') };
  }

  /** A certificate that makes another authority an intermediate of this one. */
  crossSign(other: Authority, days: number): string {
    writeFileSync(join(this.dir, 'other.pem'), other.pem);
    writeFileSync(join(this.dir, 'extensions'), 'basicConstraints=critical,CA:true\n');
    this.openssl(`x509 -in other.pem -CA ca.pem -CAkey ca.key -days ${days} -clrext -extfile extensions -out crt`);
    return this.read('crt');
  }

  private read(name: string): string {
    return readFileSync(join(this.dir, name), 'utf8');
  }

  private openssl(words: string): void {
    execFileSync('openssl', words.split(' '), { cwd: this.dir, stdio: 'pipe' });
  }
}
