import { isIP } from 'node:net';

/** Whether this host name or address, without brackets, stays on the machine. */
export function isLoopback(host: string): boolean {
  if (host === 'localhost') return true;
  const version = isIP(host);
  if (version === 4) return host.startsWith('127.');
  return version === 6 && (/^(0{0,4}:){2,7}0{0,3}1$/.test(host) || /^::ffff:127\./i.test(host));
}
