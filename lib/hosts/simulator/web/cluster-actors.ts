// Loads the actors for a simulated cluster in a browser. The cluster has the same topology and actors as with
// `kabuki up`.

import { find, load } from '../../../../actors/catalog.js'
import {
  buildTopology,
  type ClusterConfig,
  defaultClusterConfig,
  networkedEnvironment,
  simulatedEnvironment
} from '../../../kubernetes/topology/index.js'

export const machinesOf = (config: Partial<ClusterConfig>) =>
  buildTopology({ ...defaultClusterConfig, ...config }, simulatedEnvironment).machines

export const playgroundMachinesOf = (config: Partial<ClusterConfig>) =>
  buildTopology({ ...defaultClusterConfig, ...config }, networkedEnvironment).machines

/** The actors that a simulated cluster needs. The others are only for real containers, sockets and etcd servers. */
const simulatedActorNames = [
  'apiserver',
  'containers',
  'controller',
  'controller-manager',
  'dns',
  'fabric',
  'flooder',
  'kube-proxy',
  'kubelet',
  'prober',
  'scheduler',
  'simulated-shim',
  'store',
  'supervisor'
]

export async function loadClusterActors() {
  const [schemas, { selectControllers }] = await Promise.all([
    loadSchemas().catch(() => throwLoadError('its schemas')),
    import('../../../kubernetes/controllers/index.js').catch(() => throwLoadError('its controllers')),
    ...simulatedActorNames.map(name => load(name).catch(() => throwLoadError('one of its components')))
  ])
  return {
    supervisor: find('supervisor'),
    store: find('store'),
    controllersOf: selectControllers,
    resources: new Map([['schemas.json', schemas]])
  }
}

/** Fetches the schemas that the build generated next to this script. */
async function loadSchemas(): Promise<Uint8Array> {
  const response = await fetch(new URL('schemas.json', import.meta.url))
  if (!response.ok) throw new Error(response.statusText)
  return new Uint8Array(await response.arrayBuffer())
}

function throwLoadError(what: string): never {
  throw new Error(`${what} could not be loaded. Reload the page.`)
}
