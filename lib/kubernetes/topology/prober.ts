// Derives the prober's arguments from a topology. That actor is not part of it, because only a probe starts it.

import { ingressAddressIn } from '../network/index.js'
import type { ActorArgsByName, MachineSpec } from './topology.js'

/** Returns undefined if the cluster has no nodes. `podPrefixes` has each node's address prefix, by its name. */
export function proberArgsOf(machines: readonly MachineSpec[]) {
  const children = machines.flatMap(machine => machine.children)
  const argsOf = <Name extends keyof ActorArgsByName>(name: Name): ActorArgsByName[Name][] =>
    children.filter(({ actor }) => actor === name).map(({ args }) => args as ActorArgsByName[Name])
  const kubelets = argsOf('kubelet')
  const [first] = kubelets
  if (first === undefined) return undefined
  const balancerPrefix = argsOf('controller-manager')[0]?.options.balancerPrefixes?.[0]
  return {
    apiservers: first.apiservers,
    nameServer: first.clusterDns,
    runtime: first.runtime,
    ingressAddress: balancerPrefix && ingressAddressIn(balancerPrefix),
    podPrefixes: Object.fromEntries(kubelets.map(({ node, podPrefix }) => [node, podPrefix]))
  }
}
