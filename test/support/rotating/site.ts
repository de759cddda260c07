// A cluster in which everything can be rotated, for use inside `inOwnNetwork`. It has three Redis servers with TLS,
// client certificates and ACLs: r1 and r2 by DNS name, and r3 behind Sentinel. Two sequencers have HTTPS, tokens, a
// child, --keep and a bucket. A `seq lock`, a `seq watch` and a client run beside them.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { httpCall } from '../../../src/core/net/http-call.js';
import { SequencerClient } from '../../../src/index.js';
import { startNameServers, type NameServers } from '../network/own-network.js';
import { eventually, STANDSTILL_MS } from '../patience.js';
import { launchServer } from '../servers/redis-server.js';
import { startSequencer, type SequencerProcess } from '../sequencer-process.js';
import { bin, environment, newHome, root, runSeq } from '../spawn-seq.js';
import { Bucket } from './bucket.js';
import { Authority, type KeyPair } from './pki.js';

export const NODES = ['r1', 'r2', 'r3'] as const;
export type NodeId = (typeof NODES)[number];
/** Each kind of process has a Redis user of its own, so that its connections can be told apart. */
export const USERS = ['run', 'lock', 'watch'];
export const URLS = ['https://a.test:7001', 'https://b.test:7002'];
export const NAMES = `${['r1', 'r2', 'sentinel', 'a', 'b', 's3'].map((name) => `DNS:${name}.test`).join()},IP:127.0.3.1,IP:127.0.0.1`;

export interface Server {
  address: string;
  child: ChildProcess;
  cli(...words: string[]): string;
}

export class Site {
  readonly home = newHome();
  /** One authority for Redis, one for the sequencers' HTTPS, and one for the bucket. */
  readonly authorities = {
    redis: new Authority(this.home),
    http: new Authority(this.home),
    s3: new Authority(this.home),
  };
  readonly servers = {} as Record<NodeId, Server>;
  readonly sequencers: SequencerProcess[] = [];
  readonly commands: ChildProcess[] = [];
  dns!: NameServers;
  bucket!: Bucket;
  client!: SequencerClient;
  private sentinel: ChildProcess | undefined;
  private commandErrors = '';
  private serial = 0;

  file = (name: string): string => join(this.home, name);
  read = (name: string): string => readFileSync(this.file(name), 'utf8');
  unique = (prefix: string): string => `${prefix}-${++this.serial}`;

  write(name: string, text: string): void {
    writeFileSync(this.file(`${name}.new`), text);
    renameSync(this.file(`${name}.new`), this.file(name));
  }

  writePair(name: string, { cert, key }: KeyPair): void {
    this.write(`${name}.crt`, cert);
    this.write(`${name}.key`, key);
  }

  useBucketKey(keyId: string): void {
    this.bucket.keyIds.add(keyId);
    this.write('aws-credentials', `[default]\naws_access_key_id=${keyId}\naws_secret_access_key=dummy\n`);
  }

  async start(sequencerEnv: Record<string, string> = {}): Promise<void> {
    const { redis, http, s3 } = this.authorities;
    this.dns = await startNameServers(this.home);
    for (const name of ['sentinel', 'a', 'b', 's3']) this.dns.records.set(`${name}.test`, '127.0.0.1');
    for (const [name, authority] of Object.entries(this.authorities)) this.write(`${name}-ca`, authority.pem);
    for (const name of ['redis', 'redis-client']) this.writePair(name, redis.issue(name, NAMES));
    for (const name of ['http', 'caller']) this.writePair(name, http.issue(name, NAMES));
    for (const name of ['password', 'sentinel-password', 'tokens']) this.write(name, this.unique(`secret-${name}`));
    this.write('caller-token', this.read('tokens'));
    this.bucket = new Bucket(9000, s3.issue('s3', NAMES));
    this.useBucketKey(this.unique('key'));
    for (const [at, id] of NODES.entries()) {
      this.servers[id] = await this.startServer(`127.0.${at + 1}.1`);
      this.dns.records.set(`${id}.test`, this.servers[id].address);
    }
    await this.restartSentinel();
    this.write(
      'config.json',
      JSON.stringify({
        current: 'run',
        contexts: Object.fromEntries(USERS.map((user) => [user, this.contextOf(user)])),
      }),
    );
    expect(await this.seq('cluster', 'init', '--dedup-items', '500', '--node-timeout', '10s')).toMatchObject({
      code: 0,
    });
    for (const url of URLS) this.sequencers.push(this.startSequencer(new URL(url), sequencerEnv));
    await Promise.all(this.sequencers.map((one) => one.url()));
    this.startCommand('lock', 'job', '-c', 'lock', '--ttl', '20s', '--', 'sleep', 'infinity');
    this.startCommand('watch', '-c', 'watch');
    this.client = this.newClient();
    await this.expectWorking();
  }

  async close(): Promise<void> {
    this.client?.close();
    const servers = Object.values(this.servers).map(({ child }) => child);
    await Promise.all(
      [...this.commands, ...this.sequencers.map(({ child }) => child)].map((child) => end(child, 'SIGTERM')),
    );
    await Promise.all([...servers, this.sentinel].map((child) => end(child)));
    this.bucket?.close();
    this.dns?.close();
  }

  seq(...args: string[]) {
    return runSeq(this.home, args, { env: this.env });
  }

  newClient(): SequencerClient {
    return new SequencerClient({ urls: URLS, giveUpMs: STANDSTILL_MS, credentials: () => this.credentials() });
  }

  private credentials() {
    const certificate = { cert: this.read('caller.crt'), key: this.read('caller.key') };
    return { token: this.read('caller-token'), ca: this.read('http-ca'), certificate };
  }

  /** On a new connection, with the credentials that are in force. */
  async call(url: string, path: string, body?: string): Promise<{ status: number; text: string }> {
    const { token, ca, certificate } = this.credentials();
    const limits = { limitMs: 40_000, connectMs: 10_000, maxReplyBytes: 1 << 24 };
    const post = body === undefined ? {} : { method: 'POST' as const, body: Buffer.from(body) };
    const answer = await httpCall({ url, path, token, tls: { ca, ...certificate }, ...limits, ...post });
    return answer.outcome === 'answered'
      ? { status: answer.status, text: answer.body.toString() }
      : { status: 0, text: answer.why };
  }

  /** The value of the first series that matches. */
  async metric(url: string, series: RegExp): Promise<number | undefined> {
    const line = (await this.call(url, '/metrics')).text.split('\n').find((one) => series.test(one));
    return line === undefined ? undefined : Number(line.split(' ').at(-1));
  }

  /** Open connections hide a change, so they are cut, on one node after the other. */
  async cutConnections(): Promise<void> {
    for (const id of NODES) {
      for (const user of USERS) this.servers[id].cli('client', 'kill', 'user', user);
      await this.expectConnected(id);
    }
  }

  expectConnected(id: NodeId): Promise<unknown> {
    return eventually(() => {
      const clients = this.servers[id].cli('client', 'list');
      expect(
        USERS.filter((user) => !clients.includes(`user=${user}`)),
        `${id}: ${this.commandErrors}`,
      ).toEqual([]);
    });
  }

  /** Every process still runs, all nodes vote, and submissions, forwarding, the client and the backup work. */
  async expectWorking(): Promise<void> {
    const { writes } = this.bucket;
    for (const id of NODES) await this.expectConnected(id);
    for (const url of URLS)
      await eventually(async () => {
        expect(await this.metric(url, /^seq_margin/), this.logTail()).toBe(1);
        expect(await this.metric(url, /^seq_verdict.*"OK"/), this.logTail()).toBe(1);
        expect(await this.call(url, '/v1/submit', 'direct')).toMatchObject({ status: 200 });
      });
    const [receipt] = await this.client.submit([{ key: this.unique('client'), data: 'x' }]);
    expect((await this.client.head()).height).toBeGreaterThanOrEqual(receipt!.height);
    for await (const block of this.client.follow({ from: receipt!.height, to: receipt!.height }))
      expect(block.height).toBe(receipt!.height);
    await eventually(() => expect(this.bucket.writes, this.logTail()).toBeGreaterThan(writes));
    const ended = [...this.commands, ...this.sequencers.map(({ child }) => child)].filter(hasEnded);
    expect(
      ended.map(({ spawnargs }) => spawnargs[2]),
      this.commandErrors,
    ).toEqual([]);
  }

  async startServer(address: string): Promise<Server> {
    const dir = mkdtempSync(this.file('redis-'));
    const socket = join(dir, 'socket');
    const users = USERS.flatMap((user) => ['--user', user, 'on', `>${this.read('password')}`, '~*', '&*', '+@all']);
    const own = [
      '--bind',
      address,
      '--dir',
      dir,
      '--unixsocket',
      socket,
      '--save',
      '',
      '--repl-diskless-sync-delay',
      '0',
    ];
    const child = await launchServer([...own, ...this.tlsArguments(6379), ...users], /ready to accept connections/i);
    return {
      address,
      child,
      cli: (...words) => execFileSync('redis-cli', ['-e', '-s', socket, ...words], { encoding: 'utf8' }),
    };
  }

  /** Sentinel reads its certificate and its password only at its start. */
  async restartSentinel(): Promise<void> {
    await end(this.sentinel);
    this.write(
      'sentinel.conf',
      `requirepass ${this.read('sentinel-password')}\nsentinel monitor r3 127.0.3.1 6379 2\n`,
    );
    const own = [this.file('sentinel.conf'), '--sentinel', '--bind', '127.0.0.1'];
    this.sentinel = await launchServer([...own, ...this.tlsArguments(26379)], /\+monitor master/);
  }

  logTail(): string {
    return this.sequencers
      .flatMap((one) => one.lines().slice(-8))
      .map(({ message }) => message)
      .join('\n');
  }

  private get env(): Record<string, string> {
    return {
      SEQ_CONFIG: this.file('config.json'),
      SEQ_NODE_TIMEOUT: '1s',
      AWS_ENDPOINT_URL: 'https://s3.test:9000',
      AWS_SHARED_CREDENTIALS_FILE: this.file('aws-credentials'),
      AWS_CA_BUNDLE: this.file('s3-ca'),
      AWS_EC2_METADATA_DISABLED: 'true',
    };
  }

  private tlsArguments(port: number): string[] {
    const files = ['--tls-cert-file', this.file('redis.crt'), '--tls-key-file', this.file('redis.key')];
    const options = ['--tls-ca-cert-file', this.file('redis-ca'), '--tls-replication', 'yes', '--protected-mode', 'no'];
    return ['--port', '0', '--tls-port', String(port), ...files, ...options];
  }

  private contextOf(username: string): object {
    const sentinel = { name: 'r3', nodes: ['sentinel.test:26379'], passwordFile: this.file('sentinel-password') };
    const nodes = [
      { id: 'r1', url: 'rediss://r1.test:6379' },
      { id: 'r2', url: 'rediss://r2.test:6379' },
      { id: 'r3', url: 'sentinel://sentinel.test:26379/r3', sentinel },
    ];
    const tls = { ca: this.file('redis-ca'), cert: this.file('redis-client.crt'), key: this.file('redis-client.key') };
    return { nodes, username, passwordFile: this.file('password'), tls };
  }

  private startSequencer({ hostname, port, origin }: URL, env: Record<string, string>): SequencerProcess {
    const id = hostname.split('.')[0]!;
    const flags = Object.entries({
      id,
      store: this.file(`store-${id}`),
      ttl: '5s',
      http: `127.0.0.1:${port}`,
      advertise: origin,
      'http-token-file': this.file('tokens'),
      'http-cert': this.file('http.crt'),
      'http-key': this.file('http.key'),
      'http-ca': this.file('http-ca'),
      'http-client-ca': this.file('http-ca'),
      keep: '1000',
      'snapshot-every': '500',
      backup: 's3://chains/site',
      'backup-every': '2s',
      'backup-keep': '600s',
    }).map(([name, value]) => `--${name}=${value}`);
    const child = [process.execPath, join(root, 'test/support/children/state-child.mjs')];
    return startSequencer(this.home, [...flags, '--eager', '--apply', '--', ...child], {
      env: { ...this.env, ...env },
    });
  }

  private startCommand(...args: string[]): void {
    const env = environment(this.home, this.env);
    const child = spawn(process.execPath, [bin, ...args], { env, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr.on('data', (text: Buffer) => (this.commandErrors = `${this.commandErrors}${text}`.slice(-2000)));
    this.commands.push(child);
  }
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

export async function end(child: ChildProcess | undefined, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
  if (child === undefined || hasEnded(child)) return;
  child.kill(signal);
  await once(child, 'exit');
}
