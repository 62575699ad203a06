// Problems: what holds a controller up, in words for `kabuki status`.
//
// Guarantee: a problem is told once it has lasted ten seconds, and no longer than it lasts. What fails for a moment is no problem.

import { groupResource, type Informer } from '../client/index.js'
import type { ApiObject } from '../object/index.js'

const reportAfterMs = 10_000
const messageCharsMax = 300

interface Problem {
  readonly text: string
  readonly sinceMs: number
}

export class Problems {
  readonly #informers = new Map<Informer<ApiObject>, number>() // With the time at which each began.
  readonly #heldUp = new Map<string, Problem>() // By the key of the work.

  watch(informer: Informer<ApiObject>, nowMs: number): void {
    this.#informers.set(informer, nowMs)
  }

  unwatch(informer: Informer<ApiObject>): void {
    this.#informers.delete(informer)
  }

  /** `text`: why the work of that key cannot be finished; undefined if nothing holds it up any more. */
  note(key: string, text: string | undefined, nowMs: number): void {
    if (text === undefined) this.#heldUp.delete(key)
    else this.#heldUp.set(key, { text, sinceMs: this.#heldUp.get(key)?.sinceMs ?? nowMs })
  }

  /** What is to be told now ('' if nothing), and when that changes if nothing else happens. */
  at(nowMs: number): { readonly text: string; readonly dueMs: number } {
    const all = [...this.#heldUp.values()]
    for (const [{ resource, synced, failure }, beganMs] of this.#informers) {
      if (synced && failure === undefined) continue
      const text = `cannot ${synced ? 'watch' : 'list'} ${groupResource(resource)}: ${failure?.error.message ?? 'no answer yet'}`
      all.push({ text, sinceMs: failure?.sinceMs ?? beganMs })
    }
    const [first, ...others] = all.filter(({ sinceMs }) => sinceMs + reportAfterMs <= nowMs)
    const dueMs = all.reduce(
      (soonest, { sinceMs }) => (sinceMs + reportAfterMs > nowMs ? Math.min(soonest, sinceMs + reportAfterMs) : soonest),
      Number.POSITIVE_INFINITY
    )
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`
    return { text: first === undefined ? '' : first.text.slice(0, messageCharsMax) + more, dueMs }
  }
}
