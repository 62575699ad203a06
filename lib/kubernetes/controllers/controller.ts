// Controller: what all controllers share. A definition says what a controller watches for and how it starts; its scope gives it
// a client, informers and loops, and is driven by the actor that runs it.
//
// Guarantee: a loop's `reconcile` is called for a key only when every informer that the scope requires has been whole once, never twice at
// once for a key, and again (with back-off) until it says it is done. Controllers are level-triggered: the key is all they are told.
// It is called for a key again only when those informers show what the controller had written by the end of the last call, so no
// controller needs a memory of its own writes. In a loop with one worker this holds from each key to the next.
// What holds a controller up is shown as its fact `problem`.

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
  readonly name: string // `replicaset-controller`: its actor's name, and where its events come from.
  /** It runs only in clusters that have this feature. */
  readonly gate?: Feature
  /** The controller is started when an object of interest appears. */
  readonly interests: readonly Interest[]
  /** Others that will be needed too once this one is: they start at the same time. */
  readonly needs: readonly string[]
  /**
   * Delays its start after the first object of interest, on the real clock, so that a controller that only cleans up does not compete
   * with a rollout. An object that is deleted, or being deleted, starts it at once.
   */
  readonly startDelayMs?: number
  /** Is given all objects of its interests during the delay. True: it has work that cannot wait, and starts now. */
  readonly isUrgent?: (objects: Iterable<ApiObject>) => boolean
  /**
   * A manager that takes over from another always starts it. A change while no manager ran may have left nothing that `interests` could
   * see, such as a rule that was aggregated from a ClusterRole that is gone.
   */
  readonly startsOnFailover?: true
  /** It sets up the network of its own process. Where several processes are one cluster it runs in each, whoever leads. */
  readonly isOfProcess?: true
  readonly start: (scope: ControllerScope) => void
}

export interface Interest {
  /** `discovered`: of every kind the API serves that can be deleted, objects that name an owner, have a finalizer, or are being deleted. */
  readonly resource: Resource | 'discovered'
  /** Only clusters with this feature serve the kind. */
  readonly gate?: Feature
  /** Says by an object's metadata whether the controller is needed; by default any object is enough. The flags name the watch event. */
  readonly wants?: (object: ApiObject, deleted: boolean, updated: boolean) => boolean
  /** Only objects that exist when the manager begins to lead count. Later ones come with an object of another of its interests. */
  readonly initialListOnly?: true
}

/** `retry`: once more, after a back-off. `heldUp`: the same, for a reason that a person may have to remove. */
export type Reconciled = 'done' | 'retry' | { readonly heldUp: string }

/**
 * Done if it was written, or there is nothing to write to any more. `settling`: other reasons for which there is nothing left to do, such as
 * `Conflict` where whoever was faster is heard of.
 */
export const doneIf = (result: Result<unknown>, ...settling: readonly string[]): Reconciled =>
  result.ok || result.error.reason === 'NotFound' || settling.includes(result.error.reason) ? 'done' : 'retry'

export interface LoopOptions extends QueueOptions {
  readonly workers?: number
  readonly reconcile: (key: string) => Flow<Reconciled>
}

export interface KeepOptions<T extends ApiObject> extends InformerOptions<T> {
  readonly workers?: number
  /** Whether there is anything to be done about it. Default: always. */
  readonly wants?: (object: T) => boolean
  readonly reconcile: (object: T) => Flow<Reconciled>
}

/** The objects that a controller looks after. */
export interface Keep<T extends ApiObject> {
  readonly store: Lister<T>
  readonly informer: Informer<T>
  /** Looks at it once more: by its key, at once or later. */
  again(key: string, afterMs?: number, clock?: Clock): void
}

interface Loop extends LoopOptions {
  readonly workers: number
  readonly queue: WorkQueue
  active: number
  /** Keys whose work is over, the oldest first. Each stays taken until the writes up to its mark are seen. */
  readonly unseen: { readonly key: string; readonly mark: number }[]
}

const workersDefault = 5 // As kube-controller-manager's --concurrent-*-syncs.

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
  /** Which resource a reference means: an owner's, or that of what is to be scaled. */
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

  /** For a built-in kind without which the controller would do harm: no loop works until it has listed. */
  informer<T extends ApiObject>(options: InformerOptions<T>): Informer<T> {
    const informer = this.optionalInformer(options)
    this.#required.push(informer as unknown as Informer<ApiObject>)
    this.#writes.follow(informer as unknown as Informer<ApiObject>)
    return informer
  }

  /** For a kind that only some of the work needs, or that may go or never be readable: no loop waits for it. */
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

  /** What most controllers do: looks at each object of a kind that came or changed, as it is when its turn comes. */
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

  /** Starts workers for what is queued; to be called at the end of every batch of messages, and when `dueMs` has come. */
  settled(): void {
    // Keys that are due are queued even if nobody is free to take them: `dueMs` is never in the past.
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

  /** Runs flows at once, each in its own, and waits for all of them. Answers in the order given. */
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
        // One object that a controller cannot digest must not stop its work on the others.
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
