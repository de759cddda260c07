// Runs a test file in a network and mount namespace of its own, with its own name servers on loopback. The machine's
// /etc/resolv.conf is not touched. It needs root; elsewhere the test is skipped.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../spawn-seq.js';

const isInside = process.env['SEQ_TEST_OWN_NETWORK'] === '1';

/** Outside, it defines one test, which runs `file` again inside. There, `define` defines the real tests. */
export function inOwnNetwork(file: string, title: string, timeoutMs: number, define: () => void): void {
  if (isInside) return define();
  const mayUnshare = spawnSync('unshare', ['-mn', 'true']).status === 0;
  test.skipIf(!mayUnshare)(title, { timeout: timeoutMs }, async () => {
    const vitest = [
      process.execPath,
      join(root, 'node_modules/vitest/vitest.mjs'),
      'run',
      '--reporter=verbose',
      '--bail=1',
      file,
    ];
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('VITEST')));
    // In its own pid namespace, every server ends when the run does.
    const inner = spawn('unshare', ['-mnpf', '--kill-child', '--mount-proc', ...vitest], {
      cwd: root,
      // A reused process would remember the answers of the name servers.
      env: { ...env, SEQ_TEST_OWN_NETWORK: '1', SEQ_TEST_SPAWN: '1' },
      stdio: ['ignore', 'inherit', 'pipe'],
    });
    // The test runner shows only the message of a failure, so that must contain the inner one.
    let errors = '';
    inner.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
    expect(await once(inner, 'close'), errors.replace(/\n+/g, '\n')).toEqual([0, null]);
  });
}

export interface NameServers {
  /** Name → IPv4 address. Other names do not exist. */
  records: Map<string, string>;
  /** How many of the two servers, from the first on, answer nothing. */
  silent: 0 | 1 | 2;
  close(): void;
}

/** Brings loopback up, and makes two name servers the resolvers of this namespace. A silent one costs a lookup 2 s. */
export async function startNameServers(dir: string): Promise<NameServers> {
  // A new network namespace has no interface that is up.
  if (!isInside || Object.keys(networkInterfaces()).length > 0)
    throw new Error("outside inOwnNetwork, these name servers would replace the machine's own");
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const addresses = ['127.0.53.1', '127.0.53.2'];
  const sockets = addresses.map((address, at) =>
    createSocket('udp4')
      .on('message', (query, peer) => {
        if (at >= servers.silent) sockets[at]!.send(answerTo(query, servers.records), peer.port, peer.address);
      })
      .bind(53, address),
  );
  const servers: NameServers = { records: new Map(), silent: 0, close: () => sockets.forEach((one) => one.close()) };
  await Promise.all(sockets.map((socket) => once(socket, 'listening')));
  const conf = join(dir, 'resolv.conf');
  writeFileSync(conf, `${addresses.map((one) => `nameserver ${one}\n`).join('')}options timeout:2 attempts:1\n`);
  execFileSync('mount', ['--bind', conf, '/etc/resolv.conf']);
  return servers;
}

function answerTo(query: Buffer, records: ReadonlyMap<string, string>): Buffer {
  const labels: string[] = [];
  let at = 12;
  for (; query[at]! > 0; at += query[at]! + 1) labels.push(query.toString('latin1', at + 1, at + 1 + query[at]!));
  const address = records.get(labels.join('.'));
  const isAnswered = address !== undefined && query.readUInt16BE(at + 1) === 1;
  const header = [0x81, address === undefined ? 0x83 : 0x80, 0, 1, 0, Number(isAnswered), 0, 0, 0, 0];
  const record = isAnswered ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...address.split('.').map(Number)] : [];
  return Buffer.concat([query.subarray(0, 2), Buffer.from(header), query.subarray(12, at + 5), Buffer.from(record)]);
}
