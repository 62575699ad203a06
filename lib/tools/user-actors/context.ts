// The `ctx` that a user's handlers receive. It validates each argument, because JavaScript callers and casts bypass the
// type checker, and then calls the internal context.

import {
  type Flow,
  type FlowStep,
  type HandlerContext,
  isFlow,
  type Outcome,
  type Ref
} from '../../runtime/actor/index.js'
import { isUnchanged, toScalarFacts, type UserFacts } from './convert-published-state-to-scalars.js'
import { copyPlainData } from './copy-plain-data.js'
import { rules } from './determinism-rules.js'
import type { Context } from './entry-point/index.js'
import { formatUserValue } from './forbidden-globals.js'
import type { ModuleInstance } from './module-instance.js'
import type { ActorReport } from './run-events.js'
import type { SavedStateJournal } from './saved-state.js'
import type { LoadedSystem, UserActor } from './system-definition-validation.js'

/** The members of an actor's incarnation that its context needs. */
export interface ContextHost {
  readonly system: LoadedSystem
  readonly runtimeCtx: HandlerContext<any, string, any>
  readonly instance: ModuleInstance
  readonly actor: UserActor
  readonly saves: SavedStateJournal
  readonly origin: { readonly from: string }
  run(flow: Flow<unknown>): void
  report(report: ActorReport): void
}

/** A recorded operation that has not returned yet. */
interface PendingOperation {
  readonly id: string
  readonly isRead: boolean
}

const effectsPerTurnMax = 2_000 // This is less than the capacity of a mailbox.
const logLengthMax = 1_000
const recentLogsMax = 5

/** The methods are arrow functions, so that a destructured `{ tell }` works as well as `ctx.tell`. */
export class UserContext implements Context {
  /** The most recent log lines of the current turn. */
  recentLogs: readonly string[] = []
  readonly #incarnation: ContextHost
  #publishedFacts: UserFacts | undefined
  #effectCount = 0
  #operationCount = 0

  constructor(incarnation: ContextHost) {
    this.#incarnation = incarnation
  }

  get self(): string {
    return this.#incarnation.runtimeCtx.self
  }
  get from(): string {
    return this.#incarnation.origin.from
  }
  get nowMs(): number {
    return this.#incarnation.runtimeCtx.nowMs
  }

  readonly random = (): number => this.#incarnation.runtimeCtx.random()

  readonly tell = (to: string, type: string, ...[body]: unknown[]): void =>
    this.#incarnation.runtimeCtx.tell(
      to as Ref<Record<string, (body: unknown) => void>>,
      type,
      this.#validateAndCopyMessage(to, type, body)
    )

  readonly timer = (name: string, delayMs: number): void =>
    this.#incarnation.runtimeCtx.timer(
      this.#validateTimerName(name),
      'monotonic',
      this.#validateDuration(delayMs, `set the timer ${name} to`)
    )

  readonly run = (flow: unknown): void =>
    isFlow(flow)
      ? this.#incarnation.run(flow)
      : this.#throwViolation('called ctx.run without a flow', 'Call a generator function: ctx.run(work(ctx, state))')

  readonly save = (state: unknown): void => this.#incarnation.saves.save(this.#copy(state, 'called ctx.save'))

  readonly show = (input: unknown): void => {
    if (this.#publishedFacts !== undefined && isUnchanged(input, this.#publishedFacts)) return this.#countEffect()
    const facts = this.#copy(input, 'called ctx.show') as UserFacts
    if (typeof facts !== 'object' || facts === null || Array.isArray(facts))
      this.#throwViolation(
        `showed ${formatUserValue(facts)}`,
        'Facts must be an object of named values, such as { term, log }; undefined omits a fact'
      )
    this.#incarnation.runtimeCtx.show(toScalarFacts(facts, this.#incarnation.instance.throwViolation))
    this.#publishedFacts = facts
    this.#incarnation.report({ what: 'shown', address: this.self, facts })
  }

  readonly log = (input: unknown): void => {
    this.#countEffect()
    const text = formatUserValue(input).slice(0, logLengthMax)
    this.recentLogs = [...this.recentLogs, text].slice(-recentLogsMax)
    this.#incarnation.runtimeCtx.log('log', { text })
  }

  // The following methods are called by the adapter, not by the user's code.

  startTurn(): void {
    this.#effectCount = 0
    this.recentLogs = []
  }

  /**
   * Publishes empty facts if `init` published none, because the checker considers an actor running only once it has
   * published facts.
   */
  markStarted(): void {
    if (this.#publishedFacts === undefined) this.show({})
  }

  validateStep(step: FlowStep & { readonly step: 'ask' | 'sleep' }): FlowStep {
    if (step.step === 'sleep')
      return { step: 'sleep', clock: 'monotonic', delayMs: this.#validateDuration(step.delayMs, 'slept for') }
    const { to, type, timeoutMs, body } = step
    if (!(Number.isFinite(timeoutMs) && timeoutMs > 0))
      this.#throwViolation(
        `asked ${formatUserValue(to)} with a timeout of ${formatUserValue(timeoutMs)}`,
        'Write ask(to, timeoutMs, type, body), with a timeout above 0'
      )
    return { step: 'ask', to, type, timeoutMs, body: this.#validateAndCopyMessage(to, type, body) }
  }

  recordInvocation(
    operation: { readonly read?: unknown; readonly write?: unknown; readonly value?: unknown } | undefined,
    request: unknown
  ): PendingOperation {
    const isRead = operation?.read !== undefined
    const key = isRead ? operation?.read : operation?.write
    if (typeof key !== 'string' || isRead === (operation?.value !== undefined) || !isFlow(request))
      this.#throwViolation(
        `recorded ${formatUserValue(operation)}`,
        'Write record({ read: key }, ask(…)) or record({ write: key, value }, ask(…))'
      )
    const id = `${this.#incarnation.runtimeCtx.incarnation}.${++this.#operationCount}`
    this.#incarnation.report({
      what: 'invoked',
      address: this.self,
      id,
      kind: isRead ? 'read' : 'write',
      key,
      value: this.#toCanonicalJson(operation?.value)
    })
    return { id, isRead }
  }

  recordReturn({ id, isRead }: PendingOperation, result: Outcome<unknown> | undefined): void {
    if (result?.ok !== true && typeof result?.error?.definite !== 'boolean')
      this.#throwViolation(
        `recorded a request that returned ${formatUserValue(result)}`,
        'The request must return the outcome of an ask'
      )
    const outcome = result.ok ? 'ok' : result.error.definite ? 'failed' : 'unknown'
    this.#incarnation.report({
      what: 'returned',
      address: this.self,
      id,
      outcome,
      value: this.#toCanonicalJson(isRead && result.ok ? result.value : null)
    })
  }

  // Checks ---------------------------------------------------------------------------------------------

  /** Serializes a value with sorted keys, so that equal values produce equal JSON. */
  #toCanonicalJson(value: unknown): string {
    const sortKeys = (_: string, child: unknown): unknown =>
      typeof child !== 'object' || child === null || Array.isArray(child)
        ? child
        : Object.fromEntries(Object.entries(child).sort(([a], [b]) => (a < b ? -1 : 1)))
    const copy = this.#copy(value ?? null, 'recorded an operation')
    return typeof copy === 'object' ? JSON.stringify(copy, sortKeys) : JSON.stringify(copy)
  }

  #validateAndCopyMessage(to: string, type: string, body: unknown): unknown {
    const { actors } = this.#incarnation.system
    const receiver = actors.get(to)
    const action = `sent ${formatUserValue(type)} to ${formatUserValue(to)}`
    if (receiver === undefined)
      this.#throwViolation(`${action}, where there is no actor,`, `The addresses are ${[...actors.keys()].join(', ')}`)
    const { on = {} } = receiver
    if (!Object.hasOwn(on, type))
      this.#throwViolation(
        `${action}, which has no such handler,`,
        `It handles ${Object.keys(on).join(', ') || 'nothing'}`
      )
    return this.#copy(body, action)
  }

  #validateTimerName(name: string): string {
    const { timers = {} } = this.#incarnation.actor
    if (Object.hasOwn(timers, name)) return name
    return this.#throwViolation(
      `named a timer ${formatUserValue(name)}, which it does not have,`,
      `Its timers are ${Object.keys(timers).join(', ') || 'none'}`
    )
  }

  /** A negative duration counts as zero, because `deadlineMs - ctx.nowMs` is negative once the deadline has passed. */
  #validateDuration(ms: number, action: string): number {
    return Number.isFinite(ms)
      ? Math.max(0, ms)
      : this.#throwViolation(`${action} ${formatUserValue(ms)}`, 'A duration must be a finite number of milliseconds')
  }

  #copy(value: unknown, action: string): unknown {
    this.#countEffect()
    return copyPlainData(value, action, this.#incarnation.instance.throwViolation)
  }

  #countEffect(): void {
    if (++this.#effectCount > effectsPerTurnMax)
      this.#throwViolation(`sent, saved, showed or logged over ${effectsPerTurnMax} times in one turn`, rules.returns)
  }

  #throwViolation(action: string, rule: string): never {
    return this.#incarnation.instance.throwViolation(action, rule)
  }
}
