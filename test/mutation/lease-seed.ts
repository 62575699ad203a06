// Runs one seed of the `lease` workload for the mutation tests.

import type { StoreRunConfig } from '../../lib/tools/sim-command/workloads/index.js'
import { runStoreWorkload } from './store-runner.js'
import type { RunnerResult } from './workloads.js'

export const runSeed = (seed: number, plan: Partial<StoreRunConfig>): RunnerResult =>
  runStoreWorkload(seed, { workload: 'lease', options: { plan } })
