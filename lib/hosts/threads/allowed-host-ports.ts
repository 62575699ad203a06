// Checks `--allow-host-ports` against the rest of a cluster's configuration, and generates its nftables rules for a
// cluster with real containers.

import { cidrContains, hostAlias } from '../../io/sockets/index.js'
import type { ClusterConfig } from '../../kubernetes/topology/index.js'

/** Throws an error with advice for the user if the option conflicts with another one. */
export function checkAllowedPorts({
  allowHostPorts,
  runtime,
  serviceCidr,
  advertiseAddress = ''
}: ClusterConfig): void {
  if (allowHostPorts.length === 0) return
  if (runtime === 'simulated')
    throw new Error(
      '--allow-host-ports has no effect with --runtime simulated, whose pods open no connections: remove one of the two'
    )
  const taken = [...serviceCidr.split(','), advertiseAddress].find(range => cidrContains(range, hostAlias.address))
  if (taken === undefined) return
  const flag = taken === advertiseAddress ? '--advertise-address' : '--service-cluster-ip-range'
  throw new Error(
    `--allow-host-ports needs the address ${hostAlias.address} for ${hostAlias.name}: choose another ${flag} than ${taken}`
  )
}

/**
 * Without these rules, a `hostNetwork` pod that listens on all addresses would respond on ports that are not listed.
 */
export const allowedPortRules = (ports: readonly number[]): string => `table ip kabuki-host {
  chain input {
    type filter hook input priority filter
    ip daddr ${hostAlias.address} tcp dport { ${ports.join(', ')} } accept
    ip daddr ${hostAlias.address} ct state new reject
  }
}
`
