// Detects a directory whose files do not outlast a reboot or their container. Only Linux reports this, so every
// directory of another system counts as durable.
import { statfsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { mayExist } from './missing-file.js';
import { readProc } from './processes.js';

export type VolatileDisk = 'memory' | 'container-layer';

interface Mount {
  /** `major:minor`. */
  device: string;
  path: string;
  kind: VolatileDisk | undefined;
}

const FILE_SYSTEMS: readonly { name: string; magic?: number; kind: VolatileDisk }[] = [
  { name: 'tmpfs', magic: 0x01021994, kind: 'memory' },
  { name: 'devtmpfs', kind: 'memory' },
  { name: 'ramfs', magic: 0x858458f6, kind: 'memory' },
  { name: 'overlay', magic: 0x794c7630, kind: 'container-layer' },
  { name: 'aufs', magic: 0x61756673, kind: 'container-layer' },
  { name: 'fuse.fuse-overlayfs', kind: 'container-layer' },
];
const RAM_DEVICE = /^\/dev\/z?ram\d+$/;

/** For a path that does not exist yet, the answer is that of its nearest ancestor. Undefined also if it is unknown. */
export function findVolatileDisk(path: string): VolatileDisk | undefined {
  let existing = resolve(path);
  while (!mayExist(existing)) existing = dirname(existing);
  try {
    const magic = statfsSync(existing).type >>> 0;
    const device = deviceName(statSync(existing, { bigint: true }).dev);
    return (FILE_SYSTEMS.find((one) => one.magic === magic) ?? readMounts().find((one) => one.device === device))?.kind;
  } catch {
    return undefined;
  }
}

/** Reads only the mount table, so a network disk that hangs cannot block it. It does not follow symbolic links. */
export function isBelowVolatileMount(path: string): boolean {
  const above = readMounts().filter((mount) => `${resolve(path)}/`.startsWith(mount.path.replace(/\/?$/, '/')));
  return above.sort((a, b) => a.path.length - b.path.length).at(-1)?.kind !== undefined;
}

function readMounts(): Mount[] {
  const table = Buffer.from(readProc('self/mountinfo'), 'latin1').toString();
  return [...table.matchAll(/^\d+ \d+ (\S+) \S+ (\S+) .* - (\S+) (\S*)/gm)].map(([, device, path, type, source]) => ({
    device: device!,
    path: path!.replace(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))),
    kind: RAM_DEVICE.test(source!) ? 'memory' : FILE_SYSTEMS.find(({ name }) => name === type)?.kind,
  }));
}

/** See makedev(3). */
function deviceName(dev: bigint): string {
  return `${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xfff00n)}`;
}
