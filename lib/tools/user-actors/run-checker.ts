// Computes the verdict on a run of a user's system, and the time of its first failure. It is used on worker threads, in
// the simulator and in the playground.
//
// Guarantee: the verdict depends only on the events. A run in which nothing was checked does not pass.

import { deepFreeze, type UserFacts } from './convert-published-state-to-scalars.js'
import type { Facts, System } from './entry-point/index.js'
import { formatUserValue } from './forbidden-globals.js'
import { type FrozenValueMessage, ModuleInstance } from './module-instance.js'
import { OperationHistory } from './operation-history.js'
import type { RunEvent } from './run-events.js'
import type { LoadedSystem } from './system-definition-validation.js'

export interface RunFailure {
  readonly atUs: number
  /** A short name for the guarantee that was violated. */
  readonly guarantee: string
  readonly excerpt: string
}

export interface RunVerdict {
  readonly failure?: RunFailure
  /** The reason why the run is inconclusive, if nothing failed but the run cannot count as passed. */
  readonly unknown?: string
  /** The number of recorded operations. */
  readonly operations: number
}

/**
 * The `guarantee` that is reported when the user's code breaks a rule for actors. This is a programming error
 * regardless of the seed.
 */
export const actorRulesGuarantee = 'the rules of actors'

const failedReasonPrefix = 'failed: ' // The prefix of the exit reason that the dispatcher reports when an actor throws.
const noFacts: UserFacts = Object.freeze({})
const nothingCheckedMessage =
  'nothing was checked: give the system `always` or `eventually` over what its actors show, or have clients `record` requests that succeed'

const throwRule = 'An invariant must not throw. An actor that is down has the facts {}'
const frozenFact: FrozenValueMessage = {
  description: 'a fact or a module-level object',
  rule: 'An invariant must only read: copy an array before you sort it'
}

/** The period after all faults are healed in which the `eventually` conditions are checked. */
interface SettlePeriod {
  readonly fromUs: number
  readonly untilUs: number
  readonly factsAtHealing: Facts
  unmet: readonly string[]
}

export class RunChecker {
  /** The first failure so far. It excludes linearizability violations, which only `verdict` checks. */
  failure: RunFailure | undefined
  readonly #system: LoadedSystem
  readonly #instance: ModuleInstance
  readonly #always: NonNullable<System['always']>
  readonly #eventually: NonNullable<System['eventually']>
  readonly #factsByAddress = new Map<string, UserFacts>() // Only running actors have an entry.
  readonly #operations = new OperationHistory()
  #settling: SettlePeriod | undefined
  #hasSettled = false
  #hasFacts = false

  constructor(system: LoadedSystem) {
    this.#system = system
    this.#instance = new ModuleInstance(system.compiled, () => {}, system.onCall)
    const { always = {}, eventually = {} } = this.#instance.exported as System
    this.#always = always
    this.#eventually = eventually
  }

  /** Events must be passed in chronological order. */
  handleEvent(event: RunEvent): void {
    const { atUs } = event
    this.#checkEventually(atUs)
    if (event.what === 'invoked' || event.what === 'returned') return this.#operations.handleEvent(event)
    if (this.failure !== undefined) return
    if (event.what === 'struck') this.#settling = undefined
    else if (event.what === 'healed') {
      const settleUs = this.#system.settleMs * 1000
      this.#settling = {
        fromUs: atUs + settleUs / 2,
        untilUs: atUs + settleUs,
        factsAtHealing: this.#facts(),
        unmet: Object.keys(this.#eventually)
      }
    } else if (!this.#system.actors.has(event.address)) return
    else if (event.what === 'shown') {
      this.#factsByAddress.set(event.address, deepFreeze({ ...event.facts }))
      this.#hasFacts ||= Object.keys(event.facts).length > 0
      this.#checkAlways(atUs)
    } else if (event.reason.startsWith(failedReasonPrefix))
      this.failure = { atUs, guarantee: actorRulesGuarantee, excerpt: event.reason.slice(failedReasonPrefix.length) }
    else if (this.#factsByAddress.delete(event.address)) this.#checkAlways(atUs)
  }

  /** The verdict so far. The run may continue afterwards. */
  verdict(endUs: number): RunVerdict {
    this.#checkEventually(endUs)
    const { count: operations, hasSuccess } = this.#operations
    const linearizability = this.#operations.check()
    const [failure] = [this.failure, linearizability.failure]
      .filter(candidate => candidate !== undefined)
      .sort((a, b) => a.atUs - b.atUs)
    if (failure !== undefined) return { failure, operations }
    const hasEventually = Object.keys(this.#eventually).length > 0
    const hasInvariants = hasEventually || Object.keys(this.#always).length > 0
    const unknown =
      linearizability.unknown ??
      (!hasSuccess && !(hasInvariants && this.#hasFacts) ? nothingCheckedMessage : undefined) ??
      (hasEventually && !this.#hasSettled
        ? `\`eventually\` is only checked ${this.#system.settleMs} ms after everything is healed`
        : undefined)
    return unknown === undefined ? { operations } : { unknown, operations }
  }

  #checkAlways(atUs: number): void {
    let facts: Facts | undefined
    for (const [name, holds] of Object.entries(this.#always)) {
      facts ??= this.#facts()
      if (!this.#evaluateInvariant(atUs, `always: ${name}`, () => holds(facts as Facts)))
        this.#fail(atUs, `always: ${name}`)
    }
  }

  /** Checks the `eventually` conditions against the current facts, which must have stayed unchanged until `nowUs`. */
  #checkEventually(nowUs: number): void {
    const settling = this.#settling
    if (settling === undefined || nowUs <= settling.fromUs || this.failure !== undefined) return
    const atUs = Math.min(nowUs, settling.untilUs)
    if (this.#factsByAddress.size === this.#system.actors.size)
      settling.unmet = settling.unmet.filter(
        name =>
          !this.#evaluateInvariant(atUs, `eventually: ${name}`, () =>
            this.#eventually[name]?.(this.#facts(), settling.factsAtHealing)
          )
      )
    if (nowUs < settling.untilUs) return
    this.#settling = undefined
    this.#hasSettled = true
    if (settling.unmet.length > 0) this.#fail(atUs, `eventually: ${settling.unmet[0]}`)
  }

  #evaluateInvariant(atUs: number, guarantee: string, call: () => unknown): boolean {
    const evaluate = (): boolean => {
      const holds = call()
      return typeof holds === 'boolean'
        ? holds
        : this.#instance.throwViolation(`returned ${formatUserValue(holds)}`, 'An invariant must return true or false')
    }
    try {
      return this.#instance.runGuarded(`“${guarantee}”`, evaluate, throwRule, frozenFact)
    } catch (error) {
      this.failure ??= { atUs, guarantee: actorRulesGuarantee, excerpt: (error as Error).message }
      return false
    }
  }

  #fail(atUs: number, guarantee: string): void {
    const { addresses } = this.#system
    const width = Math.max(...addresses.map(({ length }) => length))
    const lines = addresses.flatMap(address => {
      const facts = this.#factsByAddress.get(address)
      const fields =
        facts === undefined
          ? ['is down']
          : Object.entries(facts).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
      return fields.length === 0 ? [] : [`${address.padEnd(width)}  ${fields.join(' ')}`]
    })
    this.failure ??= { atUs, guarantee, excerpt: lines.join('\n') || 'no actor shows anything' }
  }

  /**
   * Returns the facts of all actors. Reading an unknown address is an error, because a misspelt address could make an
   * invariant always hold.
   */
  #facts(): Facts {
    const { addresses } = this.#system
    const all: Record<string, UserFacts> = {}
    for (const address of addresses) all[address] = this.#factsByAddress.get(address) ?? noFacts
    return new Proxy(all, {
      get: (_, key) =>
        key in all || typeof key === 'symbol' || key === 'toJSON'
          ? Reflect.get(all, key)
          : this.#instance.throwViolation(
              `read the facts of ${key}, where there is no actor,`,
              `The addresses are ${addresses.join(', ')}`
            )
    })
  }
}
