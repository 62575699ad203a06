// Locates the bundles that threads load.

import { type ClusterConfig, isMonitoredActor } from '../../kubernetes/topology/index.js'

const bundle = import.meta.url.includes('/bundle/') ? './' : '../../../bundle/'

/** The script that `startCluster` runs as a child process. */
export const clusterProcessUrl = new URL(`${bundle}cluster-process.js`, import.meta.url)
/** The script that `startCluster` runs first if the cluster has real containers. */
export const outerProcessUrl = new URL(`${bundle}outer-process.js`, import.meta.url)
/** The script that `study` runs as a child process. */
export const studyProcessUrl = new URL(`${bundle}study-process.js`, import.meta.url)
export const janitorUrl = new URL(`${bundle}janitor-process.js`, import.meta.url)
/** The module that a Node program preloads to follow the cluster's clock. */
export const clockPreloadUrl = new URL(`${bundle}clock-preload.js`, import.meta.url)
/** The script that relays the connections of an isolated program. */
export const programRelayUrl = new URL(`${bundle}program-relay.js`, import.meta.url)
export const catalogUrl = new URL(`${bundle}catalog.js`, import.meta.url).href
/** The catalog of a cluster whose control plane measures its work. */
export const monitoredCatalogUrl = new URL(`${bundle}monitored-catalog.js`, import.meta.url).href

/**
 * The bundles that hold the code of several actors. Every other actor has a bundle named after it. Some actors listed
 * here, such as kube-proxy, also have a bundle of their own.
 */
export const sharedBundles = {
  'controller-manager': ['controller-manager', 'controller'],
  shim: ['shim', 'containers', 'container'],
  'simulated-shim': ['simulated-shim', 'containers'],
  // They start on demand, and one bundle keeps the package smaller.
  dashboard: ['dashboard', 'flooder', 'prober', 'workload-clients'],
  // Few clusters have these, and one bundle keeps the package smaller.
  etcd: ['etcd', 'etcd-storage', 'runc'],
  kubelet: ['kubelet', 'kube-proxy'],
  'control-plane': ['store', 'apiserver', 'controller-manager', 'controller']
} as const

type Layout = Partial<Pick<ClusterConfig, 'threads' | 'nodeThreads' | 'runtime'>> & { readonly isMetered?: boolean }

/** Returns the bundle of a thread that starts for this actor. It also holds the actors that will share the thread. */
export function bundleOf(actor: string, { threads, nodeThreads, runtime }: Layout): string {
  if (threads === 'one' && actor === 'store') return 'control-plane' // The store starts first.
  // The kubelet and kube-proxy share a thread, and either may start first.
  if (nodeThreads === 'one' && actor === 'kube-proxy') return 'kubelet'
  if (actor === 'containers') return runtime === 'simulated' ? 'simulated-shim' : 'shim'
  if (actor === 'flooder' || actor === 'prober' || actor === 'workload-clients') return 'dashboard'
  if (actor === 'etcd-storage' || actor === 'runc') return 'etcd'
  return actor === 'controller' ? 'controller-manager' : actor
}

/** No bundle holds an actor named `name:URL`, which comes from a user's module, or the code that measures. */
const needsCatalog = (actor: string, { isMetered = false }: Layout): boolean =>
  actor.includes(':') || (isMetered && (isMonitoredActor(actor) || actor === 'controller'))

export const workerUrl = (actor: string, layout: Layout = {}): string =>
  new URL(
    needsCatalog(actor, layout) ? `${bundle}worker-main.js` : `${bundle}thread-${bundleOf(actor, layout)}.cjs`,
    import.meta.url
  ).href
