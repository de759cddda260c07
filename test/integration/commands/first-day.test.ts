// @module-tag slow
// The mistakes of a first installation are named, and the printed step works on that server and only adds.
import { rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../src/lab/free-port.js';
import { plainClient } from '../../lua/fixture.js';
import { makeCertificates } from '../../support/network/certificates.js';
import { startRedis, type RedisServer } from '../../support/servers/redis-server.js';
import { startSequencer } from '../../support/sequencer-process.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';

const home = newHome();
const COMMANDS = [['status'], ['doctor'], ['cluster', 'init']];

async function printed(args: string[], env: Record<string, string> = {}): Promise<string> {
  const { stdout, stderr } = await runSeq(home, [...args, '-o', 'json'], { env });
  return stdout + stderr;
}

describe('the wrong protocol', () => {
  let dir: string;
  let server: RedisServer;
  let tlsPort: number;

  beforeAll(async () => {
    dir = makeCertificates(['server']);
    tlsPort = await freePort();
    const files = { 'cert-file': 'server.crt', 'key-file': 'server.key', 'ca-cert-file': 'ca.crt' };
    const tls = Object.entries(files).flatMap(([name, file]) => [`--tls-${name}`, join(dir, file)]);
    server = await startRedis({ args: ['--tls-port', String(tlsPort), ...tls, '--requirepass', 's3cret'] });
  });
  afterAll(async () => {
    await server.stop();
    rmSync(dir, { recursive: true });
  });

  /** Forwards to `port`, and keeps what the clients have sent. */
  async function recordingProxy(port: number): Promise<{ port: number; sent: () => string }> {
    let sent = '';
    const proxy = createServer((client) => {
      const upstream = connect(port, '127.0.0.1');
      client.on('data', (bytes) => (sent += bytes.toString('latin1')));
      client.pipe(upstream).pipe(client);
      client.on('error', () => undefined).on('close', () => upstream.destroy());
      upstream.on('error', () => undefined).on('close', () => client.destroy());
    });
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void proxy.close());
    return { port: (proxy.address() as AddressInfo).port, sent: () => sent };
  }

  test.each([
    ['redis:// to a TLS port', 'redis', 'SERVER_REQUIRES_TLS'],
    ['rediss:// to a plain port', 'rediss', 'SERVER_WITHOUT_TLS'],
  ])('%s → status, doctor, cluster init and run name it', async (_name, scheme, code) => {
    const proxy = await recordingProxy(scheme === 'redis' ? tlsPort : server.port);
    const node = ['--node', `r1=${scheme}://127.0.0.1:${proxy.port}`, '--node-timeout', '1s'];
    const env = { SEQ_PASSWORD: 's3cret' };
    // One process at a time: the connection that finds the cause has half a second, which their starts would use up.
    for (const command of COMMANDS) {
      const output = await printed([...command, ...node], env);
      expect(output).toContain(code);
      expect(output).not.toMatch(/redis-cli|node-timeout 5s/);
    }
    const sequencer = startSequencer(home, ['--id', 'a', '--store', join(home, 'a'), ...node], { env });
    onTestFinished(() => void sequencer.child.kill('SIGKILL'));
    await sequencer.line(new RegExp(code));
    if (scheme === 'rediss') expect(proxy.sent()).not.toContain('s3cret');
  });
});

describe('the settings of a server', () => {
  const user = (rule: string): string[] => `--user ${rule}`.split(' ');
  const PASTED = /"redis-cli -u \S+ config set maxmemory-policy noeviction"/;
  const AS_ADMIN = /may not run CONFIG SET.*--user ADMIN --askpass config set maxmemory-policy noeviction/;

  test.each([
    ['allowed', [], PASTED],
    ['renamed', ['--rename-command', 'CONFIG', 'HIDDEN'], /CONFIG is disabled.*maxmemory-policy to noeviction/],
    ['denied', user('default on nopass ~* &* +@all -config'), AS_ADMIN],
    ['denied, like ACL DRYRUN', user('default on nopass ~* &* +@all -@admin'), AS_ADMIN],
  ])('CONFIG is %s → status, doctor and cluster init print a step that works', async (name, args, step) => {
    const server = await startRedis({ args: [...args, ...user('admin on >admin ~* &* +@all')] });
    const admin = new Redis(server.port, '127.0.0.1', { protocol: 2, username: 'admin', password: 'admin' });
    onTestFinished(() => (admin.disconnect(), server.stop()));
    const node = ['--node', `r1=${server.url}`, '--node-timeout', '2s'];
    expect((await runSeq(home, ['cluster', 'init', ...node])).code).toBe(0);
    await admin.call(name === 'renamed' ? 'HIDDEN' : 'CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru');
    for (const output of await Promise.all(COMMANDS.map((command) => printed([...command, ...node])))) {
      expect(output).toMatch(step);
      if (name !== 'allowed') expect(output).not.toMatch(/"redis-cli [^"]*config set/);
    }
  });

  test('another application has set flags and limits → the fixes of doctor keep them', async () => {
    const server = await startRedis();
    onTestFinished(() => server.stop());
    const admin = plainClient(server);
    await admin.config('SET', 'notify-keyspace-events', 'Kl');
    await admin.config('SET', 'client-output-buffer-limit', 'normal 900mb 1mb 60');
    admin.disconnect();
    const output = await printed(['doctor', '--node', server.url, '--node-timeout', '2s']);
    expect(output).toContain('config set notify-keyspace-events lKExg"');
    expect(output).toMatch(/config set client-output-buffer-limit 'normal 943718400 [1-9]\d{6,} 60'/);
  });
});
