// @module-tag slow
// The same faults on a plain node, a TLS node and a node behind Sentinel. Each is named with the address that has
// failed, and its cure makes the command succeed.
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../../src/lab/free-port.js';
import { EC_KEY, makeCertificate, makeCertificates } from '../../../support/network/certificates.js';
import { launchServer, onFreePort } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

let certificates: string;
beforeAll(() => {
  certificates = makeCertificates(['local']);
  makeCertificate(certificates, 'tunnel', { authority: 'ca', names: 'IP:192.0.2.3', newKey: EC_KEY });
});
afterAll(() => rmSync(certificates, { recursive: true }));
const file = (name: string) => join(certificates, name);

async function server(lines: (port: number) => string[], { isSentinel = false, port = 0 } = {}) {
  const launch = async (free: number) => {
    const home = newHome();
    writeFileSync(join(home, 'conf'), ['bind 127.0.0.1', `dir ${home}`, ...lines(free), ''].join('\n'));
    const [args, ready] = isSentinel ? [['--sentinel'], /\+monitor master/] : [['--save', ''], /ready to accept/i];
    const child = await launchServer([join(home, 'conf'), ...args], ready);
    onTestFinished(() => void child.kill('SIGKILL'));
    return { child, port: free, address: `127.0.0.1:${free}` };
  };
  return port === 0 ? onFreePort(launch) : launch(port);
}

const plain = (port: number) => [`port ${port}`];
const withTls = (port: number, name = 'local') => [
  'port 0',
  `tls-port ${port}`,
  `tls-cert-file ${file(`${name}.crt`)}`,
  `tls-key-file ${file(`${name}.key`)}`,
  'tls-auth-clients no',
];
const sentinelOf = (master: number, ...more: string[]) =>
  server((port) => [`port ${port}`, `sentinel monitor main 127.0.0.1 ${master} 1`, ...more], { isSentinel: true });

function secretFile(secret: string) {
  const path = join(newHome(), 'password');
  writeFileSync(path, secret);
  return path;
}

function init(url: string, env: Record<string, string>, nodeTimeout = '10s') {
  return runSeq(
    newHome(),
    ['cluster', 'init', '--node', `r1=${url}`, '--node-timeout', nodeTimeout, '--timeout', '2m'],
    {
      env,
    },
  );
}

async function expectFault(ran: ReturnType<typeof init>, ...told: string[]) {
  const { code, stdout, stderr } = await ran;
  expect(code).not.toBe(0);
  for (const text of told) expect(stdout + stderr).toContain(text);
}

async function expectCured(ran: ReturnType<typeof init>) {
  const { code, stderr } = await ran;
  expect(code, stderr).toBe(0);
  expect(stderr).not.toContain('[WARN]');
}

describe.each([
  { way: 'a plain node', listen: plain, urlOf: async (port: number) => `redis://127.0.0.1:${port}` },
  { way: 'a TLS node', listen: withTls, urlOf: async (port: number) => `rediss://127.0.0.1:${port}` },
  {
    way: 'a node behind Sentinel',
    listen: plain,
    urlOf: async (port: number) => `sentinel://${(await sentinelOf(port)).address}/main`,
  },
])('$way', ({ listen, urlOf }) => {
  const trust = (): Record<string, string> => (listen === withTls ? { SEQ_TLS_CA: file('ca.crt') } : {});

  test('the server is stopped', async () => {
    const port = await freePort();
    const url = await urlOf(port);
    await expectFault(init(url, trust()), `127.0.0.1:${port}`, 'ECONNREFUSED');
    await server(listen, { port });
    await expectCured(init(url, trust()));
  });

  test('the server hangs', async () => {
    const { child, port, address } = await server(listen);
    const url = await urlOf(port);
    child.kill('SIGSTOP');
    await expectFault(init(url, trust(), '2s'), address, 'no response');
    child.kill('SIGCONT');
    await expectCured(init(url, trust()));
  });

  test('the password is missing, and then wrong', async () => {
    const { port } = await server((free) => [...listen(free), 'requirepass sesame']);
    const url = await urlOf(port);
    await expectFault(init(url, trust()), 'NOAUTH', 'SEQ_PASSWORD_FILE');
    await expectFault(init(url, { ...trust(), SEQ_PASSWORD_FILE: secretFile('other') }), 'WRONGPASS');
    await expectCured(init(url, { ...trust(), SEQ_PASSWORD_FILE: secretFile('sesame') }));
  });
});

describe('Sentinel', () => {
  test('its own password is missing, and then wrong', async () => {
    const { address } = await sentinelOf((await server(plain)).port, 'requirepass watch');
    const url = `sentinel://${address}/main`;
    const told = [`Sentinel ${address}`, 'SENTINEL_REFUSES_LOGIN', 'SEQ_SENTINEL_PASSWORD_FILE'];
    await expectFault(init(url, { SEQ_PASSWORD_FILE: secretFile('watch') }), ...told);
    await expectFault(init(url, { SEQ_SENTINEL_PASSWORD_FILE: secretFile('other') }), ...told);
    await expectCured(init(url, { SEQ_SENTINEL_PASSWORD_FILE: secretFile('watch') }));
  });

  test('a password that it does not need yet causes no line from a library', async () => {
    const { address } = await sentinelOf((await server(plain)).port);
    await expectCured(init(`sentinel://${address}/main`, { SEQ_SENTINEL_PASSWORD_FILE: secretFile('watch') }));
  });

  test('one is stopped, and one hangs', async () => {
    const master = await server(plain);
    const stopped = `127.0.0.1:${await freePort()}`;
    const hanging = await sentinelOf(master.port);
    const healthy = await sentinelOf(master.port);
    hanging.child.kill('SIGSTOP');
    await expectFault(init(`sentinel://${stopped}/main`, {}), `Sentinel ${stopped}`, 'ECONNREFUSED');
    await expectCured(init(`sentinel://${stopped},${hanging.address},${healthy.address}/main`, {}));
  });

  test('the printed step reaches the master through a Sentinel that has a password', async () => {
    const port = await freePort();
    const { address } = await sentinelOf(port, 'requirepass watch');
    const { stderr } = await init(`sentinel://${address}/main`, { SEQ_SENTINEL_PASSWORD_FILE: secretFile('watch') });
    await server(plain, { port });
    expect(execFileSync('sh', ['-c', /MASTER=.*/.exec(stderr)![0]], { encoding: 'utf8' })).toBe('PONG\n');
  });

  test('a printed service gets its password file', async () => {
    const env = { SEQ_NODE: 'r1=sentinel://127.0.0.1:1/main', SEQ_SENTINEL_PASSWORD_FILE: secretFile('watch') };
    const print = ['service', 'print', 'systemd', '--id', 'a', '--http-anonymous'];
    const { code, stdout, stderr } = await runSeq(newHome(), print, { env });
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/SEQ_SENTINEL_PASSWORD_FILE=\S+\/sentinel-password/);
    expect(stdout).toMatch(/^# Command: .*SEQ_SENTINEL_PASSWORD_FILE=/m);
  });
});

describe('TLS', () => {
  test('the certificate names another IP address', async () => {
    const url = `rediss://${(await server((port) => withTls(port, 'tunnel'))).address}`;
    const env = { SEQ_TLS_CA: file('ca.crt') };
    await expectFault(init(url, env), 'SEQ_TLS_SERVER_NAME');
    await expectFault(init(url, { ...env, SEQ_TLS_SERVER_NAME: '192.0.2.4' }), 'ALTNAME_INVALID');
    await expectCured(init(url, { ...env, SEQ_TLS_SERVER_NAME: '192.0.2.3' }));
  });

  test('the key does not belong to the client certificate', async () => {
    const url = `rediss://${(await server(withTls)).address}`;
    const env = { SEQ_TLS_CA: file('ca.crt'), SEQ_TLS_CERT: file('local.crt') };
    await expectFault(init(url, { ...env, SEQ_TLS_KEY: file('ca.key') }), 'SEQ_TLS_KEY');
    await expectCured(init(url, { ...env, SEQ_TLS_KEY: file('local.key') }));
  });

  test.each([
    ['DER', 'openssl x509 -in ca.crt -outform der'],
    ['PKCS #7', 'openssl crl2pkcs7 -nocrl -certfile ca.crt'],
    ['PKCS #7', 'openssl crl2pkcs7 -nocrl -certfile ca.crt -outform der'],
  ])('the CA file is %s: %s', async (format, exported) => {
    const url = `rediss://${(await server(withTls)).address}`;
    const foreign = join(newHome(), 'ca.cer');
    const converted = join(newHome(), 'ca.pem');
    writeFileSync(foreign, execFileSync('sh', ['-c', exported], { cwd: certificates }));
    const { stderr } = await init(url, { SEQ_TLS_CA: foreign });
    expect(stderr).toContain(`${format} format`);
    writeFileSync(converted, execFileSync('sh', ['-c', /openssl .*/.exec(stderr)![0]]));
    await expectCured(init(url, { SEQ_TLS_CA: converted }));
  });

  test.each([
    [{ NODE_USE_SYSTEM_CA: '1' }, /NODE_USE_SYSTEM_CA=1/],
    [{ NODE_EXTRA_CA_CERTS: import.meta.filename }, /NODE_EXTRA_CA_CERTS=\S+\/extra-ca/],
  ])('a printed service keeps the trust of %j', async (trust, line) => {
    const env = { SEQ_NODE: 'r1=rediss://127.0.0.1:1', ...trust };
    const { stdout, stderr } = await runSeq(newHome(), ['service', 'print', 'systemd', '--id', 'a'], { env });
    expect(stdout, stderr).toMatch(line);
    expect(stdout).toMatch(new RegExp(`^# Command: .*${Object.keys(trust)[0]}=`, 'm'));
  });
});
