// Store seed: a run of one of the workloads on the store, in turn by seed, or of `membership`, for the zoo.

import type { StorePlan, WorkloadName } from '../../lib/workloads/index.js'
import type { Finding } from './habitats.js'
import { run } from './on-store.js'

const workloads: readonly WorkloadName[] = ['kv', 'txn', 'watch']

export const runSeed = (seed: number, plan: Partial<StorePlan>): Finding =>
  run(seed, {
    workload: plan.movesEveryMs === undefined ? (workloads[seed % workloads.length] as WorkloadName) : 'membership',
    options: { plan }
  })
