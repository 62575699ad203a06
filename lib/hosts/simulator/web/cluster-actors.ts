// Loads the actors for a simulated cluster in a browser. The cluster has the same topology and actors as with
// `kabuki up`.

import { find, load } from '../../../../actors/catalog.js'
import {
  defaultVersion,
  type KubernetesVersion,
  versionedResourceName
} from '../../../kubernetes/feature-gates/index.js'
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

export async function loadClusterActors(version: KubernetesVersion = defaultVersion) {
  const [schemas, { selectControllers }] = await Promise.all([
    loadSchemas(version).catch(() => throwLoadError('its schemas')),
    import('../../../kubernetes/controllers/index.js').catch(() => throwLoadError('its controllers')),
    ...simulatedActorNames.map(name => load(name).catch(() => throwLoadError('one of its components')))
  ])
  return {
    supervisor: find('supervisor'),
    store: find('store'),
    controllersOf: selectControllers,
    resources: new Map([[versionedResourceName(version, 'schemas.json'), schemas]])
  }
}

/** Fetches the schemas that the build generated next to this script. */
async function loadSchemas(version: KubernetesVersion): Promise<Uint8Array> {
  const isDefault = version === defaultVersion
  const response = await fetch(new URL(isDefault ? 'schemas.json' : `schemas-${version}.gzip`, import.meta.url))
  if (!response.ok) throw new Error(response.statusText)
  const schemas = isDefault ? response : new Response(response.body?.pipeThrough(new DecompressionStream('gzip')))
  return new Uint8Array(await schemas.arrayBuffer())
}

function throwLoadError(what: string): never {
  throw new Error(`${what} could not be loaded. Reload the page.`)
}
