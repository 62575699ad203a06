// The actor catalog of a cluster with `--metrics-port`, or whose experiment records metrics. Its control plane actors
// also measure their work, and serve their metrics and health checks if they have a port. Other clusters pay nothing
// for that.

import * as monitoring from '../lib/observability/monitoring/index.js'
import type { AnyActor } from '../lib/runtime/actor/index.js'
import { getOwn } from '../lib/runtime/std/index.js'
import { find, load as loadPlain } from './catalog.js'

const loadController = async () => monitoring.monitoredController((await import('./controller.js')).controller)

const loaders: Readonly<Record<string, () => Promise<unknown>>> = {
  apiserver: async () => monitoring.monitoredApiServer((await import('./apiserver.js')).apiserver),
  controller: loadController,
  'controller-manager': async () =>
    monitoring.monitoredControllerManager(
      (await import('./controller-manager.js')).controllerManagerOf(await loadController())
    ),
  scheduler: async () => monitoring.monitoredScheduler((await import('./scheduler.js')).scheduler),
  store: async () => monitoring.monitoredStore((await import('./store.js')).store)
}

export async function load(name: string): Promise<AnyActor> {
  const loader = getOwn(loaders, name)
  return loader === undefined ? loadPlain(name) : ((await loader()) as AnyActor)
}

/** Loads the supervisor for the simulator, which starts actors synchronously. */
export async function loadSupervisor(): Promise<AnyActor> {
  const monitored = new Map<string, AnyActor>()
  for (const name of Object.keys(loaders)) monitored.set(name, await load(name))
  const { supervisorOf } = await import('./supervisor.js')
  return supervisorOf(name => monitored.get(name) ?? find(name)) as unknown as AnyActor
}
