// Tracks the problems that block a controller, and describes them for `kabuki status`.
//
// A problem is reported once it has lasted ten seconds, and only until it is resolved. Brief failures are not reported.

import { groupResource, type Informer } from '../client/index.js'
import type { ApiObject } from '../object/index.js'

const reportAfterMs = 10_000
const messageCharsMax = 300

interface Problem {
  readonly text: string
  readonly sinceMs: number
}

export class ProblemTracker {
  readonly #informers = new Map<Informer<ApiObject>, number>() // Maps each informer to its start time.
  readonly #blocked = new Map<string, Problem>() // The blocked work items, by queue key.

  watch(informer: Informer<ApiObject>, nowMs: number): void {
    this.#informers.set(informer, nowMs)
  }

  unwatch(informer: Informer<ApiObject>): void {
    this.#informers.delete(informer)
  }

  /** `text` is the reason why the key cannot be reconciled, or undefined if it is no longer blocked. */
  record(key: string, text: string | undefined, nowMs: number): void {
    if (text === undefined) this.#blocked.delete(key)
    else this.#blocked.set(key, { text, sinceMs: this.#blocked.get(key)?.sinceMs ?? nowMs })
  }

  /**
   * Returns the text to report ('' if there is no problem), and the time at which the next problem becomes old enough
   * to report.
   */
  summaryAt(nowMs: number): { readonly text: string; readonly dueMs: number } {
    const problems = [...this.#blocked.values()]
    for (const [{ resource, synced, failure }, startedMs] of this.#informers) {
      if (synced && failure === undefined) continue
      const text = `cannot ${synced ? 'watch' : 'list'} ${groupResource(resource)}: ${failure?.error.message ?? 'no answer yet'}`
      problems.push({ text, sinceMs: failure?.sinceMs ?? startedMs })
    }
    const [first, ...others] = problems.filter(({ sinceMs }) => sinceMs + reportAfterMs <= nowMs)
    const dueMs = problems.reduce(
      (soonest, { sinceMs }) =>
        sinceMs + reportAfterMs > nowMs ? Math.min(soonest, sinceMs + reportAfterMs) : soonest,
      Number.POSITIVE_INFINITY
    )
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`
    return { text: first === undefined ? '' : first.text.slice(0, messageCharsMax) + more, dueMs }
  }
}
