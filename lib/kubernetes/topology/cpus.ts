// Decides whether work has a price, and which components share the cores of a control plane machine.

import type { CpuOptions } from '../../runtime/actor/index.js'
import type { ChildSpec } from '../../runtime/supervisor/index.js'
import type { ClusterConfig } from './cluster-config.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'

export const cpusRange = { min: 0.1, max: 128, isFractional: true } as const
/** This is the minimum that kubeadm requires. */
const simulatedCpus = 2
const pricedActors: readonly string[] = ['store', 'apiserver', 'controller-manager', 'scheduler']

/** Adds `cpu` to the arguments of one machine's components. On threads, it does so only if the user has set `cpus`. */
export function withCpus(
  config: ClusterConfig,
  { hasThreads }: ClusterEnvironment,
  children: readonly ChildSpec[]
): readonly ChildSpec[] {
  const cpus = config.cpus ?? (hasThreads === true ? undefined : simulatedCpus)
  if (cpus === undefined) return children
  const components = children.map(({ actor }) => actor).filter(actor => pricedActors.includes(actor))
  return children.map(child => {
    if (!components.includes(child.actor)) return child
    const cpu: CpuOptions = { cpus, neighbours: components.filter(name => name !== child.actor) }
    return { ...child, args: { ...(child.args as object), cpu } }
  })
}
