// The actor catalog of a cluster with `--metrics-port`. Its control plane actors also serve their metrics and health
// checks. Other clusters and the simulator never load this module, so they pay nothing for those endpoints.

import * as monitoring from '../lib/observability/monitoring/index.js'
import type { AnyActor } from '../lib/runtime/actor/index.js'
import { getOwn } from '../lib/runtime/std/index.js'
import { load as loadPlain } from './catalog.js'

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
