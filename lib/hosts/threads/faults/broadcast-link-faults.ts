// Sends the state of the links between machines to all threads, where it affects messages and pod traffic.

import type { FaultConditions } from '../../../faults/index.js'
import { loopback, publishExternalMachines, publishServerMachines } from '../../../io/network/index.js'
import type { ActorArgsByName } from '../../../kubernetes/topology/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { networkFaultsOf } from '../../../runtime/threads/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import type { Node } from './external-nodes.js'

/**
 * Applies the link conditions, which are keyed by `from>to`. `externalNodes` lists the nodes on those links that run
 * outside this process.
 */
export async function setLinks(
  cluster: ClusterActors,
  { links, unpowered }: FaultConditions,
  externalNodes: readonly Node[]
): Promise<void> {
  const faults = networkFaultsOf(links)
  // Each thread receives the addresses first, and then the faults.
  await Promise.all([
    publishMachineAddresses(cluster, externalNodes),
    cluster.runtime.setFaults(unpowered.length === 0 ? faults : { ...faults, unpowered })
  ])
}

/**
 * Sends all threads the machine that each address of an API server or external node belongs to. Link faults do not
 * affect those addresses until then.
 */
export async function publishMachineAddresses(
  { runtime, topology }: ClusterActors,
  externalNodes: readonly Node[]
): Promise<void> {
  const apiservers = topology.machines.flatMap(({ children }) => children).filter(({ actor }) => actor === 'apiserver')
  const servers = apiservers.flatMap(({ address, args }) => {
    const { listen, advertised } = args as ActorArgsByName['apiserver']
    // If there is only one API server, it may listen on all addresses.
    const hosts = apiservers.length === 1 ? [listen.address, loopback, advertised] : [listen.address]
    return hosts.map(host => [joinHostPort(host, listen.port), machineOf(address)])
  })
  // An external kubelet may run on this host, where only its port identifies it.
  const kubelets = externalNodes.flatMap(node =>
    addressesOf(node).map(address => [
      joinHostPort(address, node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0),
      node.metadata.name
    ])
  )
  const ownAddresses = apiservers.map(({ args }) => (args as ActorArgsByName['apiserver']).advertised)
  const machines = externalNodes.map(node => {
    const { name } = node.metadata
    const addresses = addressesOf(node).filter(address => !ownAddresses.includes(address))
    return { name, commonName: `system:node:${name}`, ranges: [...addresses, ...(node.spec?.podCIDRs ?? [])] }
  })
  await Promise.all([
    publishServerMachines(runtime, Object.fromEntries([...kubelets, ...servers])),
    publishExternalMachines(runtime, machines)
  ])
}

/** Returns the nodes whose kubelet, kube-proxy and container runtime are all down or paused because of a fault. */
export function stoppedNodes(
  { topology }: ClusterActors,
  { parts }: FaultConditions
): Record<string, 'down' | 'paused'> {
  return Object.fromEntries(
    topology.machines.flatMap(({ name, children }) => {
      const runtime = children.some(({ actor }) => actor === 'runc') ? 'runc' : 'shim'
      const held = ['kubelet', 'kube-proxy', runtime].map(role => parts[`${name}/${role}`])
      return held.includes(undefined) ? [] : [[name, held.every(part => part?.isDown) ? 'down' : 'paused']]
    })
  )
}

const addressesOf = ({ status }: Node): string[] =>
  (status?.addresses ?? []).flatMap(({ type, address }) => (type.endsWith('IP') ? address : []))
