// Runs one seed of a workload on the store. The thread pool (lib/runtime/threads/seed-pool.ts) calls it by name.

import { load } from '../../../../actors/catalog.js'
import {
  type RunListener,
  runSeedRequest,
  type SeedRequest,
  type SeedResponse
} from '../../../tools/sim-command/workloads/index.js'
import { wireCopy } from './copy-message-through-codec.js'

const store = await load('store')

export const runSeed = (seed: number, order: SeedRequest, listener?: RunListener): SeedResponse =>
  runSeedRequest({ store: { store, wireCopy } }, seed, order, listener)
