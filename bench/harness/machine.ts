// Describes the machine on which the figures were measured. The programs themselves report their versions.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { arch, cpus, release, totalmem } from 'node:os';
import { programPath } from '../support/peer.js';

export type Machine = Record<string, string>;

export function machineOf(version: string): Machine {
  const said = (program: string, ...args: string[]): string =>
    spawnSync(program, args, { encoding: 'utf8' }).stdout?.split('\n')[0]?.trim() ?? '';
  // Other runs on the same page may have had a program that this one lacks, so its absence is not stated.
  const peers = ['etcd', 'nats-server'].flatMap((name): [string, string][] => {
    const path = programPath(name);
    return path === undefined ? [] : [[name, said(path, '--version').replace(/^.*: v?/, '')]];
  });
  return {
    processors: `${cpus().length} × ${cpus()[0]?.model ?? 'unknown'}`,
    memory: `${Math.round(totalmem() / 2 ** 30)} GiB`,
    system: `${osName()}, Linux ${release()} ${arch()}`.replace(
      'Linux',
      process.platform === 'linux' ? 'Linux' : process.platform,
    ),
    seq: version,
    node: process.version,
    redis: /v=(\S+)/.exec(said('redis-server', '--version'))?.[1] ?? said('valkey-server', '--version'),
    ...Object.fromEntries(peers),
    disk: said('findmnt', '-no', 'SOURCE,FSTYPE', '-T', '/tmp').replace(/\s+/g, ' '),
  };
}

/** The commit of the program that is measured. */
export function describeCommit(): string {
  const git = (...args: string[]): string => spawnSync('git', args, { encoding: 'utf8' }).stdout?.trim() ?? '';
  const isModified = git('status', '--porcelain', 'src', 'lua', 'package-lock.json') !== '';
  return `${git('rev-parse', '--short=8', 'HEAD') || 'unknown'}${isModified ? ', modified' : ''}`;
}

function osName(): string {
  try {
    return /PRETTY_NAME="?([^"\n]+)/.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? process.platform;
  } catch {
    return process.platform;
  }
}
