// Roster: every actor a host can start, by name. The one place that loads code by need: a thread imports only what it plays.

import type { PlannedArgs } from '../lib/plan/index.js'
import type { AnyActor } from '../lib/runtime/actor/index.js'
import type { pluginHostOf } from './plugin-host.js'

// The protocols of the actors that the launcher talks to.
export type { ControllerManagerProtocol } from './controller-manager.js'
export type { DashboardProtocol } from './dashboard.js'
export type { KubeProxyProtocol } from './kube-proxy.js'
export type { KubeletProtocol } from './kubelet.js'
export type { ProberArgs, ProberProtocol } from './prober.js'
export type { ReconcilerProtocol } from './reconciler.js'
export type { SupervisorProtocol } from './supervisor.js'

const sources = {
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
  'kube-proxy': async () => (await import('./kube-proxy.js')).kubeProxy,
  kubelet: async () => (await import('./kubelet.js')).kubelet,
  prober: async () => (await import('./prober.js')).prober,
  runc: async () => (await import('./runc.js')).runc,
  scheduler: async () => (await import('./scheduler.js')).scheduler,
  store: async () => (await import('./store.js')).store,
  supervisor: async () => (await import('./supervisor.js')).supervisorOf(find)
}

// This line compiles only if the plan gives each actor all arguments that it needs, and none that it does not know.
null as unknown as PlannedArgs satisfies { [Name in keyof PlannedArgs]: Exactly<ArgsOf<Name>, PlannedArgs[Name]> }
type ArgsOf<Name extends keyof typeof sources> = Parameters<Awaited<ReturnType<(typeof sources)[Name]>>['init']>[1]
type Exactly<Wanted, Given> = Wanted & Record<Exclude<keyof Given, keyof Wanted>, never>

const loaded = new Map<string, AnyActor>()

export const actorNames: readonly string[] = Object.keys(sources)

/** `judge:URL`: made of a module of the user's. */
const judgePrefix = 'judge:'
/** `reconciler:URL`: made of a user's controller, as it was compiled. */
const reconcilerPrefix = 'reconciler:'

export async function load(name: string): Promise<AnyActor> {
  if (name.startsWith(judgePrefix)) {
    const plugin: unknown = ((await import(name.slice(judgePrefix.length))) as { default?: unknown }).default
    return (await import('./plugin-host.js')).pluginHostOf(plugin as Parameters<typeof pluginHostOf>[0])
  }
  if (name.startsWith(reconcilerPrefix)) {
    const compiled = await import(name.slice(reconcilerPrefix.length))
    return (await import('./reconciler.js')).reconcilerOf(compiled)
  }
  const source = sources[name as keyof typeof sources]
  if (source === undefined) throw new Error(`no actor is called ${name}; there are ${actorNames.join(', ')}`)
  const actor = loaded.get(name) ?? ((await source()) as unknown as AnyActor)
  loaded.set(name, actor)
  return actor
}

/** Loads every actor: a simulator starts them without waiting. */
export async function loadAll(): Promise<void> {
  for (const name of actorNames) await load(name)
}

/** An actor that was loaded; else only its name, which is all that starting it in another thread takes. */
export function find(name: string): AnyActor {
  return loaded.get(name) ?? { name, init: () => undefined, on: {} }
}
