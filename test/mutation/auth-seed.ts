// Runs one seed of the `auth` workload for the mutation tests.

import type { StorePlan } from '../../lib/workloads/index.js'
import type { Finding } from './habitats.js'
import { run } from './on-store.js'

export const runSeed = (seed: number, plan: Partial<StorePlan>): Finding => run(seed, { workload: 'auth', options: { plan } })
