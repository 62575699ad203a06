// Runs one seed of a store workload for the mutation tests. It uses the `membership` workload if `plan.movesEveryMs` is
// set, and otherwise picks the workload by seed.

import type { StoreRunConfig, WorkloadName } from '../../lib/tools/sim-command/workloads/index.js'
import { runStoreWorkload } from './store-runner.js'
import type { RunnerResult } from './workloads.js'

const workloads: readonly WorkloadName[] = ['kv', 'txn', 'watch']

export const runSeed = (seed: number, plan: Partial<StoreRunConfig>): RunnerResult =>
  runStoreWorkload(seed, {
    workload: plan.movesEveryMs === undefined ? (workloads[seed % workloads.length] as WorkloadName) : 'membership',
    options: { plan }
  })
