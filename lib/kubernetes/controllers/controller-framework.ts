// The framework that all controllers use. A `ControllerDefinition` declares when and how a controller starts. A
// `ControllerScope` provides its client, informers and reconcile loops, and is driven by the actor that runs it.
//
// Controllers are level-triggered, so `reconcile` receives only a key. It is called only after all required informers
// have synced, and never concurrently for one key. It is retried with backoff until it returns 'done'.
//
// The informers may not show a controller's own writes yet. As upstream, most controllers go on regardless, and rely on
// conflicts. One that would repeat a write uses `expectations` or `cachingClient`.
//
// Each write carries the changes that queued its key. A decision that rests on one of them says so with `because`, and
// a controller that waits says why in `holds`. Its client adds the requests that fail.
//
// If a controller is blocked, the reason is published as its `problem` fact.

import {
  type Attribution,
  because,
  type Clock,
  type Context,
  type DeferredReply,
  type Delay,
  type Flow,
  type JoinProtocol,
  ParallelFlows,
  unattributed
} from '../../runtime/actor/index.js'
import {
  ApiClient,
  type ApiRef,
  type ApiResult,
  type ClientContext,
  cachingIn,
  EventRecorder,
  Expectations,
  Holds,
  Informer,
  type KindInformerOptions,
  type Lister,
  noRateLimit,
  type QueueOptions,
  type RateLimit,
  RequestFailures,
  type Resource,
  WorkQueue
} from '../client/index.js'
import { type Feature, type Gates, gatesOf } from '../feature-gates/index.js'
import { type ApiObject, objectKey } from '../object/index.js'
import type { GatedRule } from '../roles/index.js'
import { RestMapper } from './discovery.js'
import type { ControllerOptions } from './options.js'
import { ProblemTracker } from './report-blocked-controllers.js'
import { ThrottledWork } from './throttled-work.js'

/** What other components know of a controller. It is plain data. */
export interface ControllerMetadata {
  /** The name of the controller's actor and the source of its events, such as `replicaset-controller`. */
  readonly name: string
  /** Its service account in kube-system, which has upstream's role of that name, if any. The default is `name`. */
  readonly serviceAccount?: string
  /** The controller has the identity of the controller manager instead of a service account. */
  readonly actsAsManager?: true
  /** What it needs beyond upstream's role. Its informers are the manager's, and need no rule. */
  readonly extraRules?: readonly GatedRule[]
  /** `--controllers` selects it only by its name, and not with `*`. Only then does the cluster have its role. */
  readonly isDisabledByDefault?: true
  /** The name of upstream's main queue in metrics. The default is `name` without `-controller`. */
  readonly queueName?: string
}

export interface ControllerDefinition extends ControllerMetadata {
  /** The controller runs only if this feature gate is enabled. */
  readonly gate?: Feature
  /** The controller starts when an object matches one of these. Without triggers, it starts with the leader. */
  readonly startTriggers?: readonly StartTrigger[]
  /**
   * Always starts the controller when one controller manager takes over from another. A change made while no manager
   * ran may have left nothing for `startTriggers` to match, such as a rule that was aggregated from a deleted
   * ClusterRole.
   */
  readonly startsOnFailover?: true
  /**
   * The controller configures the network of its own process. In a cluster of several processes it runs in each of
   * them, regardless of leadership.
   */
  readonly runsInEveryProcess?: true
  /** The controller may send this many times more requests than the others, as upstream's. */
  readonly rateFactors?: RateLimit
  readonly start: (scope: ControllerScope) => void
}

export interface StartTrigger {
  readonly resource: Resource
  /** The kind is served only if this feature gate is enabled. */
  readonly gate?: Feature
  /** Decides whether a new or changed object needs the controller. By default, any object does. */
  filter?(object: ApiObject): boolean
}

/**
 * `retry` requeues the key with backoff. `blockedBy` does the same, and gives a reason that may need a person to
 * resolve it.
 */
export type ReconcileResult = 'done' | 'retry' | { readonly blockedBy: string }

/**
 * Returns 'done' if the write succeeded or the object no longer exists. `terminalReasons` lists other error reasons
 * that need no retry, such as `Conflict` if the competing write will trigger another reconcile anyway.
 */
export const doneOrRetry = (result: ApiResult<unknown>, ...terminalReasons: readonly string[]): ReconcileResult =>
  result.ok || result.error.reason === 'NotFound' || terminalReasons.includes(result.error.reason) ? 'done' : 'retry'

export interface LoopOptions extends QueueOptions {
  readonly workers?: number
  /** A key that has been retried this many times in a row is dropped until it is queued again. */
  readonly retriesMax?: number
  /** Names the object of a key, so that `kabuki why` can say that it waits for the rate limit of `client`. */
  readonly objectOf?: (key: string) => ApiObject | undefined
  /** The default is the scope's client. */
  readonly client?: ApiClient
  /** No key is taken while this returns false. */
  readonly isReady?: () => boolean
  readonly reconcile: (key: string) => Flow<ReconcileResult>
}

export interface ObjectReconcilerOptions<T extends ApiObject> extends KindInformerOptions<T> {
  readonly workers?: number
  readonly backOffBaseMs?: number
  /** Returns whether the object needs to be reconciled. By default, every object does. */
  readonly filter?: (object: T) => boolean
  readonly reconcile: (object: T) => Flow<ReconcileResult>
}

/** Gives access to the objects that a controller reconciles. */
export interface ObjectReconciler<T extends ApiObject> {
  readonly store: Lister<T>
  readonly informer: Informer<T>
  /** Queues the key for another reconcile, immediately or after a delay. */
  requeue(key: string, afterMs?: number, clock?: Clock): void
}

interface Loop extends LoopOptions {
  readonly workers: number
  readonly queue: WorkQueue
  activeWorkers: number
}

const takeKey = ({ queue, isReady }: Loop): string | undefined => (isReady?.() === false ? undefined : queue.take())

const workersDefault = 5
/** Several of upstream's controllers drop a key after this many retries. */
export const usualRetriesMax = 15

type ControllerContext = ClientContext & Pick<Context<JoinProtocol>, 'port' | 'show'>

export class ControllerScope {
  readonly ctx: ControllerContext
  readonly client: ApiClient
  /** This client also puts what it writes into the informers' caches. */
  readonly cachingClient: ApiClient
  /** Discovery has no limit, because upstream needs only two requests for it. */
  readonly discoveryClient: ApiClient
  readonly options: ControllerOptions
  readonly gates: Gates
  readonly holds: Holds
  readonly #requiredInformers: Informer<ApiObject>[] = []
  readonly #throttledWork: ThrottledWork
  readonly #failures: RequestFailures
  readonly #expectations: Expectations[] = []
  readonly #problems = new ProblemTracker()
  #publishedProblem = { text: '', dueMs: Number.POSITIVE_INFINITY }
  readonly #loops: Loop[] = []
  readonly joins: ParallelFlows
  /** Resolves the kind in an owner reference or a scale target to a resource. */
  readonly kinds: RestMapper

  constructor(
    ctx: ControllerContext,
    apiservers: readonly ApiRef[],
    options: ControllerOptions,
    reply: (deferredReply: DeferredReply<void>) => void,
    fieldManager = 'kube-controller-manager'
  ) {
    this.ctx = ctx
    this.options = options
    this.gates = gatesOf(options.gates)
    const holder = ctx.self.slice(ctx.self.indexOf('/') + 1)
    this.holds = new Holds(ctx, holder)
    this.#failures = new RequestFailures(this.holds)
    this.#throttledWork = new ThrottledWork(ctx, holder)
    this.joins = new ParallelFlows(ctx, reply)
    this.client = new ApiClient(ctx, {
      apiservers,
      fieldManager,
      owner: options.manager,
      timing: { ...options.client, qps: options.kubeApiQps, burst: options.kubeApiBurst },
      throttling: this.#throttledWork,
      failures: this.#failures
    })
    this.cachingClient = this.client.expecting(cachingIn(this.#requiredInformers))
    this.discoveryClient = this.client.withOwnRateLimit(noRateLimit)
    this.kinds = new RestMapper(this.discoveryClient)
  }

  /** As upstream, a controller's Events count toward its rate limit. */
  recorder(component: string, client = this.client): EventRecorder {
    return new EventRecorder(this.ctx, client, { component })
  }

  /**
   * Starts an informer that must sync before any loop runs. Use it for a built-in kind without which the controller
   * would make harmful decisions.
   */
  informer<T extends ApiObject>(options: KindInformerOptions<T>): Informer<T> {
    const informer = this.optionalInformer(options)
    this.#requiredInformers.push(informer as unknown as Informer<ApiObject>)
    return informer
  }

  /**
   * Starts an informer that the loops do not wait for. Use it for a kind that only part of the work needs, or that may
   * be removed or never be readable.
   */
  optionalInformer<T extends ApiObject>(options: KindInformerOptions<T>): Informer<T> {
    const informer = new Informer<T>(this.ctx, this.discoveryClient, options)
    this.#problems.watch(informer as unknown as Informer<ApiObject>, this.ctx.nowMs)
    informer.start()
    return informer
  }

  /** Stops an optional informer. */
  release(informer: Informer<ApiObject>): void {
    informer.stop()
    this.#problems.unwatch(informer)
  }

  /** Returns a new tracker for the writes to the kinds of the required informers. */
  expectations(): Expectations {
    const expectations = new Expectations(this.ctx, this.#requiredInformers)
    this.#expectations.push(expectations)
    return expectations
  }

  loop(options: LoopOptions): WorkQueue {
    const queue = new WorkQueue(this.ctx, { retryLimit: this.options.retryLimit, ...options })
    if (options.objectOf !== undefined)
      this.#throttledWork.observe(queue, options.client ?? this.client, options.objectOf)
    this.#loops.push({ workers: workersDefault, ...options, queue, activeWorkers: 0 })
    return queue
  }

  /**
   * Sets up the usual controller pattern, which reconciles each object of a kind when it is added or updated.
   * `reconcile` receives the latest cached state.
   */
  reconcileEach<T extends ApiObject>({
    workers = workersDefault,
    backOffBaseMs,
    filter = () => true,
    reconcile,
    ...options
  }: ObjectReconcilerOptions<T>): ObjectReconciler<T> {
    const informer = this.informer<T>(options)
    const reconcileKey = function* (key: string): Flow<ReconcileResult> {
      const object = informer.store.get(key)
      return object === undefined || !filter(object) ? 'done' : yield* reconcile(object)
    }
    const queue = this.loop({
      workers,
      backOffBaseMs,
      objectOf: key => informer.store.get(key),
      reconcile: reconcileKey
    })
    const enqueue = (object: T): void => {
      if (filter(object)) queue.add(objectKey(object.metadata))
    }
    informer.addHandler({ add: enqueue, update: (_, object) => enqueue(object) })
    return {
      store: informer.store,
      informer,
      requeue: (key, afterMs = 0, clock = 'cluster') => queue.addAfter(key, afterMs, clock)
    }
  }

  get queues(): WorkQueue[] {
    return this.#loops.map(({ queue }) => queue)
  }

  get synced(): boolean {
    return this.#requiredInformers.every(informer => informer.synced)
  }

  /**
   * Starts workers for the queued keys. Call it after every batch of messages, and when the time from `dueMs` is
   * reached.
   */
  settled(): void {
    // Keys that are due are queued even if no worker is free, so that `dueMs` is never in the past.
    for (const { queue } of this.#loops) queue.wake()
    for (const expectations of this.#expectations) expectations.settle()
    this.#publishProblems()
    if (!this.synced) return
    for (const loop of this.#loops) {
      for (; loop.activeWorkers < loop.workers;) {
        const key = takeKey(loop)
        if (key === undefined) break
        loop.activeWorkers++
        this.ctx.run(this.#work(loop, key))
      }
    }
  }

  dueMs(clock: Clock): number {
    const queuesMs = Math.min(Number.POSITIVE_INFINITY, ...this.#loops.map(({ queue }) => queue.dueMs(clock)))
    if (clock === 'cluster') return queuesMs
    return Math.min(queuesMs, this.#publishedProblem.dueMs, ...this.#expectations.map(({ dueMs }) => dueMs))
  }

  delays(): Delay[] {
    return this.#loops.flatMap(({ queue }) => queue.delays())
  }

  /** Runs the flows concurrently and waits for all of them. Returns their results in the same order. */
  all<R>(flows: readonly Flow<R>[]): Flow<R[]> {
    return this.joins.all(flows)
  }

  /**
   * Runs a flow, and gives its writes this reason and these causes. Without `causes`, the changes that queued the key
   * remain.
   */
  because<R>(why: Partial<Attribution>, flow: Flow<R>): Flow<R> {
    return because(this.ctx, why, flow)
  }

  /**
   * Queues a key for a run that only the passing of time causes, so that it does not inherit the causes of the current
   * work.
   */
  addPeriodic(queue: Pick<WorkQueue, 'addAfter'>, key: string, delayMs: number, clock: Clock): void {
    const outer = this.ctx.attribution
    this.ctx.attribution = unattributed
    queue.addAfter(key, delayMs, clock)
    this.ctx.attribution = outer
  }

  /** Ends the hold on each of this informer's objects when the object is deleted. */
  endHoldsOnDeletion<T extends ApiObject>(informer: Informer<T>): void {
    informer.addHandler({ delete: object => this.holds.set(object, undefined) })
  }

  #publishProblems(): void {
    const current = this.#problems.summaryAt(this.ctx.nowMs)
    if (current.text !== this.#publishedProblem.text)
      this.ctx.show(current.text === '' ? {} : { problem: current.text })
    this.#publishedProblem = current
  }

  *#work(loop: Loop, first: string): Flow<void> {
    for (let key: string | undefined = first; key !== undefined; key = takeKey(loop)) {
      const failuresBefore = this.#failures.sequence
      let outcome: ReconcileResult
      try {
        outcome = yield* loop.reconcile(key)
      } catch (error) {
        // An exception on one object must not stop the controller from processing the others.
        const detail = error instanceof Error ? (error.stack ?? error.message) : String(error)
        this.ctx.log('reconcile failed', { key, detail })
        outcome = 'retry'
      }
      loop.queue.done(key)
      this.#problems.record(key, typeof outcome === 'string' ? undefined : outcome.blockedBy, this.ctx.nowMs)
      this.#throttledWork.release(loop.queue, key)
      const reconciled = outcome === 'done' && !this.#failures.isEmpty ? loop.objectOf?.(key) : undefined
      if (reconciled !== undefined) this.#failures.end(reconciled, failuresBefore)
      if (outcome === 'done' || loop.queue.requeues(key) === loop.retriesMax) loop.queue.forget(key)
      else loop.queue.addRateLimited(key, 'monotonic')
    }
    loop.activeWorkers--
  }
}
