// Runs the store with a planted bug: a restarted member serves reads of the latest revision from its own state, however
// stale.

import { store } from '../../../../../actors/store.js'
import type { AnyActor, Context } from '../../../../../lib/runtime/actor/index.js'
import type { StoreRange } from '../../../../../lib/store/storage/index.js'
import {
  runSeedRequest,
  type SeedRequest,
  type SeedResponse
} from '../../../../../lib/tools/sim-command/workloads/index.js'

type Handler = (ctx: unknown, state: object, body: unknown) => unknown
interface StoreDefinition {
  readonly init: (ctx: unknown, args: unknown) => object
  readonly on: Readonly<Record<string, Handler>>
}

const clusterStartMs = 1_767_225_600_000
const startupMs = 2_000 // A member that starts later than this has been restarted.

/** Call this once per run, because the actor remembers which members were restarted. */
export function flawedStore(): AnyActor {
  const restarted = new WeakSet<object>()
  const original = store as unknown as StoreDefinition
  return {
    ...original,
    init(ctx: Context<unknown>, args: unknown): object {
      const state = original.init(ctx, args)
      if (ctx.clusterMs > clusterStartMs + startupMs) restarted.add(state)
      return state
    },
    on: {
      ...original.on,
      range: (ctx: unknown, state: object, query: StoreRange) =>
        (original.on.range as Handler)(
          ctx,
          state,
          restarted.has(state) && query.revision === undefined ? { ...query, serializable: true } : query
        )
    }
  } as unknown as AnyActor
}

export const runSeed = (seed: number, order: SeedRequest): SeedResponse =>
  runSeedRequest({ store: { store: flawedStore() } }, seed, order)
