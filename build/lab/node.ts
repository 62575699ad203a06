// Node: what makes a machine ready for `kubeadm join`: containerd, CNI, a registry of the test images, and a stand-in for systemd.
//
// A kubelet writes settings of the whole kernel, makes `/kubepods`, and fills /var and /run. Here it finds those settings as it wants them, has
// cgroups and those folders of its own, and the host's root is read-only. Logs are in `log` of the machine's directory.
// Pods get the range of their Node. Nothing routes between nodes: that is `Machine.route`.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { shellWord } from '../../lib/cluster/index.js'
import { type ImageName, imageAt, registryOf } from '../images/registry.js'
import type { Equipment } from './machine.js'
import { folderOf, missingOf, onPath } from './programs.js'

/** On each node's loopback, from which containerd pulls without TLS. */
const registryHost = '127.0.0.1:5000'
/** For kubeadm's add-on: it has `kube-proxy`, if that is on the PATH. */
export const nodeRepository = `${registryHost}/test`
export const nodeImage = (name: 'busybox' | 'nginx' | 'pause'): string => imageAt(registryHost, name)

/** As `setupKernelTunables` of the kubelet wants them. */
const kernelSettings =
  'vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000'

const network = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [
    { type: 'bridge', bridge: 'cni0', isDefaultGateway: true, hairpinMode: true, ipam: { type: 'host-local', subnet: '{{.PodCIDR}}' } }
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

/** Laid over the cluster's configuration: only what is different about this machine. */
const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  cgroupDriver: 'cgroupfs',
  oomScoreAdj: 0,
  failSwapOn: false,
  makeIPTablesUtilChains: false,
  resolvConf: '',
  // A host whose disk is nearly full is to lose neither pods nor images.
  evictionHard: { 'memory.available': '0%' },
  imageGCHighThresholdPercent: 100
}

/** As the unit and the drop-in of kubeadm's package, with `Restart=always`. */
const kubeletUnit = `cd /etc/kubernetes
while :; do
  until [ ! -e /run/lab/stopped ] && [ -s /var/lib/kubelet/config.yaml ] && [ -s bootstrap-kubelet.conf -o -s kubelet.conf ]; do sleep 0.2; done
  [ ! -e /var/lib/kubelet/kubeadm-flags.env ] || . /var/lib/kubelet/kubeadm-flags.env
  kubelet --bootstrap-kubeconfig=$PWD/bootstrap-kubelet.conf --kubeconfig=$PWD/kubelet.conf --config=/var/lib/kubelet/config.yaml \\
    --config-dir=/run/lab/kubelet $KUBELET_KUBEADM_ARGS &
  echo $! >/run/lab/kubelet.pid; wait $!; rm /run/lab/kubelet.pid
  sleep 1
done`

/** What kubeadm asks of it. */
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

interface Hierarchy {
  readonly folder: string
  /** Arguments for `mount`. */
  readonly options: string
  /** The cgroup of this process. The machine's is below it, so limits of a benchmark hold for it too. */
  readonly own: string
}

const hierarchies = (): Hierarchy[] =>
  [...fs.readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:(.*?):(.*)$/gm)]
    .map(([, controllers = '', own = '']) => ({
      folder: `/sys/fs/cgroup/${controllers.replace('name=', '') || 'unified'}`,
      options: controllers === '' ? '-t cgroup2' : `-t cgroup -o ${controllers.replace('name=', 'none,name=')}`,
      own
    }))
    .filter(({ folder }) => fs.existsSync(folder))

/** Fetches Debian's packages and makes the images, the first time. Throws why there can be no node here. */
export function nodeEquipment(): Equipment {
  const missing = missingOf(['kubelet'])
  if (missing !== undefined) throw new Error(missing)
  const all = hierarchies()
  if (!all.some(({ folder }) => folder.endsWith('/memory')))
    throw new Error('the cgroups of a node are set up only where the controllers are of cgroup v1')
  const images: ImageName[] = ['busybox', 'nginx', 'pause', ...(onPath('kube-proxy') === undefined ? [] : ['kube-proxy' as const])]
  const registry = registryOf(images, registryHost)
  const files = {
    'bin/systemctl': systemctl,
    'cni.json': JSON.stringify(network),
    'containerd.toml': containerdConfig(folderOf('host-local', 'containernetworking-plugins', 'usr/lib/cni')),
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
  .map(([name, text]) => `printf %s ${shellWord(text)} >/run/lab/${name}`)
  .join('\n')}
chmod +x /run/lab/bin/*
${shellWord(registry.program)} serve /run/lab/registry.yml >>log/registry.log 2>&1 &
containerd --config /run/lab/containerd.toml >>log/containerd.log 2>&1 &
until [ -S /run/containerd/containerd.sock ]; do kill -0 $! || { tail -1 log/containerd.log >&2; exit 1; }; sleep 0.05; done
sh -c ${shellWord(kubeletUnit)} >>log/kubelet.log 2>&1 &`
  return {
    folders: ['/run/lab/bin', folderOf('runc', 'runc', 'usr/sbin'), folderOf('containerd', 'containerd', 'usr/bin')],
    cgroups: all.map(({ folder, own }) => path.join(folder, own)),
    boot
  }
}
