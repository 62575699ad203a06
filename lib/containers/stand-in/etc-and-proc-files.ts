// Generates the files in /etc and /proc that every stand-in container has, regardless of its image.

import { type ContainerConfig, capabilityNames, defaultCapabilities } from '../../kubernetes/kubelet/index.js'
import { crc32c } from '../../runtime/std/index.js'

/** The initial values of the kernel parameters that scripts commonly read, or set in a privileged container. */
const defaultSysctls: Readonly<Record<string, string>> = {
  'fs.file-max': '9223372036854775807',
  'fs.inotify.max_user_instances': '128',
  'fs.inotify.max_user_watches': '65536',
  'kernel.pid_max': '32768',
  'net.core.somaxconn': '4096',
  'net.ipv4.ip_forward': '1',
  'net.ipv4.ip_local_port_range': '32768\t60999',
  'vm.max_map_count': '65530',
  'vm.overcommit_memory': '1',
  'vm.swappiness': '60'
}

const idsPerPod = 65_536

export function containerSystemFiles(config: ContainerConfig): Record<string, string> {
  const files: Record<string, string> = {
    '/etc/resolv.conf': config.resolvConf,
    '/etc/hosts': config.hosts,
    '/etc/hostname': `${config.pod.hostname}\n`
  }
  for (const process of ['1', 'self']) {
    files[`/proc/${process}/status`] = statusFile(config)
    files[`/proc/${process}/oom_score_adj`] = `${config.oomScore ?? 0}\n`
    for (const map of ['uid_map', 'gid_map']) files[`/proc/${process}/${map}`] = idMap(config)
  }
  const podSysctls = Object.fromEntries(config.sysctls.map(({ name, value }) => [name.replaceAll('/', '.'), value]))
  const hostnameSysctl = { 'kernel.hostname': config.pod.hostname }
  for (const [name, value] of Object.entries({ ...defaultSysctls, ...hostnameSysctl, ...podSysctls }))
    files[`/proc/sys/${name.replaceAll('.', '/')}`] = `${value}\n`
  return files
}

/**
 * Returns the content of uid_map or gid_map: the first ID in the container, the corresponding ID on the node, and the
 * length of the range. A pod with its own user namespace gets 65,536 IDs, chosen by a hash of its UID.
 */
function idMap({ pod, hasOwnUsers = false }: ContainerConfig): string {
  const first = hasOwnUsers ? (1 + (crc32c(new TextEncoder().encode(pod.uid)) % (idsPerPod - 2))) * idsPerPod : 0
  return `${[0, first, hasOwnUsers ? idsPerPod : 2 ** 32 - 1].map(id => String(id).padStart(10)).join(' ')}\n`
}

/** Returns the content of /proc/1/status, as described in proc(5). Only root has effective capabilities. */
function statusFile({ runAs: { uid = 0, gid = 0, groups = [] }, mayEscalate, privileges }: ContainerConfig): string {
  const { capabilities = defaultCapabilities, isFiltered = false } = privileges ?? {}
  const bits = capabilities.reduce((sum, name) => sum | (1n << BigInt(capabilityNames.indexOf(name))), 0n)
  const hex = (set: bigint): string => set.toString(16).padStart(16, '0')
  const effective = hex(uid === 0 ? bits : 0n)
  const repeatId = (id: number): string => Array(4).fill(id).join('\t')
  const lines = {
    State: 'S (sleeping)',
    Pid: '1',
    PPid: '0',
    Uid: repeatId(uid),
    Gid: repeatId(gid),
    Groups: `${[...new Set([gid, ...groups])].join(' ')} `,
    CapInh: hex(0n),
    CapPrm: effective,
    CapEff: effective,
    CapBnd: hex(bits),
    CapAmb: hex(0n),
    NoNewPrivs: mayEscalate ? '0' : '1',
    Seccomp: isFiltered ? '2' : '0',
    Seccomp_filters: isFiltered ? '1' : '0'
  }
  return Object.entries(lines)
    .map(([name, value]) => `${name}:\t${value}\n`)
    .join('')
}
