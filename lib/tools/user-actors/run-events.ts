// The events of a run of a user's system, as plain data. They are all that is needed to check the run, on worker
// threads or in the simulator.

import type { UserFacts } from './convert-published-state-to-scalars.js'

/**
 * An event that an actor reports about itself. `value` is JSON text, and `id` is unique among the operations of that
 * address.
 */
export type ActorReport = {
  readonly address: string
} & ( // The actor published facts. Every incarnation does so once it has started.
  | { readonly what: 'shown'; readonly facts: UserFacts }
  | {
      readonly what: 'invoked'
      readonly id: string
      readonly kind: 'read' | 'write'
      readonly key: string
      readonly value: string
    }
  | {
      readonly what: 'returned'
      readonly id: string
      readonly outcome: 'ok' | 'failed' | 'unknown'
      readonly value: string
    }
)

export type RunEvent = { readonly atUs: number } & (
  | ActorReport
  | { readonly what: 'down'; readonly address: string; readonly reason: string }
  | { readonly what: 'struck' } // A fault was injected.
  | { readonly what: 'healed' } // All faults were healed, as by `heal --all`.
)
