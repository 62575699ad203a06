// Runs one seed of the `lease` workload for the mutation tests.

import type { StoreRunConfig } from '../../lib/workloads/index.js'
import type { RunnerResult } from './habitats.js'
import { runStoreWorkload } from './on-store.js'

export const runSeed = (seed: number, plan: Partial<StoreRunConfig>): RunnerResult =>
  runStoreWorkload(seed, { workload: 'lease', options: { plan } })
