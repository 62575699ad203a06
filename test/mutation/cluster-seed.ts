// Cluster seed: a run of a whole cluster, for the zoo.

import { runSeed as run } from '../../lib/simulation/node/cluster-seed.js'
import type { ClusterRunPlan } from '../../lib/workloads/index.js'
import type { Finding } from './habitats.js'

export const runSeed = (seed: number, plan: Partial<ClusterRunPlan>): Finding =>
  run(seed, { workload: 'kubernetes', options: { plan: { defines: false, ...plan } } })
