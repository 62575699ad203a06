// Runs one seed of a whole simulated cluster for the mutation tests.

import type { ClusterRunConfig } from '../../lib/sim-command/workloads/index.js'
import { runSeed as run } from '../../lib/simulation/node/cluster-seed.js'
import type { RunnerResult } from './workloads.js'

export const runSeed = (seed: number, plan: Partial<ClusterRunConfig>): RunnerResult =>
  run(seed, { workload: 'kubernetes', options: { plan: { defines: false, ...plan } } })
