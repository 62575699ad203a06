// Applies traffic rules on threads. It finds the addresses of the pods that they name, and follows pods as they start, end or change labels.

import { type FaultTopology, type Injector, podMatcher } from '../../faults/index.js'
import type { FaultBypass } from '../../io/sockets/index.js'
import type { TrafficRule } from '../../runtime/actor/index.js'
import type { ActorArgsByName } from '../../topology/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'

export function setTraffic({ runtime, topology }: ClusterActors, rules: readonly TrafficRule[]): Promise<void> {
  const dns = topology.machines.flatMap(({ children }) => children).find(({ actor }) => actor === 'dns')?.args as
    | ActorArgsByName['dns']
    | undefined
  const matches = podMatcher(rules)
  const pods = new Map<string, readonly string[]>()
  /** Recomputes which selectors match the pod at this address, and returns true if they changed. */
  const update = (address: string): boolean => {
    const pod = runtime.pods.get(address)
    const [before, now] = [pods.get(address) ?? [], pod === undefined ? [] : matches(pod)]
    if (now.length === 0) pods.delete(address)
    else pods.set(address, now)
    return before.join('\n') !== now.join('\n')
  }
  const publish = (): Promise<void> =>
    runtime.setTraffic({ rules, pods: Object.fromEntries(pods), ...(dns && { dnsAddress: runtime.addresses.twinOf(dns.listen.address) }) })
  for (const address of runtime.pods.keys()) update(address)
  runtime.onAssigned = async address => (update(address) ? publish() : undefined)
  return publish()
}

const podBypass = (runtime: ClusterActors['runtime'], { address, traffic }: FaultBypass) => ({
  node: runtime.addresses.machineOf(address) ?? '',
  pod: runtime.pods.get(address),
  traffic
})

const nodeBypass = (node: string) => ({
  node,
  traffic: 'connections that hostNetwork pods open, which needs a delegated cgroup v2 and the kernel module nft_socket'
})

export function bypassesOf({ runtime }: ClusterActors): Pick<FaultTopology, 'bypasses'> {
  const podBypasses = [...runtime.bypasses].flatMap(([address, kinds]) =>
    [...kinds].map(traffic => podBypass(runtime, { address, traffic }))
  )
  const bypasses = [...podBypasses, ...[...(runtime.kernel?.unmarkedNodes ?? [])].map(nodeBypass)]
  return bypasses.length === 0 ? {} : { bypasses }
}

export function watchBypasses({ runtime }: ClusterActors, injector: Injector): void {
  runtime.onBypass = source => {
    if (typeof source === 'string') injector.warnOfBypasses({ bypasses: [nodeBypass(source)] })
    else injector.warnOfBypasses({ bypasses: [podBypass(runtime, source)] }, source.actions)
  }
}
