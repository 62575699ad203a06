// Runs one seed of a workload on a whole cluster. The thread pool (lib/runtime/threads/seed-pool.ts) calls `runSeed` by
// name.
//
// The cluster has the same topology and actors as with `kabuki up`. Each thread reads the generated resources once.

import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { find, loadAll } from '../../../actors/roster.js'
import type { SimulatedCast } from '../../faults/sim/index.js'
import { readResource } from '../../io/resources/node/port.js'
import { controllersOf } from '../../kubernetes/controllers/index.js'
import { kubernetesVersions, resourceOf } from '../../kubernetes/gates/index.js'
import { defaultShape, plan, simulatedGround } from '../../topology/index.js'
import { type ClusterCast, perform, type RunListener, type SeedAnswer, type SeedOrder } from '../../workloads/index.js'
import { schemasUrl } from './modules.js'
import { wireCopy } from './wire-copy.js'

if (!existsSync(schemasUrl)) throw new Error(`${fileURLToPath(schemasUrl)} is missing: \`npm run build\` makes it`)

await loadAll()

export const cast: ClusterCast & Omit<SimulatedCast, 'machines'> = {
  controllersOf,
  supervisor: find('supervisor'),
  wireCopy,
  plan: shape => plan({ ...defaultShape, ...shape }, simulatedGround).machines,
  resources: new Map(
    kubernetesVersions.map(version => resourceOf(version, 'schemas.json')).map(name => [name, new Uint8Array(readResource(name))])
  )
}

export const runSeed = (seed: number, order: SeedOrder, listener?: RunListener): SeedAnswer =>
  perform({ cluster: cast }, seed, order, listener)
