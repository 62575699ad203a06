// Runs one seed of a store workload for the mutation tests. It uses `membership` if the plan changes members, and
// otherwise picks the workload by seed.

import type { StorePlan, WorkloadName } from '../../lib/workloads/index.js'
import type { Finding } from './habitats.js'
import { run } from './on-store.js'

const workloads: readonly WorkloadName[] = ['kv', 'txn', 'watch']

export const runSeed = (seed: number, plan: Partial<StorePlan>): Finding =>
  run(seed, {
    workload: plan.movesEveryMs === undefined ? (workloads[seed % workloads.length] as WorkloadName) : 'membership',
    options: { plan }
  })
