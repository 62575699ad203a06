// The actor catalog loads actor definitions by name, both for worker threads and for the simulator. It imports each
// actor's module on demand, so a thread loads only the code of the actors that it runs.

import type { ActorArgsByName } from '../lib/kubernetes/topology/index.js'
import type { AnyActor } from '../lib/runtime/actor/index.js'
import type { pluginHostOf } from './plugin-host.js'

// The protocols of the actors that the launcher talks to.
export type { ControllerManagerProtocol } from './controller-manager.js'
export type { DashboardProtocol } from './dashboard.js'
export type { ClusterDnsProtocol } from './dns.js'
export type { KubeProxyProtocol } from './kube-proxy.js'
export type { KubeletProtocol } from './kubelet.js'
export type { ProberArgs, ProberProtocol } from './prober.js'
export type { ReconcilerProtocol } from './reconciler.js'
export type { SupervisorProtocol } from './supervisor.js'
export type { WorkloadClientsProtocol } from './workload-clients.js'

const loaders = {
  apiserver: async () => (await import('./apiserver.js')).apiserver,
  container: async () => (await import('./container.js')).container,
  containers: async () => (await import('./containers.js')).containers,
  controller: async () => (await import('./controller.js')).controller,
  'controller-manager': async () => (await import('./controller-manager.js')).controllerManager,
  dashboard: async () => (await import('./dashboard.js')).dashboard,
  dns: async () => (await import('./dns.js')).dns,
  etcd: async () => (await import('./etcd.js')).etcd,
  'etcd-storage': async () => (await import('./etcd-storage.js')).etcdStorage,
  fabric: async () => (await import('./fabric.js')).fabric,
  flooder: async () => (await import('./flooder.js')).flooder,
  'kube-proxy': async () => (await import('./kube-proxy.js')).kubeProxy,
  kubelet: async () => (await import('./kubelet.js')).kubelet,
  prober: async () => (await import('./prober.js')).prober,
  runc: async () => (await import('./runc.js')).runc,
  scheduler: async () => (await import('./scheduler.js')).scheduler,
  shim: async () => (await import('./shim.js')).shim,
  'simulated-shim': async () => (await import('./simulated-shim.js')).simulatedShim,
  store: async () => (await import('./store.js')).store,
  supervisor: async () => (await import('./supervisor.js')).supervisorOf(find),
  'workload-clients': async () => (await import('./workload-clients.js')).workloadClients
}

// This line compiles only if the topology passes each actor all of its required arguments, and no unknown ones.
null as unknown as ActorArgsByName satisfies {
  [Name in keyof ActorArgsByName]: Exactly<ArgsOf<Name>, ActorArgsByName[Name]>
}
type ArgsOf<Name extends keyof typeof loaders> = Parameters<Awaited<ReturnType<(typeof loaders)[Name]>>['init']>[1]
type Exactly<Expected, Actual> = Expected & Record<Exclude<keyof Actual, keyof Expected>, never>

const loaded = new Map<string, AnyActor>()

export const actorNames: readonly string[] = Object.keys(loaders)

/** The actor name `scheduler-plugin:URL` means a plugin host for the user's scheduler plugin at that URL. */
const pluginHostPrefix = 'scheduler-plugin:'
/** The actor name `reconciler:URL` means a reconciler for the user's compiled controller at that URL. */
const reconcilerPrefix = 'reconciler:'

export async function load(name: string): Promise<AnyActor> {
  if (name.startsWith(pluginHostPrefix)) {
    const plugin: unknown = ((await import(name.slice(pluginHostPrefix.length))) as { default?: unknown }).default
    return (await import('./plugin-host.js')).pluginHostOf(plugin as Parameters<typeof pluginHostOf>[0])
  }
  if (name.startsWith(reconcilerPrefix)) {
    const compiled = await import(name.slice(reconcilerPrefix.length))
    return (await import('./reconciler.js')).reconcilerOf(compiled)
  }
  const loader = loaders[name as keyof typeof loaders]
  if (loader === undefined) throw new Error(`no actor is called ${name}; there are ${actorNames.join(', ')}`)
  const actor = loaded.get(name) ?? ((await loader()) as unknown as AnyActor)
  loaded.set(name, actor)
  return actor
}

/** Loads every actor in advance, because the simulator starts actors synchronously. */
export async function loadAll(): Promise<void> {
  for (const name of actorNames) await load(name)
}

/**
 * Returns an actor's definition if it is loaded. Otherwise returns a placeholder with only the name, which is enough to
 * start the actor in another thread.
 */
export function find(name: string): AnyActor {
  return loaded.get(name) ?? { name, init: () => undefined, on: {} }
}
