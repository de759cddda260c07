// Each row of the rotation table in docs/SECURITY.md, as its steps. A change ends with the old value revoked, and with
// the connections cut that would hide it. No process is restarted, and only one change sends SIGHUP.
import { X509Certificate } from 'node:crypto';
import { expect } from 'vitest';
import { keysOf } from '../../../src/adapters/redis/keys.js';
import { Authority, type KeyPair } from './pki.js';
import { end, NAMES, NODES, URLS, USERS, type NodeId, type Site } from './site.js';
import { eventually } from '../patience.js';

/** How long each moved node took to vote again, ms. */
export const rejoinTimesMs: number[] = [];

const OK = /^seq_verdict.*"OK"/;

function reloadRedisTls(site: Site, nodes: readonly NodeId[] = NODES, pair = 'redis'): void {
  const files = ['tls-cert-file', site.file(`${pair}.crt`), 'tls-key-file', site.file(`${pair}.key`)];
  // Redis reloads its files only when a value changes.
  const trusted = site.unique('redis-ca');
  site.write(trusted, site.read('redis-ca'));
  for (const id of nodes) site.servers[id].cli('config', 'set', ...files, 'tls-ca-cert-file', site.file(trusted));
}

/** Waits until both sequencers have reloaded their TLS files by themselves. */
async function reloadedAfter(site: Site, change: () => void): Promise<void> {
  const reloads = () =>
    site.sequencers.map((one) => one.lines().filter(({ message }) => /were reloaded/.test(String(message))).length);
  const before = reloads();
  change();
  await eventually(() => reloads().forEach((count, at) => expect(count).toBeGreaterThan(before[at]!)));
}

function expiryOf({ cert }: KeyPair): number {
  return Date.parse(new X509Certificate(cert).validTo) / 1000;
}

async function moveName(site: Site, how: 'failover' | 'sighup'): Promise<void> {
  const id = rejoinTimesMs.length % 2 === 0 ? 'r1' : 'r2';
  const old = site.servers[id];
  const next = await site.startServer(old.address.replace(/\d$/, (last) => (last === '1' ? '2' : '1')));
  next.cli('replicaof', old.address, '6379');
  await eventually(() => expect(next.cli('info', 'replication')).toContain('master_link_status:up'));
  const admitted = () => next.cli('hget', keysOf('').admission, 'run');
  const copied = admitted();
  expect(copied).toMatch(/^\w{40}/);
  next.cli('replicaof', 'no', 'one');
  site.servers[id] = next;
  if (how === 'failover') {
    old.cli('replicaof', next.address, '6379');
    // A scrape may be answered from the previous reading of the nodes. The name moves only after both have noticed.
    for (const url of URLS) await eventually(async () => expect(await site.metric(url, OK)).toBe(0));
  }
  site.dns.records.set(`${id}.test`, next.address);
  const movedAt = performance.now();
  if (how === 'sighup') for (const { child } of site.sequencers) child.kill('SIGHUP');
  await eventually(async () => {
    expect(admitted(), site.logTail()).not.toBe(copied);
    for (const url of URLS) expect(await site.metric(url, /^seq_margin/), site.logTail()).toBe(1);
  });
  rejoinTimesMs.push(Math.round(performance.now() - movedAt));
  // `seq lock` and `seq watch` follow a failover by themselves, too.
  if (how === 'failover') await site.expectConnected(id);
  await end(old.child);
}

export const CHANGES: Record<string, (site: Site) => Promise<void>> = {
  async 'password of the nodes'(site) {
    const old = site.read('password');
    const next = site.unique('secret-password');
    const forAll = (rule: string) =>
      NODES.forEach((id) => USERS.forEach((user) => site.servers[id].cli('acl', 'setuser', user, rule)));
    forAll(`>${next}`);
    site.write('password', next);
    forAll(`<${old}`);
    await site.cutConnections();
  },

  async 'password of the sentinels'(site) {
    site.write('sentinel-password', site.unique('secret-sentinel'));
    await site.restartSentinel();
    await site.cutConnections();
  },

  async 'CA and certificates of nodes, sentinels and their clients'(site) {
    const authority = (site.authorities.redis = new Authority(site.home));
    site.write('redis-ca', authority.pem);
    for (const name of ['redis', 'redis-client']) site.writePair(name, authority.issue(name, NAMES));
    reloadRedisTls(site);
    await site.restartSentinel();
    await site.cutConnections();
  },

  async 'a certificate of a node expires, and is renewed'(site) {
    const short = site.authorities.redis.issue('short-lived', NAMES, 8);
    const name = site.unique('short');
    site.writePair(name, short);
    reloadRedisTls(site, ['r1'], name);
    // A long-lived certificate is checked once a minute, or at a reload.
    await reloadedAfter(site, () => site.write('http-ca', site.read('http-ca')));
    for (const url of URLS)
      await eventually(async () => {
        expect(await site.metric(url, /^seq_certificate_expiry_timestamp_seconds.*"r1".*"short-lived"/)).toBe(
          expiryOf(short),
        );
        expect(await site.metric(url, /^seq_finding.*CERTIFICATE_EXPIRED/)).toBe(1);
        expect(await site.metric(url, OK)).toBe(0);
      });
    expect((await site.seq('status', '-o', 'json')).stdout).toContain('CERTIFICATE_EXPIRED');
    reloadRedisTls(site, ['r1']);
  },

  'a managed failover moves the name of a node': (site) => moveName(site, 'failover'),

  'the name of a node moves while the old server stays a primary': (site) => moveName(site, 'sighup'),

  async 'the first name server is silent'(site) {
    site.dns.silent = 1;
    await site.cutConnections();
    // Until the leader has reconnected too, the check rightly warns that no node can fail.
    await site.expectWorking();
    const { code, stdout } = await site.seq('check', 'quorum', '--timeout', '1m');
    expect(code, stdout).toBe(0);
    site.dns.silent = 0;
  },

  async 'all name servers are silent'(site) {
    const problems = (await site.metric(URLS[0]!, /^seq_dns_problems_total/))!;
    site.dns.silent = 2;
    await site.cutConnections();
    const { code, stdout } = await site.seq('status', '--timeout', '1m');
    expect([code, stdout]).toEqual([expect.toSatisfy((exit: number) => exit !== 0), expect.stringContaining('DNS')]);
    await site.expectWorking();
    expect(await site.metric(URLS[0]!, /^seq_dns_problems_total/)).toBeGreaterThan(problems);
    site.dns.silent = 0;
  },

  async 'bearer token'(site) {
    const old = site.read('tokens');
    const next = site.unique('secret-token');
    site.write('tokens', `${next}\n${old}`);
    site.write('caller-token', next);
    site.write('tokens', next);
  },

  async 'CA and certificates of HTTPS, for the server, peers and callers'(site) {
    const old = site.authorities.http;
    const authority = (site.authorities.http = new Authority(site.home));
    await reloadedAfter(site, () => site.write('http-ca', old.pem + authority.pem));
    const pair = authority.issue('http', NAMES);
    site.writePair('caller', authority.issue('caller', NAMES));
    await reloadedAfter(site, () => site.writePair('http', pair));
    await reloadedAfter(site, () => site.write('http-ca', authority.pem));
    for (const url of URLS)
      await eventually(async () =>
        expect(await site.metric(url, /^seq_certificate_expiry.*use="http"/)).toBe(expiryOf(pair)),
      );
    site.client.close();
  },

  async 'access key of the bucket'(site) {
    site.bucket.keyIds.clear();
    site.useBucketKey(site.unique('key'));
  },

  async 'CA and certificate of the bucket'(site) {
    const authority = (site.authorities.s3 = new Authority(site.home));
    site.write('s3-ca', authority.pem);
    site.bucket.useCertificate(authority.issue('s3', NAMES));
  },
};
