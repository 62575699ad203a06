// ApiRule: a fault of the API: whose requests, which of them, when, and one effect (docs/reference/api-faults.md).
//
// An apiserver only matches. Whether a rule fires is decided by one counter for the whole cluster, so that "the third" and "twice" hold across
// several servers and their restarts.

import type { Ref, Stream } from '../../../runtime/actor/index.js'

export interface ApiRule {
  readonly id: string
  /** Matches only requests from these actor addresses. A machine name matches all its actors. */
  readonly from?: readonly string[] | undefined
  readonly user?: string | undefined
  readonly group?: string | undefined
  readonly verbs?: readonly string[] | undefined
  /** For example `pods`, `deployments.apps`, `pods/status` or `pods/*`. Separate several with commas. A leading `-` excludes one. */
  readonly resource?: string | undefined
  readonly namespace?: string | undefined
  /** May contain the wildcards `*` and `?`. */
  readonly name?: string | undefined
  /** Only writes that change something match. */
  readonly changes?: boolean | undefined
  /** The first matching request that may be hit, counted from 1. */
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

/** A list omits this many of the latest changes, or all changes after this revision. */
export type StaleEffect = { readonly is: 'stale' } & ({ readonly changes: number } | { readonly revision: number })

export interface WatchEffect {
  readonly is: 'watch'
  readonly how: 'hold' | 'end' | 'reset' | 'silence' | 'expire' | 'gap' | 'drop'
  /** With `expire`: only watches that start from a revision below this one. */
  readonly before?: number | undefined
  /** With `hold`: each event is held this long. Without it, all are held until they are released. */
  readonly delayMs?: number | undefined
}

/** What an apiserver is told while rules can fire. */
export interface ApiFaults {
  readonly rules: readonly ApiRule[]
  readonly counter: Ref<RuleCounterProtocol>
  /** The counter wants to be told `missed`. */
  readonly countsMissed?: true
}

export interface RuleCounterProtocol {
  /** One request or watch matches these rules. Answers the first that fires, and counts its hit. */
  draw(matched: { readonly ids: readonly string[] }): { readonly id: string | null }
  /** A watch that this rule holds has missed its first event. */
  missed(rule: { readonly id: string }): void
  /** Stays open, without items, until what that rule holds is released or the rule ends. */
  hold(rule: { readonly id: string }): Stream<null>
}
