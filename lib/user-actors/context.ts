// The `ctx` that a user's handlers receive. It validates each argument, because JavaScript callers and casts bypass the type checker, and
// then calls the internal context.

import { type Flow, isFlow, type Outcome, type Ref, type Step, type Turn } from '../runtime/actor/index.js'
import type { Context } from './entry-point/index.js'
import { textOf } from './globals.js'
import type { Instance } from './instance.js'
import type { LoadedSystem, UserActor } from './loaded-system.js'
import { plainCopy } from './plain.js'
import { rules } from './rules.js'
import type { Report } from './run.js'
import type { Saves } from './saves.js'
import { isUnchanged, type Shown, scalarsOf } from './shown.js'

/** The members of an actor's incarnation that its context needs. */
export interface ContextHost {
  readonly system: LoadedSystem
  readonly ours: Turn<any, string, any>
  readonly instance: Instance
  readonly actor: UserActor
  readonly saves: Saves
  readonly occasion: { readonly from: string }
  run(flow: Flow<unknown>): void
  report(report: Report): void
}

/** A recorded operation that has not returned yet. */
interface Invoked {
  readonly id: string
  readonly isRead: boolean
}

const effectsPerTurnMax = 2_000 // This is less than the capacity of a mailbox.
const logLengthMax = 1_000
const loggedMax = 5

/** The methods are arrow functions, so that a destructured `{ tell }` works as well as `ctx.tell`. */
export class UserContext implements Context {
  /** The most recent log lines of the current turn. */
  logged: readonly string[] = []
  readonly #life: ContextHost
  #shown: Shown | undefined
  #effects = 0
  #operations = 0

  constructor(life: ContextHost) {
    this.#life = life
  }

  get self(): string {
    return this.#life.ours.self
  }
  get from(): string {
    return this.#life.occasion.from
  }
  get nowMs(): number {
    return this.#life.ours.nowMs
  }

  readonly random = (): number => this.#life.ours.random()

  readonly tell = (to: string, type: string, ...[body]: unknown[]): void =>
    this.#life.ours.tell(to as Ref<Record<string, (body: unknown) => void>>, type, this.#sent(to, type, body))

  readonly timer = (name: string, delayMs: number): void =>
    this.#life.ours.timer(this.#timerName(name), 'real', this.#duration(delayMs, `set the timer ${name} to`))

  readonly run = (flow: unknown): void =>
    isFlow(flow)
      ? this.#life.run(flow)
      : this.#breach('called ctx.run without a flow', 'Call a generator function: ctx.run(work(ctx, state))')

  readonly save = (state: unknown): void => this.#life.saves.save(this.#copy(state, 'called ctx.save'))

  readonly show = (given: unknown): void => {
    if (this.#shown !== undefined && isUnchanged(given, this.#shown)) return this.#count()
    const facts = this.#copy(given, 'called ctx.show') as Shown
    if (typeof facts !== 'object' || facts === null || Array.isArray(facts))
      this.#breach(`showed ${textOf(facts)}`, 'Facts must be an object of named values, such as { term, log }; undefined omits a fact')
    this.#life.ours.show(scalarsOf(facts, this.#life.instance.breach))
    this.#shown = facts
    this.#life.report({ what: 'shown', address: this.self, facts })
  }

  readonly log = (given: unknown): void => {
    this.#count()
    const text = textOf(given).slice(0, logLengthMax)
    this.logged = [...this.logged, text].slice(-loggedMax)
    this.#life.ours.log('log', { text })
  }

  // The following methods are called by the adapter, not by the user's code.

  turnBegins(): void {
    this.#effects = 0
    this.logged = []
  }

  /**
   * Publishes empty facts if `init` published none, because the checker considers an actor running only once it has
   * published facts.
   */
  started(): void {
    if (this.#shown === undefined) this.show({})
  }

  checked(step: Step & { readonly step: 'ask' | 'sleep' }): Step {
    if (step.step === 'sleep') return { step: 'sleep', clock: 'real', delayMs: this.#duration(step.delayMs, 'slept for') }
    const { to, type, timeoutMs, body } = step
    if (!(Number.isFinite(timeoutMs) && timeoutMs > 0))
      this.#breach(
        `asked ${textOf(to)} with a timeout of ${textOf(timeoutMs)}`,
        'Write ask(to, timeoutMs, type, body), with a timeout above 0'
      )
    return { step: 'ask', to, type, timeoutMs, body: this.#sent(to, type, body) }
  }

  invoked(
    operation: { readonly read?: unknown; readonly write?: unknown; readonly value?: unknown } | undefined,
    request: unknown
  ): Invoked {
    const isRead = operation?.read !== undefined
    const key = isRead ? operation?.read : operation?.write
    if (typeof key !== 'string' || isRead === (operation?.value !== undefined) || !isFlow(request))
      this.#breach(`recorded ${textOf(operation)}`, 'Write record({ read: key }, ask(…)) or record({ write: key, value }, ask(…))')
    const id = `${this.#life.ours.life}.${++this.#operations}`
    this.#life.report({
      what: 'invoked',
      address: this.self,
      id,
      kind: isRead ? 'read' : 'write',
      key,
      value: this.#json(operation?.value)
    })
    return { id, isRead }
  }

  returned({ id, isRead }: Invoked, got: Outcome<unknown> | undefined): void {
    if (got?.ok !== true && typeof got?.error?.definite !== 'boolean')
      this.#breach(`recorded a request that returned ${textOf(got)}`, 'The request must return the outcome of an ask')
    const outcome = got.ok ? 'ok' : got.error.definite ? 'failed' : 'unknown'
    this.#life.report({ what: 'returned', address: this.self, id, outcome, value: this.#json(isRead && got.ok ? got.value : null) })
  }

  // Checks ---------------------------------------------------------------------------------------------

  /** Serializes a value with sorted keys, so that equal values produce equal JSON. */
  #json(value: unknown): string {
    const sorted = (_: string, part: unknown): unknown =>
      typeof part !== 'object' || part === null || Array.isArray(part)
        ? part
        : Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
    const copy = this.#copy(value ?? null, 'recorded an operation')
    return typeof copy === 'object' ? JSON.stringify(copy, sorted) : JSON.stringify(copy)
  }

  #sent(to: string, type: string, body: unknown): unknown {
    const { actors } = this.#life.system
    const receiver = actors.get(to)
    const deed = `sent ${textOf(type)} to ${textOf(to)}`
    if (receiver === undefined) this.#breach(`${deed}, where there is no actor,`, `The addresses are ${[...actors.keys()].join(', ')}`)
    const { on = {} } = receiver
    if (!Object.hasOwn(on, type))
      this.#breach(`${deed}, which has no such handler,`, `It handles ${Object.keys(on).join(', ') || 'nothing'}`)
    return this.#copy(body, deed)
  }

  #timerName(name: string): string {
    const { timers = {} } = this.#life.actor
    if (Object.hasOwn(timers, name)) return name
    return this.#breach(
      `named a timer ${textOf(name)}, which it does not have,`,
      `Its timers are ${Object.keys(timers).join(', ') || 'none'}`
    )
  }

  /** A negative duration counts as zero, because `deadlineMs - ctx.nowMs` is negative once the deadline has passed. */
  #duration(ms: number, deed: string): number {
    return Number.isFinite(ms)
      ? Math.max(0, ms)
      : this.#breach(`${deed} ${textOf(ms)}`, 'A duration must be a finite number of milliseconds')
  }

  #copy(value: unknown, deed: string): unknown {
    this.#count()
    return plainCopy(value, deed, this.#life.instance.breach)
  }

  #count(): void {
    if (++this.#effects > effectsPerTurnMax)
      this.#breach(`sent, saved, showed or logged over ${effectsPerTurnMax} times in one turn`, rules.returns)
  }

  #breach(deed: string, rule: string): never {
    return this.#life.instance.breach(deed, rule)
  }
}
