// A Kubernetes cluster without a kubelet or a container engine. It must run as root in new network, mount and process
// namespaces (own-network.ts). Every container can write to /mnt, which stands for a backup bucket.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { ControlPlane, type Programs } from './control-plane.js';
import { PodRunner } from './pod-runner.js';

export interface KubernetesCluster {
  runner: PodRunner;
  /** The folder with a `kubectl` for this cluster. */
  bin: string;
  stop(): Promise<void>;
}

const SET_UP = `
  ip link set lo up
  ip link add pods address 02:00:00:00:00:01 up type bridge
  ip addr add 10.244.0.1/16 dev pods
  mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns
  echo '127.0.0.1 localhost' > hosts && mount --bind hosts /etc/hosts
  echo 'nameserver 127.0.0.1' > resolv.conf && mount --bind resolv.conf /etc/resolv.conf
  mkdir -m 777 bucket`;

/** The API server would forward `exec` and `logs` to a kubelet, so the wrapper serves those two itself. */
const kubectlWrapper = (kubectl: string, pods: string): string => `#!/bin/bash
case $1 in exec | logs) verb=$1; shift ;; *) exec ${kubectl} "$@" ;; esac
container=default lines=+1 stdin=
while [ $# -gt 0 ]; do
  case $1 in
    --) shift; break ;;
    -c) container=$2; shift ;;
    -i | -it) stdin=yes ;;
    --tail=*) lines=\${1#*=} ;;
    -*) echo "error: this kubectl $verb does not support $1" >&2; exit 1 ;;
    *) pod=\${1#pod/} ;;
  esac
  shift
done
[ $verb = logs ] && exec tail -n "$lines" "${pods}/$pod/$container/log"
[ -n "$stdin" ] || exec < /dev/null
exec "${pods}/$pod/$container/exec" "$@"
`;

export async function startKubernetes(
  dir: string,
  programs: Programs,
  images: Record<string, string>,
): Promise<KubernetesCluster> {
  // A new network namespace has no interface that is up.
  if (Object.keys(networkInterfaces()).length > 0) throw new Error('this cluster needs namespaces of its own');
  execFileSync('sh', ['-ec', SET_UP], { cwd: dir });
  const api = new ControlPlane(dir);
  await api.start(programs);
  const bin = join(dir, 'bin');
  mkdirSync(bin);
  const kubectl = `${programs.kubectl} --kubeconfig=${api.kubeconfig} --cache-dir=${dir}/cache`;
  writeFileSync(join(bin, 'kubectl'), kubectlWrapper(kubectl, join(dir, 'pods')), { mode: 0o755 });
  const runner = new PodRunner(api, dir, images);
  return { runner, bin, stop: () => runner.stop().finally(() => api.stop()) };
}
