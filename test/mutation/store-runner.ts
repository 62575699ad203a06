// Runs store workloads like `lib/simulation/node/store-seed.ts`, but without the actor catalog, which would pull every
// other actor into the bundle.

import { store } from '../../actors/store.js'
import type { AnyActor } from '../../lib/runtime/actor/index.js'
import { runSeedRequest, type SeedRequest, type SeedResponse } from '../../lib/sim-command/workloads/index.js'
import { wireCopy } from '../../lib/simulation/node/copy-message-through-codec.js'

export const runStoreWorkload = (seed: number, order: SeedRequest): SeedResponse =>
  runSeedRequest({ store: { store: store as unknown as AnyActor, wireCopy } }, seed, order)
