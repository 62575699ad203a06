// Wraps a user's actor as an internal actor, so that worker threads and the simulator both run it with the usual cell
// and dispatcher.
//
// Guarantee: `init` gets the saved state, and messages wait until it has run. Everything sent, returned or saved is
// copied, so an actor may modify it afterwards. Breaking a rule of `determinism-rules.ts` stops the actor, with the
// full error message as the reason.

import { disk } from '../../io/disk/index.js'
import {
  type AnyActor,
  type DeferredReply,
  type Flow,
  type FlowStep,
  type HandlerContext,
  isFlow,
  Rejection,
  reject
} from '../../runtime/actor/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { ConditionWaiters, resumesMax } from './condition-waiters.js'
import { type ContextHost, UserContext } from './context.js'
import { copyPlainData } from './copy-plain-data.js'
import { rules } from './determinism-rules.js'
import { formatUserValue } from './forbidden-globals.js'
import { ModuleInstance } from './module-instance.js'
import type { ActorReport } from './run-events.js'
import { SavedStateJournal } from './saved-state.js'
import {
  actorNameOf,
  findActorSpec,
  handlerKey,
  type LoadedSystem,
  type UserActor
} from './system-definition-validation.js'

type RuntimeContext = HandlerContext<any, string, any>

export interface AdapterOptions {
  /**
   * Receives the actor's facts and recorded operations. It is called within the turn, so messages that it sends stay
   * ordered after an earlier save. By default, operations are logged.
   */
  readonly report?: (ctx: RuntimeContext, report: ActorReport) => void
  /**
   * Called at each turn. If the user's actors take too many turns, it returns a description of the violation, which
   * fails the current actor.
   */
  readonly checkTurnRate?: () => string | undefined
}

/** Identifies the message, timer or `init` call that started a turn. All later turns of a flow keep the same origin. */
interface TurnOrigin {
  readonly callLabel: string
  readonly from: string
}

interface Message {
  readonly type: string
  readonly body: unknown
  readonly from: string
  readonly expectsReply: boolean
}

/** The step that `until` yields. The adapter handles this step itself, because the runtime does not support it. */
interface UntilStep {
  readonly step: 'until'
  readonly condition: () => unknown
  readonly timeoutMs: number
}

type FlowEndCallback = (value: unknown) => void

const pendingMessagesMax = 4096 // This equals the capacity of a mailbox.
const flowsMax = 10_000

export function wrapUserActor(system: LoadedSystem, address: string, options: AdapterOptions = {}): AnyActor {
  const { on = {}, timers = {} } = system.actors.get(address) as UserActor
  const wrapHandlers = (
    table: 'on' | 'timers',
    handlers: object,
    call: (incarnation: Incarnation, name: string, body: unknown) => unknown
  ) =>
    Object.fromEntries(
      Object.keys(handlers).map(name => {
        const key = handlerKey(address, table, name)
        const handler = (_ctx: unknown, incarnation: Incarnation, body?: unknown): unknown => {
          system.executedHandlers?.add(key)
          return call(incarnation, name, body)
        }
        return [name, handler]
      })
    )
  return {
    name: actorNameOf(address),
    ports: [disk],
    init: ctx => new Incarnation(system, ctx, options),
    on: wrapHandlers('on', on, (incarnation, type, body) => incarnation.receive(type, body)),
    timers: wrapHandlers('timers', timers, (incarnation, name) => incarnation.handleTimer(name))
  }
}

function logOperation(ctx: RuntimeContext, { what, address: _, ...fields }: ActorReport): void {
  if (what !== 'shown') ctx.log(what, fields)
}

class Incarnation implements ContextHost {
  readonly system: LoadedSystem
  readonly runtimeCtx: RuntimeContext
  readonly instance: ModuleInstance
  readonly actor: UserActor
  readonly saves: SavedStateJournal
  origin: TurnOrigin
  readonly #options: AdapterOptions
  readonly #ctx: UserContext
  readonly #conditions: ConditionWaiters
  #state: unknown
  /** The messages that arrive before `init` has run. This is undefined afterwards. */
  #pendingMessages: (readonly [Message, DeferredReply<unknown>])[] | undefined = []
  #waitingFlowCount = 0

  constructor(system: LoadedSystem, runtimeCtx: RuntimeContext, options: AdapterOptions) {
    this.system = system
    this.runtimeCtx = runtimeCtx
    this.#options = options
    this.origin = { callLabel: `${runtimeCtx.self}, in init,`, from: runtimeCtx.self }
    this.instance = new ModuleInstance(
      system.compiled,
      text => void (this.#pendingMessages === undefined && this.#ctx.log(text)),
      system.onCall
    )
    const { actor, args } = findActorSpec(this.instance.exported, runtimeCtx.self)
    this.actor = actor
    this.saves = new SavedStateJournal(runtimeCtx)
    this.#ctx = new UserContext(this)
    this.#conditions = new ConditionWaiters(runtimeCtx)
    runtimeCtx.run(this.#start(args))
  }

  *#start(args: unknown): Flow<void> {
    const recovered = yield* this.saves.recover()
    if (typeof recovered === 'string') return this.runtimeCtx.stop(`its disk cannot be read: ${recovered}`)
    const waiting = this.#pendingMessages ?? []
    this.#pendingMessages = undefined
    this.#runTurn(this.origin, () => {
      this.#state = this.actor.init(this.#ctx, this.#copy(args, 'was started'), recovered.saved)
      if (isFlow(this.#state))
        this.instance.throwViolation(
          'returned a flow',
          'init must return the state directly: start flows with ctx.run(…)'
        )
      this.#ctx.markStarted()
    })
    for (const [message, deferredReply] of waiting) {
      const reply = this.#handle(message, () => deferredReply)
      if (reply !== deferredReply) this.runtimeCtx.reply(deferredReply, reply)
    }
  }

  receive(type: string, body: unknown): unknown {
    const { runtimeCtx } = this
    const message = { type, body, from: runtimeCtx.from, expectsReply: Number.isFinite(runtimeCtx.leftMs) }
    if (this.#pendingMessages === undefined) return this.#handle(message, () => runtimeCtx.defer())
    if (this.#pendingMessages.length >= pendingMessagesMax)
      return reject('overloaded', `${runtimeCtx.self} is still starting`)
    const deferredReply = runtimeCtx.defer()
    this.#pendingMessages.push([message, deferredReply])
    return deferredReply
  }

  /**
   * Runs the user's handler and returns its reply, or the deferred reply from `defer` if the handler has to wait. A
   * waiting flow runs independently of its request, because the runtime would otherwise cancel it when the caller times
   * out.
   */
  #handle({ type, body, from, expectsReply }: Message, defer: () => DeferredReply<unknown>): unknown {
    const origin = { callLabel: `${this.runtimeCtx.self}, handling ${type} from ${from},`, from }
    const toReply = (value: unknown): unknown =>
      !expectsReply ? undefined : value instanceof Rejection ? value : this.#copy(value, 'answered')
    return this.#runTurn(origin, () => {
      const result = getOwn(this.actor.on, type)?.(this.#ctx, this.#state, this.#copy(body, 'was called'))
      if (!isFlow(result)) return toReply(result)
      const first = this.#advance(result, undefined)
      if (first.done === true) return toReply(first.value)
      const deferredReply = defer()
      this.#suspend(result, first.value, value => this.runtimeCtx.reply(deferredReply, toReply(value)))
      return deferredReply
    })
  }

  handleTimer(name: string): void {
    this.#runTurn({ callLabel: `${this.runtimeCtx.self}, in timer ${name},`, from: this.runtimeCtx.self }, () => {
      const result = getOwn(this.actor.timers, name)?.(this.#ctx, this.#state)
      if (isFlow(result)) this.run(result)
    })
  }

  run(flow: Flow<unknown>): void {
    const first = this.#advance(flow, undefined)
    if (first.done !== true) this.#suspend(flow, first.value, () => {})
  }

  report(report: ActorReport): void {
    ;(this.#options.report ?? logOperation)(this.runtimeCtx, report)
  }

  #runTurn<Result>(origin: TurnOrigin, call: () => Result): Result {
    this.#conditions.resumeDue()
    const result = this.#runGuarded(origin, call)
    this.#conditions.check()
    return result
  }

  #runGuarded<Result>(origin: TurnOrigin, call: () => Result): Result {
    this.origin = origin
    this.#ctx.startTurn()
    try {
      return this.instance.runGuarded(origin.callLabel, () => {
        const action = this.#options.checkTurnRate?.()
        return action === undefined ? call() : this.instance.throwViolation(action, rules.busyLoop)
      })
    } catch (error) {
      // The effects of a failed turn are discarded, including its logs. The logs help to find the cause, so we add the
      // latest ones to the error.
      const message = [(error as Error).message, ...this.#ctx.recentLogs.map(text => `It logged: ${text}`)].join('\n')
      throw Object.assign(new Error(message), { stack: message })
    }
  }

  #suspend(flow: Flow<unknown>, step: FlowStep | UntilStep, onEnd: FlowEndCallback): void {
    if (++this.#waitingFlowCount > flowsMax)
      this.instance.throwViolation(`has over ${flowsMax} waiting flows`, 'Let flows finish before you start more')
    if (step.step === 'until') this.#waitUntil(flow, step, onEnd)
    else this.runtimeCtx.run(this.#runRemainingSteps(flow, step, onEnd))
  }

  #waitUntil(flow: Flow<unknown>, { condition, timeoutMs }: UntilStep, onEnd: FlowEndCallback): void {
    const { origin, instance } = this
    const isMet = (): boolean => {
      this.origin = origin
      return instance.runGuarded(origin.callLabel, () => this.#evaluateCondition(flow, condition))
    }
    const resume = (input: boolean): void =>
      this.#runTurn(origin, () => {
        this.#waitingFlowCount--
        const next = this.#advance(flow, input)
        if (next.done === true) onEnd(next.value)
        else this.#suspend(flow, next.value, onEnd)
      })
    const fail = (): never =>
      instance.runGuarded(origin.callLabel, () =>
        this.#throwViolationInFlow(flow, `woke its own flows over ${resumesMax} times in a row`, rules.busyLoop)
      )
    this.#conditions.add({ isMet, resume, fail }, timeoutMs)
  }

  #evaluateCondition(flow: Flow<unknown>, condition: () => unknown): boolean {
    const holds = condition()
    if (typeof holds === 'boolean') return holds
    return this.#throwViolationInFlow(
      flow,
      `waited for a condition that returned ${formatUserValue(holds)}`,
      'A condition must return true or false'
    )
  }

  /**
   * Reports a rule violation from inside the flow, so that the error names the user's line. This works because `until`,
   * when it is resumed with a function, calls that function.
   */
  #throwViolationInFlow(flow: Flow<unknown>, action: string, rule: string): never {
    const breach = (): never => this.instance.throwViolation(action, rule)
    flow.next(breach)
    return breach()
  }

  /** Runs a flow that is waiting on a step of the runtime, until it ends or waits for a condition. */
  *#runRemainingSteps(flow: Flow<unknown>, first: FlowStep, onEnd: FlowEndCallback): Flow<void> {
    const { origin } = this
    for (let step: FlowStep | undefined = first; step !== undefined;) {
      const input: unknown = yield step
      step = this.#runTurn(origin, (): FlowStep | undefined => {
        const next = this.#advance(flow, this.#copy(input, 'was answered'))
        if (next.done === true) {
          onEnd(next.value)
          this.#waitingFlowCount--
        } else if (next.value.step === 'until') this.#waitUntil(flow, next.value, onEnd)
        else return next.value
        return undefined
      })
    }
  }

  /** Runs the flow until it ends or yields a step that has to wait. */
  #advance(flow: Flow<unknown>, input: unknown): IteratorResult<FlowStep | UntilStep, unknown> {
    for (let next = flow.next(input); ;) {
      if (next.done === true) return next
      const step: any = next.value
      if (step?.step === 'invoke') next = flow.next(this.#ctx.recordInvocation(step.operation, step.request))
      else if (step?.step === 'return') next = flow.next(this.#ctx.recordReturn(step.id, step.outcome))
      else if (step?.step === 'ask' || step?.step === 'sleep') return { value: this.#ctx.validateStep(step) }
      else if (step?.step === 'until') {
        if (typeof step.condition !== 'function' || !Number.isFinite(step.timeoutMs))
          this.#throwViolationInFlow(flow, 'called until without a condition or a timeout', rules.until)
        if (!this.#evaluateCondition(flow, step.condition))
          return { value: { ...step, timeoutMs: Math.max(0, step.timeoutMs) } }
        next = flow.next(true)
      } else
        this.instance.throwViolation(
          `yielded ${isFlow(step) ? 'a flow' : formatUserValue(step)}`,
          'Write yield* (with the star) before a flow such as ask(…)'
        )
    }
  }

  #copy(value: unknown, action: string): unknown {
    return copyPlainData(value, action, this.instance.throwViolation)
  }
}
