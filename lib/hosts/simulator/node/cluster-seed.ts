// Runs one seed of a workload on a whole cluster. The thread pool (lib/runtime/threads/seed-pool.ts) calls `runSeed` by
// name.
//
// The cluster has the same topology and actors as with `kabuki up`. Each thread reads the generated resources once.

import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { find, loadAll } from '../../../../actors/catalog.js'
import type { SimulatedClusterSpec } from '../../../faults/sim/index.js'
import { readResource } from '../../../io/resources/node/port.js'
import { selectControllers } from '../../../kubernetes/controllers/index.js'
import { kubernetesVersions, versionedResourceName } from '../../../kubernetes/feature-gates/index.js'
import { buildTopology, defaultClusterConfig, simulatedEnvironment } from '../../../kubernetes/topology/index.js'
import {
  type ClusterActors,
  type RunListener,
  runSeedRequest,
  type SeedRequest,
  type SeedResponse
} from '../../../tools/sim-command/workloads/index.js'
import { wireCopy } from './copy-message-through-codec.js'
import { schemasUrl } from './module-urls.js'

if (!existsSync(schemasUrl)) throw new Error(`${fileURLToPath(schemasUrl)} is missing: \`npm run build\` makes it`)

await loadAll()

export const clusterActors: ClusterActors & Omit<SimulatedClusterSpec, 'machines'> = {
  controllersOf: selectControllers,
  supervisor: find('supervisor'),
  wireCopy,
  topology: config => buildTopology({ ...defaultClusterConfig, ...config }, simulatedEnvironment).machines,
  resources: new Map(
    kubernetesVersions
      .map(version => versionedResourceName(version, 'schemas.json'))
      .map(name => [name, new Uint8Array(readResource(name))])
  )
}

export const runSeed = (seed: number, order: SeedRequest, listener?: RunListener): SeedResponse =>
  runSeedRequest({ cluster: clusterActors }, seed, order, listener)
