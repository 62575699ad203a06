// Assigns the ports on which the control plane's components serve their metrics and health checks.
//
// Each control machine has a block of consecutive ports, so a store member that is added later has a known port too.

import type { ChildSpec } from '../../runtime/supervisor/index.js'
import type { ClusterConfig } from './cluster-config.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'

/** The components, in the order of their ports within a machine's block. */
export const monitoredActors = ['store', 'apiserver', 'controller-manager', 'scheduler'] as const
export type MonitoredActor = (typeof monitoredActors)[number]

/** The arguments that each of these components gets in addition to its own, if it serves its metrics. */
export interface MetricsArgs {
  readonly metrics?: { readonly firstPort: number; readonly tls: ClusterEnvironment['tls'] }
}

export const isMonitoredActor = (actor: string): actor is MonitoredActor =>
  (monitoredActors as readonly string[]).includes(actor)

/** `address` is that of a component, such as `control-1/scheduler`. */
export function metricsPortOf(firstPort: number, address: string): number {
  const [, machineIndex, actor] = /(\d+)\/(.*)$/.exec(address) ?? []
  return firstPort + Number(machineIndex) * monitoredActors.length + monitoredActors.indexOf(actor as MonitoredActor)
}

/** Returns the ports of the components with which a cluster starts, in ascending order. */
export function metricsPortsOf({
  metricsPort,
  etcd,
  stores,
  apiservers,
  controllerManagers,
  schedulers
}: ClusterConfig): number[] {
  if (metricsPort === 0) return []
  const counts = {
    store: etcd === undefined ? stores : 0,
    apiserver: apiservers,
    'controller-manager': controllerManagers,
    scheduler: schedulers
  }
  const addresses = monitoredActors.flatMap(actor =>
    Array.from({ length: counts[actor] }, (_, index) => `control-${index}/${actor}`)
  )
  return addresses.map(address => metricsPortOf(metricsPort, address)).sort((a, b) => a - b)
}

export function withMetrics(
  { metricsPort }: ClusterConfig,
  { tls, kubelets }: ClusterEnvironment,
  child: ChildSpec
): ChildSpec {
  if (metricsPort === 0 || !isMonitoredActor(child.actor)) return child
  // The kubelets' certificate covers 127.0.0.1. Unlike the API's, it is never the user's, and its key signs no tokens.
  const added: MetricsArgs = { metrics: { firstPort: metricsPort, tls: { ...tls, ...kubelets?.server } } }
  return { ...child, args: { ...(child.args as object), ...added } }
}
