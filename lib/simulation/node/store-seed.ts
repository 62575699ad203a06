// Runs one seed of a workload on the store. The thread pool (lib/runtime/threads/seed-pool.ts) calls it by name.

import { load } from '../../../actors/roster.js'
import { perform, type RunListener, type SeedAnswer, type SeedOrder } from '../../workloads/index.js'
import { wireCopy } from './wire-copy.js'

const store = await load('store')

export const runSeed = (seed: number, order: SeedOrder, listener?: RunListener): SeedAnswer =>
  perform({ store: { store, wireCopy } }, seed, order, listener)
