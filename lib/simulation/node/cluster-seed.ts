// Cluster seed: one run of a workload on the whole cluster, for a pool of threads (lib/runtime/threads/seed-pool.ts) to call by name.
//
// The same plan and the same roster as `kabuki up`; what is generated at build time is read here, once a thread.

import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { find, loadAll } from '../../../actors/roster.js'
import type { SimulatedCast } from '../../faults/sim/index.js'
import { readResource } from '../../io/resources/node/port.js'
import { controllersOf } from '../../kubernetes/controllers/index.js'
import { kubernetesVersions, resourceOf } from '../../kubernetes/gates/index.js'
import { defaultShape, plan, simulatedGround } from '../../plan/index.js'
import { type ClusterCast, perform, type RunListener, type SeedAnswer, type SeedOrder } from '../../proof/workloads/index.js'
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
