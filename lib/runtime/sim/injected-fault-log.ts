// An injection is a group of faults that a run injects together, with its time and duration. Injections are numbered in
// order, and a run can be limited to some of them, which is how a failing run is minimized. `kabuki sim` and its JSON
// output call them strikes.
//
// The number, time, kind and duration of an injection depend only on the seed, so omitting one does not change the
// others. Targets are chosen so that an injection has the same target in both runs, if that target exists in both.

import { forkSeed, type Random } from '../std/index.js'
import type { WorldChange } from './apply-and-heal-faults.js'

export interface Injection {
  readonly number: number
  readonly atMs: number
  readonly kind: string
  readonly faults: readonly WorldChange[]
  /** The time until the faults are healed, or Infinity if they never are. */
  readonly lastsMs: number
}

export class InjectionLog {
  readonly injected: Injection[] = []
  readonly #only: ReadonlySet<number> | undefined
  #lastNumber = 0

  /** `only` lists the numbers of the injections to perform. The default is all of them. */
  constructor(only?: readonly number[]) {
    this.#only = only === undefined ? undefined : new Set(only)
  }

  /** Assigns a number to the next injection. */
  next(): number {
    return ++this.#lastNumber
  }

  isEnabled(number: number): boolean {
    return this.#only?.has(number) ?? true
  }

  add(injection: Injection): void {
    this.injected.push(injection)
  }
}

/**
 * Picks a random name by rendezvous hashing. Adding or removing a name changes the result only if that name has the
 * highest score.
 */
export function pickStable(random: Random, names: readonly string[]): string | undefined {
  const salt = forkSeed(random)
  let best: string | undefined
  let bestScore = -1
  for (const name of names) {
    const score = scoreOf(salt, name)
    if (score <= bestScore) continue
    best = name
    bestScore = score
  }
  return best
}

/**
 * Computes FNV-1a followed by MurmurHash3's finalizer. Without the finalizer, names that differ only in their last
 * letter would get similar scores.
 */
function scoreOf(salt: number, name: string): number {
  let hash = salt ^ 0x811c9dc5
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
