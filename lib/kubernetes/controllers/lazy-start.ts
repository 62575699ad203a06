// Determines which controllers are needed, using as few metadata watches as possible, so that unused controllers cost
// nothing.
//
// The `needed` callback is called once per controller, after an object that matches one of its triggers exists. A kind
// is watched only while it can still trigger a controller that has not started.

import type { Delay, Flow, Running } from '../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, groupResource, Informer, type Resource, resources } from '../client/index.js'
import type { ApiObject } from '../object/index.js'
import type { ControllerDefinition, Interest } from './controller.js'
import { discover, isCollectable, isGone } from './discovery.js'

interface MetadataWatch {
  readonly informer: Informer<ApiObject>
  readonly watchers: { readonly definition: ControllerDefinition; readonly interest: Interest }[]
}

const quietMs = 200
const quietWaitMsMax = 1_000
const discoverEveryMs = 30_000
const rediscoverAfterMs = 100 // The delay before discovery is repeated after a CRD has changed.
const crdGroup = 'apiextensions.k8s.io'
const urgencyCheckEveryMs = 100

export class LazyStart {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #definitions: readonly ControllerDefinition[]
  readonly #needed: (definition: ControllerDefinition) => void
  readonly #watches = new Map<string, MetadataWatch>()
  readonly #found = new Set<ControllerDefinition>()
  readonly #delayed = new Map<ControllerDefinition, Running>()
  #discovering: Running | undefined
  #hasDiscovered = false
  #discovery: 'asleep' | 'running' | 'outdated' = 'asleep'

  constructor(
    ctx: ClientContext,
    client: ApiClient,
    definitions: readonly ControllerDefinition[],
    needed: (definition: ControllerDefinition) => void
  ) {
    this.#ctx = ctx
    this.#client = client
    this.#definitions = definitions
    this.#needed = needed
  }

  /** `follows` is true if another controller manager was leader before this one. */
  start(follows: boolean): void {
    if (follows) for (const definition of this.#definitions) if (definition.startsOnFailover === true) this.#find(definition)
    for (const definition of this.#definitions) {
      for (const interest of definition.interests) {
        if (interest.resource !== 'discovered') this.#watch(interest.resource, definition, interest)
      }
    }
    for (const { informer } of this.#watches.values()) informer.start()
    this.#discovering = this.#ctx.run(this.#begin())
  }

  stop(): void {
    for (const { informer } of this.#watches.values()) informer.stop()
    for (const running of this.#delayed.values()) running.cancel()
    this.#discovering?.cancel()
    this.#watches.clear()
    this.#delayed.clear()
    this.#found.clear()
    this.#hasDiscovered = false
    this.#discovery = 'asleep'
  }

  /** Records that a controller was started for another reason, so its triggers no longer need to be watched. */
  started(definition: ControllerDefinition): void {
    this.#found.add(definition)
  }

  /**
   * A start is delayed only to avoid competing with other work. A caller that waits for the cluster to become idle can
   * therefore skip the delay.
   */
  delays(): Delay[] {
    return [...this.#delayed]
      .filter(([, running]) => !running.done)
      .map(([definition, running]) => ({
        inMs: 0,
        skip: () => {
          running.cancel()
          this.#find(definition)
        }
      }))
  }

  /** Stops the watches that are no longer needed. It must not be called from one of their handlers. */
  settled(): void {
    for (const [name, watch] of this.#watches) {
      const isSeen = ({ initialListOnly: atStart }: Interest): boolean => atStart === true && watch.informer.synced
      if (watch.watchers.some(({ definition, interest }) => !this.#found.has(definition) && !isSeen(interest))) continue
      watch.informer.stop()
      this.#watches.delete(name)
    }
  }

  #watch(resource: Resource, definition: ControllerDefinition, interest: Interest): MetadataWatch {
    const name = groupResource(resource)
    const known = this.#watches.get(name)
    if (known !== undefined) {
      known.watchers.push({ definition, interest })
      for (const object of known.informer.store.values()) this.#look(definition, interest, object, false)
      return known
    }
    // Most objects have no owner references or finalizers and can be filtered out. CRDs are not filtered, because each
    // of them adds a kind.
    const tiedOnly = interest.resource === 'discovered' && resource.group !== crdGroup
    const informer = new Informer<ApiObject>(this.#ctx, this.#client, { resource, metadataOnly: true, tiedOnly })
    const watch: MetadataWatch = { informer, watchers: [{ definition, interest }] }
    this.#watches.set(name, watch)
    const look = (object: ApiObject, deleted: boolean, updated = false): void => {
      for (const { definition: one, interest: its } of watch.watchers) this.#look(one, its, object, deleted, updated)
    }
    informer.addHandler({
      add: object => look(object, false),
      update: (_, object) => look(object, false, true),
      delete: object => look(object, true)
    })
    if (resource.group !== crdGroup) return watch
    const again = (): void => this.#rediscover()
    informer.addHandler({ add: (_, initial) => (initial ? undefined : again()), update: again, delete: again })
    return watch
  }

  /** A running discovery is allowed to finish first, because CRDs may change continuously. */
  #rediscover(): void {
    if (this.#discovery === 'asleep') {
      this.#discovering?.cancel()
      this.#discovering = this.#ctx.run(this.#discover(rediscoverAfterMs))
    }
    this.#discovery = 'outdated'
  }

  #look(definition: ControllerDefinition, interest: Interest, object: ApiObject, deleted: boolean, updated = false): void {
    if (this.#found.has(definition)) return
    const isWanted = interest.wants === undefined ? !deleted : interest.wants(object, deleted, updated)
    if (!isWanted) return
    const urgent = deleted || object.metadata.deletionTimestamp !== undefined
    if (urgent || definition.startDelayMs === undefined) this.#find(definition)
    else if (!this.#delayed.has(definition)) this.#delayed.set(definition, this.#ctx.run(this.#wait(definition, definition.startDelayMs)))
  }

  #find(definition: ControllerDefinition): void {
    if (this.#found.has(definition)) return
    this.#found.add(definition)
    this.#needed(definition)
  }

  *#wait(definition: ControllerDefinition, delayMs: number): Flow<void> {
    for (let leftMs = delayMs; leftMs > 0; leftMs -= urgencyCheckEveryMs) {
      yield { step: 'sleep', clock: 'real', delayMs: Math.min(leftMs, urgencyCheckEveryMs) }
      if (this.#isWhole && definition.isUrgent?.(this.#objects()) === true) break
    }
    this.#find(definition)
  }

  get #isWhole(): boolean {
    return this.#hasDiscovered && [...this.#watches.values()].every(({ informer }) => informer.synced || informer.failure !== undefined)
  }

  *#objects(): Generator<ApiObject> {
    for (const { informer } of this.#watches.values()) yield* informer.store.values()
  }

  /**
   * Discovery opens a watch for every kind, which should not compete with cluster startup. Startup counts as finished
   * when the nodes stop changing.
   */
  *#begin(): Flow<void> {
    const seen = (): string => [...this.#watches.values()].map(({ informer }) => informer.resourceVersion).join()
    for (let waitedMs = 0; waitedMs < quietWaitMsMax; waitedMs += quietMs) {
      const before = seen()
      yield { step: 'sleep', clock: 'real', delayMs: quietMs }
      if (this.#watches.get(groupResource(resources.nodes))?.informer.store.size !== 0 && seen() === before) break
    }
    yield* this.#discover(0)
  }

  *#discover(delayMs: number): Flow<void> {
    const ofAllKinds = this.#definitions.flatMap(definition =>
      definition.interests.filter(({ resource }) => resource === 'discovered').map(interest => ({ definition, interest }))
    )
    yield { step: 'sleep', clock: 'real', delayMs }
    while (ofAllKinds.some(({ definition }) => !this.#found.has(definition))) {
      this.#discovery = 'running'
      const discovery = yield* discover(this.#client)
      for (const [name, { informer, watchers }] of this.#watches) {
        if (!watchers.every(({ interest }) => interest.resource === 'discovered') || !isGone(discovery, informer.resource)) continue
        informer.stop()
        this.#watches.delete(name)
      }
      for (const resource of discovery.resources.filter(isCollectable)) {
        for (const { definition, interest } of ofAllKinds) {
          if (this.#found.has(definition)) continue
          const watchers = this.#watches.get(groupResource(resource))?.watchers ?? []
          if (watchers.some(one => one.interest === interest)) continue
          this.#watch(resource, definition, interest).informer.start()
        }
      }
      this.#hasDiscovered = true
      const isCurrent = this.#discovery === 'running'
      if (isCurrent) this.#discovery = 'asleep'
      yield { step: 'sleep', clock: 'real', delayMs: isCurrent ? discoverEveryMs : rediscoverAfterMs }
    }
  }
}
