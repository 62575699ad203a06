// Generates the rules that identify the connections that `hostNetwork` pods open.
//
// These pods share the cluster's network namespace, so only a socket's cgroup identifies their node. Each new
// connection gets its node's mark for the fault rules, and its node's source address for servers and proxies.

import { parseIpRange } from '../../runtime/std/index.js'
import { podLinkPattern } from './routes.js'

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

/**
 * Returns the table for the node with the given address range. It replaces any table from before the node restarted.
 */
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
    ${levels.map(candidate => `socket cgroupv2 level ${candidate} "${path}" ct mark set ${mark} accept`).join('\n    ')}
  }
  chain postrouting {
    type nat hook postrouting priority srcnat - 2
    oif lo ${snat}
    oifname ${podLinkPattern} ${snat}
  }
}
`
}
