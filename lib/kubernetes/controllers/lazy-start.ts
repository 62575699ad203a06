// Determines which controllers are needed, using as few metadata watches as possible, so that unused controllers cost
// nothing.
//
// The `onNeeded` callback is called once per controller, after an object that matches one of its triggers exists. A
// kind is watched only while it can still trigger a controller that has not started.

import type { Delay, Flow, FlowHandle } from '../../runtime/actor/index.js'
import {
  type ApiClient,
  type ClientContext,
  groupResource,
  Informer,
  type Resource,
  resources
} from '../client/index.js'
import type { ApiObject } from '../object/index.js'
import type { ControllerDefinition, StartTrigger } from './controller-framework.js'
import { discover, isCollectable, isNoLongerServed } from './discovery.js'

interface MetadataWatch {
  readonly informer: Informer<ApiObject>
  readonly watchers: { readonly definition: ControllerDefinition; readonly trigger: StartTrigger }[]
}

const settleMs = 200
const settleWaitMsMax = 1_000
const discoveryIntervalMs = 30_000
const rediscoverAfterMs = 100 // The delay before discovery is repeated after a CRD has changed.
const crdGroup = 'apiextensions.k8s.io'
const urgencyCheckIntervalMs = 100

export class LazyControllerStarter {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #definitions: readonly ControllerDefinition[]
  readonly #onNeeded: (definition: ControllerDefinition) => void
  readonly #watches = new Map<string, MetadataWatch>()
  readonly #triggered = new Set<ControllerDefinition>()
  readonly #delayed = new Map<ControllerDefinition, FlowHandle>()
  #discoveryFlow: FlowHandle | undefined
  #hasDiscovered = false
  #discoveryState: 'asleep' | 'running' | 'outdated' = 'asleep'

  constructor(
    ctx: ClientContext,
    client: ApiClient,
    definitions: readonly ControllerDefinition[],
    onNeeded: (definition: ControllerDefinition) => void
  ) {
    this.#ctx = ctx
    this.#client = client
    this.#definitions = definitions
    this.#onNeeded = onNeeded
  }

  /** `isFailover` is true if another controller manager was leader before this one. */
  start(isFailover: boolean): void {
    if (isFailover)
      for (const definition of this.#definitions) if (definition.startsOnFailover === true) this.#markNeeded(definition)
    for (const definition of this.#definitions) {
      for (const trigger of definition.startTriggers) {
        if (trigger.resource !== 'discovered') this.#watch(trigger.resource, definition, trigger)
      }
    }
    for (const { informer } of this.#watches.values()) informer.start()
    this.#discoveryFlow = this.#ctx.run(this.#discoverAfterStartup())
  }

  /** Records that a controller was started for another reason, so its triggers no longer need to be watched. */
  markStarted(definition: ControllerDefinition): void {
    this.#triggered.add(definition)
  }

  /**
   * Returns the delayed controller starts. They are delayed only to avoid competing with other work, so a caller that
   * waits for the cluster to become idle can skip the delays.
   */
  delays(): Delay[] {
    return [...this.#delayed]
      .filter(([, flow]) => !flow.done)
      .map(([definition, flow]) => ({
        inMs: 0,
        skip: () => {
          flow.cancel()
          this.#markNeeded(definition)
        }
      }))
  }

  /** Stops the watches that are no longer needed. It must not be called from one of their handlers. */
  settled(): void {
    for (const [name, watch] of this.#watches) {
      const isFinished = ({ initialListOnly: atStart }: StartTrigger): boolean =>
        atStart === true && watch.informer.synced
      if (watch.watchers.some(({ definition, trigger }) => !this.#triggered.has(definition) && !isFinished(trigger)))
        continue
      watch.informer.stop()
      this.#watches.delete(name)
    }
  }

  #watch(resource: Resource, definition: ControllerDefinition, trigger: StartTrigger): MetadataWatch {
    const name = groupResource(resource)
    const existing = this.#watches.get(name)
    if (existing !== undefined) {
      existing.watchers.push({ definition, trigger })
      for (const object of existing.informer.store.values()) this.#checkTrigger(definition, trigger, object, false)
      return existing
    }
    // Most objects have no owner references or finalizers and can be filtered out. CRDs are not filtered, because each
    // of them adds a kind.
    const gcRelevantOnly = trigger.resource === 'discovered' && resource.group !== crdGroup
    const informer = new Informer<ApiObject>(this.#ctx, this.#client, { resource, metadataOnly: true, gcRelevantOnly })
    const watch: MetadataWatch = { informer, watchers: [{ definition, trigger }] }
    this.#watches.set(name, watch)
    const checkTriggers = (object: ApiObject, deleted: boolean, updated = false): void => {
      for (const { definition: watcher, trigger: watcherTrigger } of watch.watchers)
        this.#checkTrigger(watcher, watcherTrigger, object, deleted, updated)
    }
    informer.addHandler({
      add: object => checkTriggers(object, false),
      update: (_, object) => checkTriggers(object, false, true),
      delete: object => checkTriggers(object, true)
    })
    if (resource.group !== crdGroup) return watch
    const rediscover = (): void => this.#rediscover()
    informer.addHandler({
      add: (_, initial) => (initial ? undefined : rediscover()),
      update: rediscover,
      delete: rediscover
    })
    return watch
  }

  /** A running discovery is allowed to finish first, because CRDs may change continuously. */
  #rediscover(): void {
    if (this.#discoveryState === 'asleep') {
      this.#discoveryFlow?.cancel()
      this.#discoveryFlow = this.#ctx.run(this.#discover(rediscoverAfterMs))
    }
    this.#discoveryState = 'outdated'
  }

  #checkTrigger(
    definition: ControllerDefinition,
    trigger: StartTrigger,
    object: ApiObject,
    deleted: boolean,
    updated = false
  ): void {
    if (this.#triggered.has(definition)) return
    const isTriggered = trigger.filter === undefined ? !deleted : trigger.filter(object, deleted, updated)
    if (!isTriggered) return
    const urgent = deleted || object.metadata.deletionTimestamp !== undefined
    if (urgent || definition.startDelayMs === undefined) this.#markNeeded(definition)
    else if (!this.#delayed.has(definition))
      this.#delayed.set(definition, this.#ctx.run(this.#startAfterDelay(definition, definition.startDelayMs)))
  }

  #markNeeded(definition: ControllerDefinition): void {
    if (this.#triggered.has(definition)) return
    this.#triggered.add(definition)
    this.#onNeeded(definition)
  }

  *#startAfterDelay(definition: ControllerDefinition, delayMs: number): Flow<void> {
    for (let remainingMs = delayMs; remainingMs > 0; remainingMs -= urgencyCheckIntervalMs) {
      yield { step: 'sleep', clock: 'monotonic', delayMs: Math.min(remainingMs, urgencyCheckIntervalMs) }
      if (this.#isSynced && definition.isUrgent?.(this.#objects()) === true) break
    }
    this.#markNeeded(definition)
  }

  get #isSynced(): boolean {
    return (
      this.#hasDiscovered &&
      [...this.#watches.values()].every(({ informer }) => informer.synced || informer.failure !== undefined)
    )
  }

  *#objects(): Generator<ApiObject> {
    for (const { informer } of this.#watches.values()) yield* informer.store.values()
  }

  /**
   * Discovery opens a watch for every kind, which should not compete with cluster startup. Startup counts as finished
   * when nodes exist and the watched objects stop changing, or after `settleWaitMsMax`.
   */
  *#discoverAfterStartup(): Flow<void> {
    const currentRevisions = (): string =>
      [...this.#watches.values()].map(({ informer }) => informer.resourceVersion).join()
    for (let waitedMs = 0; waitedMs < settleWaitMsMax; waitedMs += settleMs) {
      const before = currentRevisions()
      yield { step: 'sleep', clock: 'monotonic', delayMs: settleMs }
      if (this.#watches.get(groupResource(resources.nodes))?.informer.store.size !== 0 && currentRevisions() === before)
        break
    }
    yield* this.#discover(0)
  }

  *#discover(delayMs: number): Flow<void> {
    const discoveryTriggers = this.#definitions.flatMap(definition =>
      definition.startTriggers
        .filter(({ resource }) => resource === 'discovered')
        .map(trigger => ({ definition, interest: trigger }))
    )
    yield { step: 'sleep', clock: 'monotonic', delayMs }
    while (discoveryTriggers.some(({ definition }) => !this.#triggered.has(definition))) {
      this.#discoveryState = 'running'
      const discovery = yield* discover(this.#client)
      for (const [name, { informer, watchers }] of this.#watches) {
        if (
          !watchers.every(({ trigger }) => trigger.resource === 'discovered') ||
          !isNoLongerServed(discovery, informer.resource)
        )
          continue
        informer.stop()
        this.#watches.delete(name)
      }
      for (const resource of discovery.resources.filter(isCollectable)) {
        for (const { definition, interest: trigger } of discoveryTriggers) {
          if (this.#triggered.has(definition)) continue
          const watchers = this.#watches.get(groupResource(resource))?.watchers ?? []
          if (watchers.some(watcher => watcher.trigger === trigger)) continue
          this.#watch(resource, definition, trigger).informer.start()
        }
      }
      this.#hasDiscovered = true
      const isCurrent = this.#discoveryState === 'running'
      if (isCurrent) this.#discoveryState = 'asleep'
      yield { step: 'sleep', clock: 'monotonic', delayMs: isCurrent ? discoveryIntervalMs : rediscoverAfterMs }
    }
  }
}
