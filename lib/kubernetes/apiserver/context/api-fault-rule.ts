// An `ApiRule` injects a fault into the API. It selects clients and requests, specifies when to fire, and has one
// effect (docs/reference/api-faults.md).
//
// An apiserver only matches requests against rules. One cluster-wide counter decides whether a rule fires, so that
// `nth` and `times` hold across several servers and their restarts.

import type { Ref, Stream } from '../../../runtime/actor/index.js'

export interface ApiRule {
  readonly id: string
  /** Matches only requests from these actor addresses. A machine name matches all its actors. */
  readonly from?: readonly string[] | undefined
  readonly user?: string | undefined
  readonly group?: string | undefined
  readonly verbs?: readonly string[] | undefined
  /**
   * For example `pods`, `deployments.apps`, `pods/status` or `pods/*`. Separate several with commas. A leading `-`
   * excludes one.
   */
  readonly resource?: string | undefined
  readonly namespace?: string | undefined
  /** May contain the wildcards `*` and `?`. */
  readonly name?: string | undefined
  /** Only writes that change something match. */
  readonly changes?: boolean | undefined
  /** The number of the first matching request that the rule may affect, counted from 1. */
  readonly nth?: number | undefined
  readonly times?: number | undefined
  readonly share?: number | undefined
  readonly seed?: number | undefined
  readonly effect: RequestEffect | WatchEffect
}

export type RequestEffect =
  | { readonly is: 'fail'; readonly code: number; readonly retryAfterSeconds?: number | undefined }
  | { readonly is: 'lose'; readonly by: 'timeout' | 'reset' }
  /** Without `delayMs`, the request waits until it is released. */
  | { readonly is: 'wait'; readonly at: 'before' | 'after'; readonly delayMs?: number | undefined }
  | StaleEffect

/**
 * Makes a list stale. The list omits either the number of latest changes in `changes`, or all changes after `revision`.
 */
export type StaleEffect = { readonly is: 'stale' } & ({ readonly changes: number } | { readonly revision: number })

export interface WatchEffect {
  readonly is: 'watch'
  readonly how: 'hold' | 'end' | 'reset' | 'silence' | 'expire' | 'gap' | 'drop'
  /** Restricts `expire` to watches that start from a revision below this one. */
  readonly before?: number | undefined
  /** How long `hold` delays each event. Without it, events are held until they are released. */
  readonly delayMs?: number | undefined
}

/** The configuration that an apiserver receives while any rule is active. */
export interface ApiFaults {
  readonly rules: readonly ApiRule[]
  readonly counter: Ref<RuleCounterProtocol>
  /** Set if the server must send `missed` messages to the counter. */
  readonly countsMissed?: true
}

export interface RuleCounterProtocol {
  /**
   * Reports the rules that a request or watch matches. Replies with the first rule that fires, and counts that firing.
   */
  draw(matched: { readonly ids: readonly string[] }): { readonly id: string | null }
  /** Reports that a watch held by this rule has missed its first event. */
  missed(rule: { readonly id: string }): void
  /** Opens an empty stream that ends when the rule releases its held requests or is removed. */
  hold(rule: { readonly id: string }): Stream<null>
}
