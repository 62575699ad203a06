// Applies traffic rules on threads. It finds the addresses of the pods that they name, and follows pods as they start,
// end or change labels.

import type { ClusterDnsProtocol } from '../../../../actors/catalog.js'
import { type FaultTopology, type Injector, podMatcher } from '../../../faults/index.js'
import type { FaultBypass } from '../../../io/sockets/index.js'
import type { ActorArgsByName } from '../../../kubernetes/topology/index.js'
import { outside, type Ref, type TrafficRule } from '../../../runtime/actor/index.js'
import { workloadClientLabel } from '../../../tools/chaos/clients/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'

const dnsActor = 'root/dns' as Ref<ClusterDnsProtocol>
const dnsTimeoutMs = 10_000

const isIsolated = (rules: readonly TrafficRule[], node: string): boolean =>
  rules.some(({ ways, condition: { cut, loss = 0 } }) => (cut === true || loss >= 1) && ways[`${node}>${outside}`])

export function setTraffic({ runtime, topology }: ClusterActors, rules: readonly TrafficRule[]): Promise<void> {
  const dns = topology.machines.flatMap(({ children }) => children).find(({ actor }) => actor === 'dns')?.args as
    | ActorArgsByName['dns']
    | undefined
  const matches = podMatcher(rules)
  const pods = new Map<string, readonly string[]>()
  const isolatedClients = new Map<string, string>()
  /** Recomputes how the rules treat the pod at this address, and returns true if that may have changed. */
  const update = (address: string): boolean => {
    const [pod, wasIsolatedClient] = [runtime.pods.get(address), isolatedClients.delete(address)]
    const [before, now] = [pods.get(address) ?? [], pod === undefined ? [] : matches(pod)]
    if (now.length === 0) pods.delete(address)
    else pods.set(address, now)
    const node = pod?.labels[workloadClientLabel] && runtime.addresses.machineOf(address)
    if (node && isIsolated(rules, node)) isolatedClients.set(address, node)
    return before.join('\n') !== now.join('\n') || wasIsolatedClient || isolatedClients.has(address)
  }
  const publish = (): Promise<void> => {
    if (runtime.where.of(dnsActor) !== undefined)
      void runtime.call(dnsActor, dnsTimeoutMs, 'setIsolatedClients', Object.fromEntries(isolatedClients))
    const names = dns && {
      dnsAddress: runtime.addresses.twinOf(dns.listen.address),
      dnsClients: [...isolatedClients.keys()]
    }
    return runtime.setTraffic({ rules, pods: Object.fromEntries(pods), ...names })
  }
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
    if (typeof source === 'string') injector.addBypasses({ bypasses: [nodeBypass(source)] })
    else injector.addBypasses({ bypasses: [podBypass(runtime, source)] }, source.actions)
  }
}
