// Computes the verdict on a run of a user's system, and the time of its first failure. It is used on worker threads, in
// the simulator and in the playground.
//
// Guarantee: the verdict depends only on the events. A run in which nothing was checked does not pass.

import type { Facts, System } from './entry-point/index.js'
import { textOf } from './globals.js'
import { type Frozen, Instance } from './instance.js'
import type { LoadedSystem } from './loaded-system.js'
import { Operations } from './operations.js'
import type { RunEvent } from './run.js'
import { deepFrozen, type Shown } from './shown.js'

export interface Failure {
  readonly atUs: number
  /** A short name for the guarantee that was violated. */
  readonly guarantee: string
  readonly excerpt: string
}

export interface Verdict {
  readonly failure?: Failure
  /** The reason why the run is inconclusive, if nothing failed but the run cannot count as passed. */
  readonly unknown?: string
  /** The number of recorded operations. */
  readonly operations: number
}

/**
 * The `guarantee` that is reported when the user's code breaks a rule for actors. This is a programming error
 * regardless of the seed.
 */
export const rulesKept = 'the rules of actors'

const brokenPrefix = 'failed: ' // The prefix of the exit reason that the dispatcher reports when an actor throws.
const none: Shown = Object.freeze({})
const nothingChecked =
  'nothing was checked: give the system `always` or `eventually` over what its actors show, or have clients `record` requests that succeed'

const throwRule = 'An invariant must not throw. An actor that is down has the facts {}'
const frozenFact: Frozen = {
  what: 'a fact or a module-level object',
  rule: 'An invariant must only read: copy an array before you sort it'
}

/** The period after all faults are healed in which the `eventually` conditions are checked. */
interface Settling {
  readonly fromUs: number
  readonly untilUs: number
  readonly factsBefore: Facts
  unmet: readonly string[]
}

export class Judge {
  /** The first failure so far. It excludes linearizability violations, which only `verdict` checks. */
  failure: Failure | undefined
  readonly #system: LoadedSystem
  readonly #instance: Instance
  readonly #always: NonNullable<System['always']>
  readonly #eventually: NonNullable<System['eventually']>
  readonly #shown = new Map<string, Shown>() // Only running actors have an entry.
  readonly #operations = new Operations()
  #settling: Settling | undefined
  #hasSettled = false
  #hasFacts = false

  constructor(system: LoadedSystem) {
    this.#system = system
    this.#instance = new Instance(system.compiled, () => {}, system.onCall)
    const { always = {}, eventually = {} } = this.#instance.exported as System
    this.#always = always
    this.#eventually = eventually
  }

  /** Events must be passed in chronological order. */
  hear(event: RunEvent): void {
    const { atUs } = event
    this.#settle(atUs)
    if (event.what === 'invoked' || event.what === 'returned') return this.#operations.hear(event)
    if (this.failure !== undefined) return
    if (event.what === 'struck') this.#settling = undefined
    else if (event.what === 'healed') {
      const settleUs = this.#system.settleMs * 1000
      this.#settling = {
        fromUs: atUs + settleUs / 2,
        untilUs: atUs + settleUs,
        factsBefore: this.#facts(),
        unmet: Object.keys(this.#eventually)
      }
    } else if (!this.#system.actors.has(event.address)) return
    else if (event.what === 'shown') {
      this.#shown.set(event.address, deepFrozen({ ...event.facts }))
      this.#hasFacts ||= Object.keys(event.facts).length > 0
      this.#checkAlways(atUs)
    } else if (event.reason.startsWith(brokenPrefix))
      this.failure = { atUs, guarantee: rulesKept, excerpt: event.reason.slice(brokenPrefix.length) }
    else if (this.#shown.delete(event.address)) this.#checkAlways(atUs)
  }

  /** The verdict so far. The run may continue afterwards. */
  verdict(endUs: number): Verdict {
    this.#settle(endUs)
    const { count: operations, hasAnswer } = this.#operations
    const searched = this.#operations.check()
    const [failure] = [this.failure, searched.failure].filter(one => one !== undefined).sort((a, b) => a.atUs - b.atUs)
    if (failure !== undefined) return { failure, operations }
    const isEventual = Object.keys(this.#eventually).length > 0
    const hasRules = isEventual || Object.keys(this.#always).length > 0
    const unknown =
      searched.unknown ??
      (!hasAnswer && !(hasRules && this.#hasFacts) ? nothingChecked : undefined) ??
      (isEventual && !this.#hasSettled
        ? `\`eventually\` is only checked ${this.#system.settleMs} ms after everything is healed`
        : undefined)
    return unknown === undefined ? { operations } : { unknown, operations }
  }

  #checkAlways(atUs: number): void {
    let facts: Facts | undefined
    for (const [name, holds] of Object.entries(this.#always)) {
      facts ??= this.#facts()
      if (!this.#holds(atUs, `always: ${name}`, () => holds(facts as Facts))) this.#fail(atUs, `always: ${name}`)
    }
  }

  /** Checks the `eventually` conditions against the current facts, which must have stayed unchanged until `nowUs`. */
  #settle(nowUs: number): void {
    const settling = this.#settling
    if (settling === undefined || nowUs <= settling.fromUs || this.failure !== undefined) return
    const atUs = Math.min(nowUs, settling.untilUs)
    if (this.#shown.size === this.#system.actors.size)
      settling.unmet = settling.unmet.filter(
        name => !this.#holds(atUs, `eventually: ${name}`, () => this.#eventually[name]?.(this.#facts(), settling.factsBefore))
      )
    if (nowUs < settling.untilUs) return
    this.#settling = undefined
    this.#hasSettled = true
    if (settling.unmet.length > 0) this.#fail(atUs, `eventually: ${settling.unmet[0]}`)
  }

  #holds(atUs: number, guarantee: string, call: () => unknown): boolean {
    const asked = (): boolean => {
      const holds = call()
      return typeof holds === 'boolean'
        ? holds
        : this.#instance.breach(`returned ${textOf(holds)}`, 'An invariant must return true or false')
    }
    try {
      return this.#instance.guarded(`“${guarantee}”`, asked, throwRule, frozenFact)
    } catch (error) {
      this.failure ??= { atUs, guarantee: rulesKept, excerpt: (error as Error).message }
      return false
    }
  }

  #fail(atUs: number, guarantee: string): void {
    const { addresses } = this.#system
    const width = Math.max(...addresses.map(({ length }) => length))
    const lines = addresses.flatMap(address => {
      const facts = this.#shown.get(address)
      const words = facts === undefined ? ['is down'] : Object.entries(facts).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
      return words.length === 0 ? [] : [`${address.padEnd(width)}  ${words.join(' ')}`]
    })
    this.failure ??= { atUs, guarantee, excerpt: lines.join('\n') || 'no actor shows anything' }
  }

  /**
   * Returns the facts of all actors. Reading an unknown address is an error, because a misspelt address could make an
   * invariant always hold.
   */
  #facts(): Facts {
    const { addresses } = this.#system
    const all: Record<string, Shown> = {}
    for (const address of addresses) all[address] = this.#shown.get(address) ?? none
    return new Proxy(all, {
      get: (_, key) =>
        key in all || typeof key === 'symbol' || key === 'toJSON'
          ? Reflect.get(all, key)
          : this.#instance.breach(`read the facts of ${key}, where there is no actor,`, `The addresses are ${addresses.join(', ')}`)
    })
  }
}
