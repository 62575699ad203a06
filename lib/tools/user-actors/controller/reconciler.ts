// Calls a user's `reconcile` whenever an object of the controller's kind, or an object that such an object owns,
// changes.
//
// Guarantee: the user's code can only wait for client calls, so all its actions reach the API server under the
// controller's own user. An exception or a broken rule ends only that `reconcile` call. The failure is logged, reported
// as a problem if it persists, and retried after a back-off.

import type { Expectations, Informer, Resource, WorkQueue } from '../../../kubernetes/client/index.js'
import type { ControllerScope, ReconcileResult } from '../../../kubernetes/controllers/index.js'
import { type ApiObject, controllerOf, objectKey } from '../../../kubernetes/object/index.js'
import { type Attribution, type Flow, isFlow } from '../../../runtime/actor/index.js'
import type { Client, Controller } from '../entry-point/index.js'
import { type CompiledModule, copyPlainData, ModuleInstance, rules, UserException } from '../index.js'
import { ControllerClient, type ObjectName } from './client.js'
import { isRecord, validateController } from './validate-exported-controller.js'

const methods = [
  'get',
  'list',
  'create',
  'apply',
  'update',
  'updateStatus',
  'delete'
] as const satisfies readonly (keyof Client)[]
/**
 * The limit on client calls in one `reconcile`. A cached read does not end the turn, so a loop that polls the cache
 * would block the thread forever.
 */
const callsMax = 10_000
const lineCharsMax = 1_000
const allWrites = ''

const waitRule = 'A controller can only wait with `yield* client.…`: to continue later, return { requeueAfterMs }'
const flowRule = 'Write `*reconcile(ctx, request)`, and `yield*` before each call of the client'
/**
 * Some rule messages recommend features that only the actors of a `defineSystem` file have. These are their
 * replacements for controllers.
 */
const ruleReplacements: readonly (readonly [string, string])[] = [
  [rules.timers, waitRule],
  [rules.returns, waitRule],
  [rules.promises, flowRule],
  [rules.shared, 'A controller must be stateless: keep its state in API objects'],
  [rules.host, 'A controller can only access the API, through ctx.client']
]

/** A client call, as yielded by the user's flow. The reconciler performs it outside the user's code. */
class ClientCall {
  readonly method: string
  readonly flow: () => Flow<unknown>
  constructor(method: string, flow: () => Flow<unknown>) {
    this.method = method
    this.flow = flow
  }
}

export class Reconciler {
  readonly #scope: ControllerScope
  readonly #instance: ModuleInstance
  readonly #controller: Controller
  readonly #queue: WorkQueue
  readonly #expectations: Expectations
  readonly #context: Parameters<Controller['reconcile']>[0]
  /**
   * The client calls that the user's code has created but not yet waited for. A call that lacks `yield*` is never sent,
   * which would otherwise go unnoticed.
   */
  readonly #unsentCalls = new Set<ClientCall>()
  readonly #delayedAttributions = new WeakSet<Attribution>()
  #lastFailure: { readonly key: string; readonly message: string } | undefined
  /** The first failure that was not an exception of the user's code. */
  #brokenRule: string | undefined

  /** `watched` lists the resource of the controller's `for`, followed by the resources of its `owns`. */
  constructor(scope: ControllerScope, compiled: CompiledModule, watched: readonly Resource[]) {
    const log = (text: string): void => scope.ctx.log('log', { text: String(text).slice(0, lineCharsMax) })
    this.#scope = scope
    this.#instance = new ModuleInstance(compiled, log)
    this.#controller = validateController(this.#instance.exported)
    this.#expectations = scope.expectations()
    const client = scope.client.expecting(this.#expectations.of(allWrites))
    // The cache must include the writes of all earlier `reconcile` calls.
    this.#queue = scope.loop({
      workers: 1,
      isReady: () => this.#expectations.areMet(allWrites),
      reconcile: key => this.#reconcile(key)
    })
    const informers = watched.map(resource => scope.informer({ resource }))
    for (const [at, informer] of informers.entries()) this.#enqueueOnChange(informer, at === 0 ? undefined : watched[0])
    this.#context = Object.freeze({
      client: this.#createClientFacade(new ControllerClient(scope, client, informers)),
      get nowMs() {
        return scope.ctx.clusterMs
      },
      random: () => scope.ctx.random(),
      log
    })
    scope.ctx.onInspect(report => {
      if (this.#lastFailure !== undefined) report.failure = this.#lastFailure.message
      if (this.#brokenRule !== undefined) report.brokenRule = this.#brokenRule
    })
  }

  #enqueueOnChange(informer: Informer<ApiObject>, ownerResource: Resource | undefined): void {
    const enqueue = (...objects: readonly ApiObject[]): void => {
      for (const object of objects) {
        const key = ownerResource === undefined ? objectKey(object.metadata) : ownerKey(object, ownerResource)
        if (key !== undefined) this.#queue.add(key)
      }
    }
    informer.addHandler({ add: object => enqueue(object), update: enqueue, delete: object => enqueue(object) })
  }

  #createClientFacade(client: ControllerClient): Client {
    const flowOf = function* (call: ClientCall): Generator<ClientCall, unknown, unknown> {
      return yield call
    }
    const methodOf =
      (method: keyof Client) =>
      (...args: unknown[]) => {
        const copies = args.map(arg => copyPlainData(arg, `called client.${method}`, this.#instance.throwViolation))
        const call = new ClientCall(method, () => Reflect.apply(client[method], client, copies))
        this.#unsentCalls.add(call)
        return flowOf(call)
      }
    return Object.freeze(Object.fromEntries(methods.map(method => [method, methodOf(method)]))) as unknown as Client
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const slash = key.indexOf('/')
    const request = slash < 0 ? { name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) }
    try {
      const afterMs = yield* this.#run(`${this.#controller.name}, reconciling ${key},`, request)
      if (afterMs !== undefined) this.#requeue(key, afterMs)
      if (this.#lastFailure?.key === key) this.#lastFailure = undefined
      return 'done'
    } catch (error) {
      const message = ruleReplacements.reduce(
        (text, [rule, replacement]) => text.replace(rule, replacement),
        (error as Error).message.slice(0, lineCharsMax)
      )
      this.#scope.ctx.log('reconcile failed', { key, detail: message })
      this.#lastFailure = { key, message }
      if (!(error instanceof UserException)) this.#brokenRule ??= message
      return { blockedBy: message }
    }
  }

  /**
   * A delay is part of the work that a change has started, so the next run keeps that cause. A controller that polls
   * would keep it forever, though, so the cause is dropped at the second delay in a row.
   */
  #requeue(key: string, afterMs: number): void {
    const { ctx } = this.#scope
    if (this.#delayedAttributions.has(ctx.attribution))
      return this.#scope.addPeriodic(this.#queue, key, afterMs, 'cluster')
    // Several keys may share one attribution, so each delay gets a copy.
    ctx.attribution = { ...ctx.attribution }
    this.#delayedAttributions.add(ctx.attribution)
    this.#queue.addAfter(key, afterMs, 'cluster')
  }

  /** Returns `requeueAfterMs`. */
  *#run(callLabel: string, request: ObjectName): Flow<number | undefined> {
    const runGuarded = <V>(work: () => V): V =>
      this.#instance.runGuarded(callLabel, work, 'It is retried after a back-off')
    this.#unsentCalls.clear()
    const flow: Generator<unknown, unknown> = runGuarded(() => this.#controller.reconcile(this.#context, request))
    if (!isFlow(flow)) throw new Error(`${callLabel} did not return a flow. ${flowRule}.`)
    let next: IteratorResult<unknown, unknown> = runGuarded(() => flow.next())
    for (let calls = 0; next.done !== true; calls++) {
      if (calls === callsMax) throw new Error(`${callLabel} did not return within ${callsMax} calls. ${waitRule}.`)
      const call = next.value
      if (!(call instanceof ClientCall))
        throw new Error(`${callLabel} waited for something other than its client. ${waitRule}.`)
      this.#unsentCalls.delete(call)
      next = runGuarded(yield* performCall(flow, call))
    }
    for (const { method } of this.#unsentCalls)
      throw new Error(`${callLabel} never waited for client.${method}, so it was not sent. ${flowRule}.`)
    return requeueMsOf(callLabel, next.value)
  }
}

/**
 * Performs a client call. Returns a function that resumes the user's flow with the result, or throws the error into it.
 */
function* performCall(
  flow: Generator<unknown, unknown>,
  call: ClientCall
): Flow<() => IteratorResult<unknown, unknown>> {
  try {
    const value = yield* call.flow()
    return () => flow.next(value)
  } catch (error) {
    const { message, reason = 'BadRequest' } = error as Error & { readonly reason?: string }
    return () => flow.throw(Object.assign(new Error(`client.${call.method}: ${message}`), { reason }))
  }
}

function requeueMsOf(callLabel: string, result: unknown): number | undefined {
  if (result === undefined) return undefined
  const afterMs = isRecord(result) && Object.keys(result).length === 1 ? result.requeueAfterMs : undefined
  // With a delay of zero, `reconcile` would be called again in the same turn, forever.
  if (typeof afterMs === 'number' && afterMs >= 1 && Number.isFinite(afterMs)) return afterMs
  throw new Error(
    `${callLabel} returned an invalid result. Return nothing, or { requeueAfterMs } with a value of 1 or more.`
  )
}

function ownerKey(object: ApiObject, { group, kind, namespaced }: Resource): string | undefined {
  const owner = controllerOf(object)
  if (owner?.kind !== kind || owner.apiVersion.slice(0, Math.max(0, owner.apiVersion.indexOf('/'))) !== group)
    return undefined
  return namespaced ? objectKey({ ...object.metadata, name: owner.name }) : owner.name
}
