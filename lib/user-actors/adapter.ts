// Wraps a user's actor as an internal actor, so that worker threads and the simulator both run it with the usual cell
// and dispatcher.
//
// Guarantee: `init` gets the saved state, and messages wait until it has run. Everything sent, returned or saved is
// copied, so an actor may modify it afterwards. Breaking a rule of `rules.ts` stops the actor, with the full error
// message as the reason.

import { disk } from '../io/disk/index.js'
import { type AnyActor, type Flow, isFlow, type Later, Refusal, refuse, type Step, type Turn } from '../runtime/actor/index.js'
import { getOwn } from '../runtime/std/index.js'
import { Conditions, resumesMax } from './conditions.js'
import { type ContextHost, UserContext } from './context.js'
import { textOf } from './globals.js'
import { Instance } from './instance.js'
import { actorNameOf, handlerKey, type LoadedSystem, placedIn, type UserActor } from './loaded-system.js'
import { plainCopy } from './plain.js'
import { rules } from './rules.js'
import type { Report } from './run.js'
import { Saves } from './saves.js'

type OurContext = Turn<any, string, any>

export interface AdapterOptions {
  /**
   * Receives the actor's facts and recorded operations. It is called within the turn, so messages that it sends stay
   * ordered after an earlier save. By default, operations are logged.
   */
  readonly report?: (ctx: OurContext, report: Report) => void
  /** Called at each turn. If the system takes too many turns, it returns a description of the violation, which fails the actor. */
  readonly restlessness?: () => string | undefined
}

/** Identifies the message, timer or `init` call that started a turn. All later turns of a flow keep the same origin. */
interface Occasion {
  readonly who: string
  readonly from: string
}

interface Message {
  readonly type: string
  readonly body: unknown
  readonly from: string
  readonly isAsked: boolean
}

/** The step that `until` yields. The adapter handles this step itself, because the runtime does not support it. */
interface Until {
  readonly step: 'until'
  readonly condition: () => unknown
  readonly timeoutMs: number
}

type Ended = (value: unknown) => void

const waitingMax = 4096 // This equals the capacity of a mailbox.
const flowsMax = 10_000

export function actorOf(system: LoadedSystem, address: string, options: AdapterOptions = {}): AnyActor {
  const { on = {}, timers = {} } = system.actors.get(address) as UserActor
  const each = (table: 'on' | 'timers', of: object, call: (life: Life, name: string, body: unknown) => unknown) =>
    Object.fromEntries(
      Object.keys(of).map(name => {
        const key = handlerKey(address, table, name)
        const handler = (_ctx: unknown, life: Life, body?: unknown): unknown => {
          system.ran?.add(key)
          return call(life, name, body)
        }
        return [name, handler]
      })
    )
  return {
    name: actorNameOf(address),
    ports: [disk],
    init: ctx => new Life(system, ctx, options),
    on: each('on', on, (life, type, body) => life.receive(type, body)),
    timers: each('timers', timers, (life, name) => life.wake(name))
  }
}

function logOperation(ctx: OurContext, { what, address: _, ...fields }: Report): void {
  if (what !== 'shown') ctx.log(what, fields)
}

class Life implements ContextHost {
  readonly system: LoadedSystem
  readonly ours: OurContext
  readonly instance: Instance
  readonly actor: UserActor
  readonly saves: Saves
  occasion: Occasion
  readonly #options: AdapterOptions
  readonly #ctx: UserContext
  readonly #conditions: Conditions
  #state: unknown
  /** The messages that arrive before `init` has run. This is undefined afterwards. */
  #waiting: (readonly [Message, Later<unknown>])[] | undefined = []
  #flows = 0

  constructor(system: LoadedSystem, ours: OurContext, options: AdapterOptions) {
    this.system = system
    this.ours = ours
    this.#options = options
    this.occasion = { who: `${ours.self}, in init,`, from: ours.self }
    this.instance = new Instance(system.compiled, text => void (this.#waiting === undefined && this.#ctx.log(text)), system.onCall)
    const { actor, args } = placedIn(this.instance.exported, ours.self)
    this.actor = actor
    this.saves = new Saves(ours)
    this.#ctx = new UserContext(this)
    this.#conditions = new Conditions(ours)
    ours.run(this.#start(args))
  }

  *#start(args: unknown): Flow<void> {
    const found = yield* this.saves.recover()
    if (typeof found === 'string') return this.ours.stop(`its disk cannot be read: ${found}`)
    const waiting = this.#waiting ?? []
    this.#waiting = undefined
    this.#turn(this.occasion, () => {
      this.#state = this.actor.init(this.#ctx, this.#copy(args, 'was started'), found.saved)
      if (isFlow(this.#state)) this.instance.breach('returned a flow', 'init must return the state directly: start flows with ctx.run(…)')
      this.#ctx.started()
    })
    for (const [message, later] of waiting) {
      const answer = this.#handle(message, () => later)
      if (answer !== later) this.ours.answer(later, answer)
    }
  }

  receive(type: string, body: unknown): unknown {
    const { ours } = this
    const message = { type, body, from: ours.from, isAsked: Number.isFinite(ours.leftMs) }
    if (this.#waiting === undefined) return this.#handle(message, () => ours.defer())
    if (this.#waiting.length >= waitingMax) return refuse('overloaded', `${ours.self} is still starting`)
    const later = ours.defer()
    this.#waiting.push([message, later])
    return later
  }

  /**
   * Runs the user's handler and returns its reply, or the deferred reply from `defer` if the handler has to wait. A
   * waiting flow runs independently of its request, because the runtime would otherwise cancel it when the caller times
   * out.
   */
  #handle({ type, body, from, isAsked }: Message, defer: () => Later<unknown>): unknown {
    const occasion = { who: `${this.ours.self}, handling ${type} from ${from},`, from }
    const answerOf = (value: unknown): unknown => (!isAsked ? undefined : value instanceof Refusal ? value : this.#copy(value, 'answered'))
    return this.#turn(occasion, () => {
      const result = getOwn(this.actor.on, type)?.(this.#ctx, this.#state, this.#copy(body, 'was called'))
      if (!isFlow(result)) return answerOf(result)
      const first = this.#advance(result, undefined)
      if (first.done === true) return answerOf(first.value)
      const later = defer()
      this.#suspend(result, first.value, value => this.ours.answer(later, answerOf(value)))
      return later
    })
  }

  wake(name: string): void {
    this.#turn({ who: `${this.ours.self}, in timer ${name},`, from: this.ours.self }, () => {
      const result = getOwn(this.actor.timers, name)?.(this.#ctx, this.#state)
      if (isFlow(result)) this.run(result)
    })
  }

  run(flow: Flow<unknown>): void {
    const first = this.#advance(flow, undefined)
    if (first.done !== true) this.#suspend(flow, first.value, () => {})
  }

  report(report: Report): void {
    ;(this.#options.report ?? logOperation)(this.ours, report)
  }

  #turn<Result>(occasion: Occasion, call: () => Result): Result {
    this.#conditions.resumeDue()
    const result = this.#guarded(occasion, call)
    this.#conditions.check()
    return result
  }

  #guarded<Result>(occasion: Occasion, call: () => Result): Result {
    this.occasion = occasion
    this.#ctx.turnBegins()
    try {
      return this.instance.guarded(occasion.who, () => {
        const deed = this.#options.restlessness?.()
        return deed === undefined ? call() : this.instance.breach(deed, rules.rests)
      })
    } catch (error) {
      // The effects of a failed turn are discarded, including its logs. They help to find the cause, so we add them to the error.
      const message = [(error as Error).message, ...this.#ctx.logged.map(text => `It logged: ${text}`)].join('\n')
      throw Object.assign(new Error(message), { stack: message })
    }
  }

  #suspend(flow: Flow<unknown>, step: Step | Until, ended: Ended): void {
    if (++this.#flows > flowsMax) this.instance.breach(`has over ${flowsMax} waiting flows`, 'Let flows finish before you start more')
    if (step.step === 'until') this.#waitUntil(flow, step, ended)
    else this.ours.run(this.#rest(flow, step, ended))
  }

  #waitUntil(flow: Flow<unknown>, { condition, timeoutMs }: Until, ended: Ended): void {
    const { occasion, instance } = this
    const isMet = (): boolean => {
      this.occasion = occasion
      return instance.guarded(occasion.who, () => this.#holds(flow, condition))
    }
    const resume = (input: boolean): void =>
      this.#turn(occasion, () => {
        this.#flows--
        const next = this.#advance(flow, input)
        if (next.done === true) ended(next.value)
        else this.#suspend(flow, next.value, ended)
      })
    const fail = (): never =>
      instance.guarded(occasion.who, () => this.#breachAt(flow, `woke its own flows over ${resumesMax} times in a row`, rules.rests))
    this.#conditions.add({ isMet, resume, fail }, timeoutMs)
  }

  #holds(flow: Flow<unknown>, condition: () => unknown): boolean {
    const holds = condition()
    if (typeof holds === 'boolean') return holds
    return this.#breachAt(flow, `waited for a condition that returned ${textOf(holds)}`, 'A condition must return true or false')
  }

  /**
   * Reports a rule violation from inside the flow, so that the error names the user's line. This works because `until`,
   * when it is resumed with a function, calls that function.
   */
  #breachAt(flow: Flow<unknown>, deed: string, rule: string): never {
    const breach = (): never => this.instance.breach(deed, rule)
    flow.next(breach)
    return breach()
  }

  /** Runs a flow that is waiting on a step of the runtime, until it ends or waits for a condition. */
  *#rest(flow: Flow<unknown>, first: Step, ended: Ended): Flow<void> {
    const { occasion } = this
    for (let step: Step | undefined = first; step !== undefined; ) {
      const input: unknown = yield step
      step = this.#turn(occasion, (): Step | undefined => {
        const next = this.#advance(flow, this.#copy(input, 'was answered'))
        if (next.done === true) {
          ended(next.value)
          this.#flows--
        } else if (next.value.step === 'until') this.#waitUntil(flow, next.value, ended)
        else return next.value
        return undefined
      })
    }
  }

  /** Runs the flow until it ends or yields a step that has to wait. */
  #advance(flow: Flow<unknown>, input: unknown): IteratorResult<Step | Until, unknown> {
    for (let next = flow.next(input); ; ) {
      if (next.done === true) return next
      const step: any = next.value
      if (step?.step === 'invoke') next = flow.next(this.#ctx.invoked(step.operation, step.request))
      else if (step?.step === 'return') next = flow.next(this.#ctx.returned(step.id, step.outcome))
      else if (step?.step === 'ask' || step?.step === 'sleep') return { value: this.#ctx.checked(step) }
      else if (step?.step === 'until') {
        if (typeof step.condition !== 'function' || !Number.isFinite(step.timeoutMs))
          this.#breachAt(flow, 'called until without a condition or a timeout', rules.until)
        if (!this.#holds(flow, step.condition)) return { value: { ...step, timeoutMs: Math.max(0, step.timeoutMs) } }
        next = flow.next(true)
      } else
        this.instance.breach(
          `yielded ${isFlow(step) ? 'a flow' : textOf(step)}`,
          'Write yield* (with the star) before a flow such as ask(…)'
        )
    }
  }

  #copy(value: unknown, deed: string): unknown {
    return plainCopy(value, deed, this.instance.breach)
  }
}
