// Links: hands the conditions of the links between machines to all threads, for their messages and for the traffic of pods.

import { loopback, placeServers } from '../../io/network/index.js'
import type { PlannedArgs } from '../../plan/index.js'
import { type LinkCondition, machineOf } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import { networkFaultsOf } from '../../runtime/threads/index.js'
import type { Cluster } from '../cluster.js'

/** `links`: by `from>to`. */
export async function setLinks({ runtime, plan }: Cluster, links: Readonly<Record<string, LinkCondition>>): Promise<void> {
  const apiservers = plan.machines.flatMap(({ children }) => children).filter(({ actor }) => actor === 'apiserver')
  const servers = apiservers.flatMap(({ address, args }) => {
    const { listen, advertised } = args as PlannedArgs['apiserver']
    // The only one may listen on all addresses.
    const hosts = apiservers.length === 1 ? [listen.address, loopback, advertised] : [listen.address]
    return hosts.map(host => [joinHostPort(host, listen.port), machineOf(address)])
  })
  // Each thread takes the two in this order.
  await Promise.all([placeServers(runtime, Object.fromEntries(servers)), runtime.setFaults(networkFaultsOf(links))])
}
