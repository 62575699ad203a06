// Derives the prober's arguments from a topology. That actor is not part of it, because only a probe starts it.

import { ingressAddressIn } from '../network/index.js'
import type { ActorArgsByName, MachineSpec } from './topology.js'

function argsOf<Name extends keyof ActorArgsByName>(
  machines: readonly MachineSpec[],
  name: Name
): ActorArgsByName[Name][] {
  const children = machines.flatMap(machine => machine.children)
  return children.filter(({ actor }) => actor === name).map(({ args }) => args as ActorArgsByName[Name])
}

/** Returns undefined if the cluster has no nodes. The arguments do not depend on which nodes it has. */
export function proberArgsOf(machines: readonly MachineSpec[]) {
  const [first] = argsOf(machines, 'kubelet')
  if (first === undefined) return undefined
  const balancerPrefix = argsOf(machines, 'controller-manager')[0]?.options.balancerPrefixes?.[0]
  return {
    apiservers: first.apiservers,
    nameServer: first.clusterDns,
    runtime: first.runtime,
    ingressAddress: balancerPrefix && ingressAddressIn(balancerPrefix)
  }
}

/** Returns the address prefix of each node and its pods, by the node's name. */
export const podPrefixesOf = (machines: readonly MachineSpec[]): Map<string, string> =>
  new Map(argsOf(machines, 'kubelet').map(({ node, podPrefix }) => [node, podPrefix]))
