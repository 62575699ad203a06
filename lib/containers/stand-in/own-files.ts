// OwnFiles: what a container finds of its own pod, whatever its image holds: names, kernel parameters. Pure.

import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'
import { statusFile } from '../../kubernetes/kubelet/index.js'
import { crc32c } from '../../runtime/std/index.js'

/** Kernel parameters that scripts read, or set in a privileged container, as Linux has them at first. */
const parameters: Readonly<Record<string, string>> = {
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

const idsOfPod = 65_536

export function ownFiles(config: ContainerConfig): Record<string, string> {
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
  const wanted = Object.fromEntries(config.sysctls.map(({ name, value }) => [name.replaceAll('/', '.'), value]))
  const own = { 'kernel.hostname': config.pod.hostname }
  for (const [name, value] of Object.entries({ ...parameters, ...own, ...wanted }))
    files[`/proc/sys/${name.replaceAll('.', '/')}`] = `${value}\n`
  return files
}

/** The first id in the container, which one of the node's it is, and how many follow. A pod with users of its own has 65,536 that no other has. */
function idMap({ pod, hasOwnUsers = false }: ContainerConfig): string {
  const first = hasOwnUsers ? (1 + (crc32c(new TextEncoder().encode(pod.uid)) % (idsOfPod - 2))) * idsOfPod : 0
  return `${[0, first, hasOwnUsers ? idsOfPod : 2 ** 32 - 1].map(id => String(id).padStart(10)).join(' ')}\n`
}
