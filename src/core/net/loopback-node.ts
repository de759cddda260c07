import { isLoopback } from './loopback.js';

/** Whether a node's URL names a Unix socket, or a loopback host. That of a Sentinel group has several hosts. */
export function isLoopbackNode(url: string): boolean {
  const hosts = (url.split('/')[2] ?? '').split(',').map((host) => host.replace(/:\d+$/, '').replace(/^\[|\]$/g, ''));
  return url.startsWith('unix:') || hosts.some(isLoopback);
}
