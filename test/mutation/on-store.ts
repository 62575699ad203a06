// On store: runs of workloads on the store, as `lib/simulation/node/store-seed.ts`, without the roster: in a bundle it would bring every other actor.

import { store } from '../../actors/store.js'
import type { AnyActor } from '../../lib/runtime/actor/index.js'
import { wireCopy } from '../../lib/simulation/node/wire-copy.js'
import { perform, type SeedAnswer, type SeedOrder } from '../../lib/workloads/index.js'

export const run = (seed: number, order: SeedOrder): SeedAnswer =>
  perform({ store: { store: store as unknown as AnyActor, wireCopy } }, seed, order)
