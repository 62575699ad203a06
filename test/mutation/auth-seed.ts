// Runs one seed of the `auth` workload for the mutation tests.

import type { StoreRunConfig } from '../../lib/workloads/index.js'
import type { RunnerResult } from './habitats.js'
import { runStoreWorkload } from './on-store.js'

export const runSeed = (seed: number, plan: Partial<StoreRunConfig>): RunnerResult =>
  runStoreWorkload(seed, { workload: 'auth', options: { plan } })
