// The framework that all controllers use. A `ControllerDefinition` declares when and how a controller starts. A
// `ControllerScope` provides its client, informers and reconcile loops, and is driven by the actor that runs it.
//
// Controllers are level-triggered, so `reconcile` receives only a key. It is called only after all required informers
// have synced, and never concurrently for one key. It is retried with backoff until it returns 'done'.
//
// A key is reconciled again only after those informers have observed everything that the controller had written by the
// end of the previous call, so controllers need not track their own writes. In a loop with one worker, this also holds
// from one key to the next.
//
// If a controller is blocked, the reason is published as its `problem` fact.

import { type Clock, type Context, type Delay, type Flow, type JoinProtocol, Joins, type Later } from '../../runtime/actor/index.js'
import {
  ApiClient,
  type ApiRef,
  type ClientContext,
  Informer,
  type InformerOptions,
  type Lister,
  OwnWrites,
  type QueueOptions,
  Recorder,
  type Resource,
  type Result,
  WorkQueue
} from '../client/index.js'
import { type Feature, type Gates, gatesOf } from '../gates/index.js'
import { type ApiObject, objectKey } from '../object/index.js'
import { KindMap } from './discovery.js'
import type { ControllerOptions } from './options.js'
import { Problems } from './problems.js'

export interface ControllerDefinition {
  readonly name: string // The name of the controller's actor and the source of its events, such as `replicaset-controller`.
  /** The controller runs only if this feature gate is enabled. */
  readonly gate?: Feature
  /** The controller is started when an object that matches one of these triggers appears. */
  readonly interests: readonly Interest[]
  /** The names of other controllers that this one will need. They are started at the same time. */
  readonly needs: readonly string[]
  /**
   * Delays the start after the first triggering object, on the real clock, so that a controller that only cleans up
   * does not compete with a rollout. An object that is deleted or terminating starts the controller immediately.
   */
  readonly startDelayMs?: number
  /**
   * Called with all watched objects during the start delay. If it returns true, the controller has urgent work and
   * starts immediately.
   */
  readonly isUrgent?: (objects: Iterable<ApiObject>) => boolean
  /**
   * Always starts the controller when one controller manager takes over from another. A change made while no manager
   * ran may have left nothing for `interests` to match, such as a rule that was aggregated from a deleted ClusterRole.
   */
  readonly startsOnFailover?: true
  /**
   * The controller configures the network of its own process. In a cluster of several processes it runs in each of
   * them, regardless of leadership.
   */
  readonly isOfProcess?: true
  readonly start: (scope: ControllerScope) => void
}

export interface Interest {
  /**
   * The value `discovered` covers all deletable kinds that the API serves, but only objects that have an owner
   * reference or a finalizer, or are being deleted.
   */
  readonly resource: Resource | 'discovered'
  /** The kind is served only if this feature gate is enabled. */
  readonly gate?: Feature
  /**
   * Decides from an object's metadata whether the controller is needed. By default any object is enough. The flags give
   * the type of the watch event.
   */
  readonly wants?: (object: ApiObject, deleted: boolean, updated: boolean) => boolean
  /**
   * Only objects that exist when the controller manager becomes leader count. Later ones are accompanied by an object
   * that matches another trigger.
   */
  readonly initialListOnly?: true
}

/** `retry` requeues the key with backoff. `heldUp` does the same, and gives a reason that may need a person to resolve it. */
export type Reconciled = 'done' | 'retry' | { readonly heldUp: string }

/**
 * Returns 'done' if the write succeeded or the object no longer exists. `settling` lists other error reasons that need
 * no retry, such as `Conflict` if the competing write will trigger another reconcile anyway.
 */
export const doneIf = (result: Result<unknown>, ...settling: readonly string[]): Reconciled =>
  result.ok || result.error.reason === 'NotFound' || settling.includes(result.error.reason) ? 'done' : 'retry'

export interface LoopOptions extends QueueOptions {
  readonly workers?: number
  readonly reconcile: (key: string) => Flow<Reconciled>
}

export interface KeepOptions<T extends ApiObject> extends InformerOptions<T> {
  readonly workers?: number
  /** Returns whether the object needs to be reconciled. By default, every object does. */
  readonly wants?: (object: T) => boolean
  readonly reconcile: (object: T) => Flow<Reconciled>
}

/** Gives access to the objects that a controller reconciles. */
export interface Keep<T extends ApiObject> {
  readonly store: Lister<T>
  readonly informer: Informer<T>
  /** Queues the key for another reconcile, immediately or after a delay. */
  again(key: string, afterMs?: number, clock?: Clock): void
}

interface Loop extends LoopOptions {
  readonly workers: number
  readonly queue: WorkQueue
  active: number
  /**
   * Keys that have been reconciled, oldest first. Each is marked done in the queue only when the informers have
   * observed the writes up to its sequence number.
   */
  readonly unseen: { readonly key: string; readonly mark: number }[]
}

const workersDefault = 5 // The default of kube-controller-manager's --concurrent-*-syncs flags.

type ControllerContext = ClientContext & Pick<Context<JoinProtocol>, 'port' | 'show'>

export class ControllerScope {
  readonly ctx: ControllerContext
  readonly client: ApiClient
  readonly options: ControllerOptions
  readonly gates: Gates
  readonly #required: Informer<ApiObject>[] = []
  readonly #writes: OwnWrites
  readonly #problems = new Problems()
  #shown = { text: '', dueMs: Number.POSITIVE_INFINITY }
  readonly #loops: Loop[] = []
  readonly joins: Joins
  /** Resolves the kind in an owner reference or a scale target to a resource. */
  readonly kinds: KindMap

  constructor(
    ctx: ControllerContext,
    apiservers: readonly ApiRef[],
    options: ControllerOptions,
    answer: (later: Later<void>) => void,
    fieldManager = 'kube-controller-manager'
  ) {
    this.ctx = ctx
    this.options = options
    this.gates = gatesOf(options.gates)
    this.joins = new Joins(ctx, answer)
    this.#writes = new OwnWrites(ctx)
    this.client = new ApiClient(ctx, { apiservers, fieldManager, writes: this.#writes })
    this.kinds = new KindMap(this.client)
  }

  recorder(component: string): Recorder {
    return new Recorder(this.ctx, this.client, { component })
  }

  /**
   * Starts an informer that must sync before any loop runs. Use it for a built-in kind without which the controller
   * would make harmful decisions.
   */
  informer<T extends ApiObject>(options: InformerOptions<T>): Informer<T> {
    const informer = this.optionalInformer(options)
    this.#required.push(informer as unknown as Informer<ApiObject>)
    this.#writes.follow(informer as unknown as Informer<ApiObject>)
    return informer
  }

  /**
   * Starts an informer that the loops do not wait for. Use it for a kind that only part of the work needs, or that may
   * be removed or never be readable.
   */
  optionalInformer<T extends ApiObject>(options: InformerOptions<T>): Informer<T> {
    const informer = new Informer<T>(this.ctx, this.client, options)
    this.#problems.watch(informer as unknown as Informer<ApiObject>, this.ctx.nowMs)
    informer.start()
    return informer
  }

  /** Stops an optional informer. */
  release(informer: Informer<ApiObject>): void {
    informer.stop()
    this.#problems.unwatch(informer)
  }

  loop(options: LoopOptions): WorkQueue {
    const queue = new WorkQueue(this.ctx, options)
    this.#loops.push({ workers: workersDefault, ...options, queue, active: 0, unseen: [] })
    return queue
  }

  /**
   * Sets up the usual controller pattern, which reconciles each object of a kind when it is added or updated.
   * `reconcile` receives the latest cached state.
   */
  keep<T extends ApiObject>({ workers, wants = () => true, reconcile, ...options }: KeepOptions<T>): Keep<T> {
    const informer = this.informer<T>(options)
    const look = function* (key: string): Flow<Reconciled> {
      const object = informer.store.get(key)
      return object === undefined || !wants(object) ? 'done' : yield* reconcile(object)
    }
    const queue = this.loop({ reconcile: look, ...(workers === undefined ? {} : { workers }) })
    const changed = (object: T): void => {
      if (wants(object)) queue.add(objectKey(object.metadata))
    }
    informer.addHandler({ add: changed, update: (_, object) => changed(object) })
    return { store: informer.store, informer, again: (key, afterMs = 0, clock = 'cluster') => queue.addAfter(key, afterMs, clock) }
  }

  get synced(): boolean {
    return this.#required.every(informer => informer.synced)
  }

  /** Starts workers for the queued keys. Call it after every batch of messages, and when the time from `dueMs` is reached. */
  settled(): void {
    // Keys that are due are queued even if no worker is free, so that `dueMs` is never in the past.
    for (const { queue } of this.#loops) queue.wake()
    this.#writes.forgetSeen()
    this.#showProblems()
    if (!this.synced) return
    for (const loop of this.#loops) {
      for (; loop.active < loop.workers; ) {
        const key = this.#take(loop)
        if (key === undefined) break
        loop.active++
        this.ctx.run(this.#work(loop, key))
      }
    }
  }

  dueMs(clock: Clock): number {
    const queuesMs = Math.min(Number.POSITIVE_INFINITY, ...this.#loops.map(({ queue }) => queue.dueMs(clock)))
    return clock === 'real' ? Math.min(queuesMs, this.#shown.dueMs, this.#writes.dueMs) : queuesMs
  }

  delays(): Delay[] {
    return this.#loops.flatMap(({ queue }) => queue.delays())
  }

  /** Runs the flows concurrently and waits for all of them. Returns their results in the same order. */
  all<R>(flows: readonly Flow<R>[]): Flow<R[]> {
    return this.joins.all(flows)
  }

  #showProblems(): void {
    const now = this.#problems.at(this.ctx.nowMs)
    if (now.text !== this.#shown.text) this.ctx.show(now.text === '' ? {} : { problem: now.text })
    this.#shown = now
  }

  #take({ queue, unseen, workers }: Loop): string | undefined {
    const first = unseen.findIndex(({ mark }) => !this.#writes.isSeen(mark))
    for (const { key } of unseen.splice(0, first < 0 ? unseen.length : first)) queue.done(key)
    return workers === 1 && unseen.length > 0 ? undefined : queue.take()
  }

  *#work(loop: Loop, first: string): Flow<void> {
    for (let key: string | undefined = first; key !== undefined; key = this.#take(loop)) {
      let outcome: Reconciled
      try {
        outcome = yield* loop.reconcile(key)
      } catch (error) {
        // An exception on one object must not stop the controller from processing the others.
        const detail = error instanceof Error ? (error.stack ?? error.message) : String(error)
        this.ctx.log('reconcile failed', { key, detail })
        outcome = 'retry'
      }
      loop.unseen.push({ key, mark: this.#writes.mark })
      this.#problems.note(key, typeof outcome === 'string' ? undefined : outcome.heldUp, this.ctx.nowMs)
      if (outcome === 'done') loop.queue.forget(key)
      else loop.queue.addRateLimited(key, 'real')
    }
    loop.active--
  }
}
