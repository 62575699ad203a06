// Identifies the connections that `hostNetwork` pods open. Pure.
//
// These pods share the cluster's network namespace, where the source address does not show their node. The cgroup of a socket does. So each
// new connection gets a mark for its node, which the fault rules look up, and the node's address, which servers and proxies see.

import { parseIpRange } from '../../runtime/std/index.js'
import { podLinks } from './routes.js'

/** A cgroup of version 2. Its `path` is relative to /sys/fs/cgroup, and `level` is its depth in the hierarchy. */
export interface SocketCgroup {
  readonly path: string
  readonly level: number
}

/** All other connection marks are lower. */
export const hostNetworkMarkMin = 0x1000000
/** In a cgroup namespace, older kernels also count the levels above its root. */
const hiddenLevelsMax = 8

/** A node's mark is the first address of its range. */
export const hostNetworkMark = (range: string): number => parseIpRange(range)?.first[3] ?? 0

/** The table for the node with that range. It replaces the table from before the node's restart. */
export function hostNetworkRules(range: string, { path, level }: SocketCgroup): string {
  const mark = hostNetworkMark(range)
  const table = `table ip kabuki-node-${mark}`
  const levels = Array.from({ length: hiddenLevelsMax + 1 }, (_, hidden) => level + hidden)
  const snat = `ct mark ${mark} snat to ${range.replace(/0\/24$/, '1')}`
  return `${table}
delete ${table}
${table} {
  chain output {
    type filter hook output priority mangle + 1
    ct state != new accept
    ip daddr 127.0.0.0/16 accept
    ${levels.map(one => `socket cgroupv2 level ${one} "${path}" ct mark set ${mark} accept`).join('\n    ')}
  }
  chain postrouting {
    type nat hook postrouting priority srcnat - 2
    oif lo ${snat}
    oifname ${podLinks} ${snat}
  }
}
`
}
