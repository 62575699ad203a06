// Prepares a lab machine for `kubeadm join`, with containerd, CNI, a registry of the test images, and a stand-in for
// systemd.
//
// A kubelet normally changes kernel-wide settings, creates the `/kubepods` cgroup, and writes to /var and /run. Here
// those settings appear to have the values it wants, its cgroups and folders are private, and the host's root is
// read-only. Logs are in `log` in the machine's directory.
//
// Pods get addresses from their Node's pod CIDR. There are no routes between nodes unless you add them with
// `Machine.route`.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { quoteShellArg } from '../../lib/hosts/threads/index.js'
import { type ImageName, imageAt, prepareRegistry } from '../images/local-test-registry.js'
import { findOnPath, findProgramFolder, missingProgramsMessage } from './find-executables.js'
import type { MachineSetup } from './machine.js'

/** The registry listens on each node's loopback address, from which containerd pulls without TLS. */
const registryHost = '127.0.0.1:5000'
/** The image repository for kubeadm's add-on. It has a `kube-proxy` image if that binary is on the PATH. */
export const nodeRepository = `${registryHost}/test`
export const nodeImage = (name: 'busybox' | 'nginx' | 'pause'): string => imageAt(registryHost, name)

/** The values that the kubelet's `setupKernelTunables` expects. */
const kernelSettings =
  'vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000'

const cniConfig = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [
    {
      type: 'bridge',
      bridge: 'cni0',
      isDefaultGateway: true,
      hairpinMode: true,
      ipam: { type: 'host-local', subnet: '{{.PodCIDR}}' }
    }
  ]
}

const containerdConfig = (cniFolder: string): string => `version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${nodeImage('pause')}"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "${cniFolder}", conf_dir = "/run/cni", conf_template = "/run/lab/cni.json" }
`

const evictionSignals = [
  'memory.available',
  'nodefs.available',
  'nodefs.inodesFree',
  'imagefs.available',
  'imagefs.inodesFree'
]

/** Overrides for the cluster's kubelet configuration. They cover only what is different about a lab machine. */
const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  cgroupDriver: 'cgroupfs',
  oomScoreAdj: 0,
  failSwapOn: false,
  makeIPTablesUtilChains: false,
  resolvConf: '',
  // The kubelet must not evict pods or delete images just because the host's disk is nearly full.
  // A signal that this file leaves out would keep its default threshold.
  evictionHard: Object.fromEntries(evictionSignals.map(signal => [signal, '0%'])),
  imageGCHighThresholdPercent: 100
}

/** Emulates the systemd unit and drop-in from kubeadm's package, including `Restart=always`. */
const kubeletUnit = `cd /etc/kubernetes
while :; do
  until [ ! -e /run/lab/stopped ] && [ -s /var/lib/kubelet/config.yaml ] && [ -s bootstrap-kubelet.conf -o -s kubelet.conf ]; do sleep 0.2; done
  [ ! -e /var/lib/kubelet/kubeadm-flags.env ] || . /var/lib/kubelet/kubeadm-flags.env
  kubelet --bootstrap-kubeconfig=$PWD/bootstrap-kubelet.conf --kubeconfig=$PWD/kubelet.conf --config=/var/lib/kubelet/config.yaml \\
    --config-dir=/run/lab/kubelet $KUBELET_KUBEADM_ARGS &
  echo $! >/run/lab/kubelet.pid; wait $!; rm /run/lab/kubelet.pid
  sleep 1
done`

/** A fake `systemctl` that supports only the commands that kubeadm uses. */
const systemctl = `#!/bin/sh
end() { [ ! -e /run/lab/kubelet.pid ] || kill "$(cat /run/lab/kubelet.pid)"; }
case "$*" in
  daemon-reload | 'status kubelet' | 'is-enabled kubelet') ;;
  'is-active kubelet') [ -e /run/lab/kubelet.pid ] && echo active ;;
  'stop kubelet') touch /run/lab/stopped; end ;;
  'start kubelet') rm -f /run/lab/stopped ;;
  'restart kubelet') end; rm -f /run/lab/stopped ;;
  *) echo "Loaded: not-found (the lab knows only the kubelet): $*"; exit 1 ;;
esac`

interface CgroupHierarchy {
  readonly folder: string
  /** Arguments for `mount`. */
  readonly options: string
  /**
   * The cgroup of this process. The machine's cgroup is created below it, so that a benchmark's limits also apply to
   * the machine.
   */
  readonly currentCgroup: string
}

const hierarchies = (): CgroupHierarchy[] =>
  [...fs.readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:(.*?):(.*)$/gm)]
    .map(([, controllers = '', currentCgroup = '']) => ({
      folder: `/sys/fs/cgroup/${controllers.replace('name=', '') || 'unified'}`,
      options: controllers === '' ? '-t cgroup2' : `-t cgroup -o ${controllers.replace('name=', 'none,name=')}`,
      currentCgroup
    }))
    .filter(({ folder }) => fs.existsSync(folder))

/** The first call downloads Debian packages and builds the images. Throws if this host cannot run a node. */
export function prepareNodeSetup(): MachineSetup {
  const missing = missingProgramsMessage(['kubelet'])
  if (missing !== undefined) throw new Error(missing)
  const all = hierarchies()
  if (!all.some(({ folder }) => folder.endsWith('/memory')))
    throw new Error('the cgroups of a node are set up only where the controllers are of cgroup v1')
  const images: ImageName[] = [
    'busybox',
    'nginx',
    'pause',
    ...(findOnPath('kube-proxy') === undefined ? [] : ['kube-proxy' as const])
  ]
  const registry = prepareRegistry(images, registryHost)
  const files = {
    'bin/systemctl': systemctl,
    'cni.json': JSON.stringify(cniConfig),
    'containerd.toml': containerdConfig(findProgramFolder('host-local', 'containernetworking-plugins', 'usr/lib/cni')),
    'kubelet/lab.conf': JSON.stringify(kubeletConfig),
    'registry.yml': registry.config
  }
  const boot = `mount -t sysfs -o ro sysfs /sys; mount -t tmpfs tmpfs /sys/fs/cgroup
${all.map(({ folder, options }) => `mkdir ${folder}; mount ${options} cgroup ${folder}`).join('\n')}
mkdir -p lib log /etc/kubernetes/manifests; cat /proc/sys/kernel/random/uuid | tr -d - >.id; cp --remove-destination .id /etc/machine-id
mount --bind lib /var/lib; mount --bind log /var/log; mount --bind . "$HOME"; cd "$HOME"; mount -t tmpfs tmpfs /run; mkdir -p /run/lab/bin /run/lab/kubelet
for setting in ${kernelSettings}; do
  file=/run/lab/$(basename "\${setting%=*}"); echo "\${setting#*=}" >"$file"; mount --bind "$file" "/proc/sys/\${setting%=*}"
done
echo 1 >/proc/sys/net/ipv4/ip_forward
mount -o remount,bind,ro /; mount --make-rshared /
${Object.entries(files)
  .map(([name, text]) => `printf %s ${quoteShellArg(text)} >/run/lab/${name}`)
  .join('\n')}
chmod +x /run/lab/bin/*
${quoteShellArg(registry.program)} serve /run/lab/registry.yml >>log/registry.log 2>&1 &
containerd --config /run/lab/containerd.toml >>log/containerd.log 2>&1 &
until [ -S /run/containerd/containerd.sock ]; do kill -0 $! || { tail -1 log/containerd.log >&2; exit 1; }; sleep 0.05; done
sh -c ${quoteShellArg(kubeletUnit)} >>log/kubelet.log 2>&1 &`
  return {
    folders: [
      '/run/lab/bin',
      findProgramFolder('runc', 'runc', 'usr/sbin'),
      findProgramFolder('containerd', 'containerd', 'usr/bin')
    ],
    cgroups: all.map(({ folder, currentCgroup }) => path.join(folder, currentCgroup)),
    boot
  }
}
