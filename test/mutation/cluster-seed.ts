// Runs one seed of a whole simulated cluster for the mutation tests.

import { runSeed as run } from '../../lib/hosts/simulator/node/cluster-seed.js'
import type { ClusterRunConfig } from '../../lib/tools/sim-command/workloads/index.js'
import type { RunnerResult } from './workloads.js'

export const runSeed = (seed: number, plan: Partial<ClusterRunConfig>): RunnerResult =>
  run(seed, { workload: 'kubernetes', options: { plan: { defines: false, ...plan } } })
