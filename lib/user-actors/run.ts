// The events of a run of a user's system, as plain data. They are all that is needed to check the run, on either host.

import type { Shown } from './shown.js'

/** What an actor says of itself. A value is JSON; `id` is unique among the operations of that address. */
export type Report = { readonly address: string } & (
  | { readonly what: 'shown'; readonly facts: Shown } // Each life shows something once it has started.
  | { readonly what: 'invoked'; readonly id: string; readonly kind: 'read' | 'write'; readonly key: string; readonly value: string }
  | { readonly what: 'returned'; readonly id: string; readonly outcome: 'ok' | 'failed' | 'unknown'; readonly value: string }
)

export type RunEvent = { readonly atUs: number } & (
  | Report
  | { readonly what: 'down'; readonly address: string; readonly reason: string }
  | { readonly what: 'struck' } // A fault began.
  | { readonly what: 'healed' } // `heal --all`.
)
