// Runs store workloads like `lib/hosts/simulator/node/store-seed.ts`, but without the actor catalog, which would pull
// every other actor into the bundle.

import { store } from '../../actors/store.js'
import { wireCopy } from '../../lib/hosts/simulator/node/copy-message-through-codec.js'
import type { AnyActor } from '../../lib/runtime/actor/index.js'
import { runSeedRequest, type SeedRequest, type SeedResponse } from '../../lib/tools/sim-command/workloads/index.js'

export const runStoreWorkload = (seed: number, order: SeedRequest): SeedResponse =>
  runSeedRequest({ store: { store: store as unknown as AnyActor, wireCopy } }, seed, order)
