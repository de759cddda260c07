// A new handshake with a real server shows whether the next reconnect will work, and which certificates it depends on.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { TlsSettings } from '../../../../src/adapters/redis/client-options.js';
import { nodeCertificates } from '../../../../src/adapters/redis/node-certificates.js';
import { launchServer, onFreePort } from '../../../support/servers/redis-server.js';
import { Authority } from '../../../support/rotating/pki.js';
import { newHome } from '../../../support/spawn-seq.js';

const home = newHome();
const root = new Authority(home);
const issuer = new Authority(home);
const intermediate = root.crossSign(issuer, 1);
const leaf = issuer.issue('leaf', 'IP:127.0.0.1');
const stranger = new Authority(home).issue('stranger', 'IP:127.0.0.1');

function fileFlag(flag: string, content: string): string[] {
  writeFileSync(join(home, flag), content);
  return [`--${flag}`, join(home, flag)];
}

test.each<[string, sent: string, TlsSettings, days: number[], failure?: string]>([
  ['the full chain', intermediate, {}, [1, 1, 900]],
  ['no intermediate', '', {}, [1], 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'],
  ['no intermediate, without verification', '', { verify: false }, [1]],
  ['a cross-signed certificate that is not needed', intermediate, { ca: issuer.pem }, [1, 900]],
  ['another name', intermediate, { serverName: 'other.test' }, [1, 1, 900], 'ERR_TLS_CERT_ALTNAME_INVALID'],
  ['a client certificate of another CA', intermediate, stranger, [1, 1, 900], 'UNKNOWN_CA'],
])('certificates: %s', async (_, sent, tls, days, failure = undefined) => {
  const files = [
    ...fileFlag('tls-cert-file', leaf.cert + sent),
    ...fileFlag('tls-key-file', leaf.key),
    ...fileFlag('tls-ca-cert-file', root.pem),
  ];
  const url = await onFreePort(async (port) => {
    const flags = `--port 0 --tls-port ${port} --bind 127.0.0.1 --tls-auth-clients optional`.split(' ');
    const child = await launchServer([...flags, '--dir', home, ...files], /Ready to accept/);
    onTestFinished(() => void child.kill('SIGKILL'));
    return `rediss://127.0.0.1:${port}`;
  });
  const [server] = await nodeCertificates({ id: 'r1', url, tls: { ca: root.pem, ...tls } });
  expect(server?.chain?.map(({ notAfterMs }) => Math.round((notAfterMs - Date.now()) / 86_400_000))).toEqual(days);
  expect(server?.failure).toEqual(failure && expect.stringContaining(failure));
});
