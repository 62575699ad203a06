// Serves the Secrets, ConfigMaps and ResourceClaims that a pod's containers need at each start, so that they can
// restart while the API is unavailable.
//
// It follows upstream's pkg/kubelet/util/manager/watch_based_manager.go, including its weakness: the watch of a mutable
// object that only provides variables ends when nobody has read it for some minutes. The next read then needs the API.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ApiResult, type ClientContext, resources } from '../../client/index.js'
import { environmentSources } from '../../container-environment/index.js'
import { isReservedFor } from '../../devices/index.js'
import type { Pod, ResourceClaim } from '../../kinds/index.js'
import { containersOf } from '../container-state-snapshot.js'
import {
  cacheSyncFailure,
  type ObjectWatches,
  type ProjectedKind,
  type ProjectedObject
} from './configmap-secret-watches.js'

/** Upstream looks once a minute for watches that were never read, or not in the last five minutes. */
const unreadMsMax = 60_000
const idleMsMax = 360_000

/** One pod's share of the watch of an object. */
interface Reference {
  readonly release: () => void
  /** When the watch may end, on the cluster clock. */
  expiresAtMs: number
  expiry?: FlowHandle
}

interface PodEntry {
  /** The key is the object's kind and name. */
  readonly references: Map<string, Reference>
  readonly claims: Map<string, ResourceClaim>
}

export interface CachedObjects<T> {
  readonly found: ReadonlyMap<string, T>
  /** Upstream's error message, if the cache does not know whether one of the objects exists. */
  readonly error: string | undefined
}

export class PodObjectCache {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #watches: ObjectWatches
  /** The key is a pod's UID. A pod that refers to no object has no entry. */
  readonly #pods = new Map<string, PodEntry>()

  constructor(ctx: ClientContext, client: ApiClient, watches: ObjectWatches) {
    this.#ctx = ctx
    this.#client = client
    this.#watches = watches
  }

  /** Starts to watch the sources of all containers' variables, including containers that start later. */
  watchEnvironment(pod: Pod): void {
    for (const container of containersOf(pod)) {
      const sources = environmentSources(container)
      for (const name of sources.configMaps) this.#refer(pod, 'configMaps', name, unreadMsMax)
      for (const name of sources.secrets) this.#refer(pod, 'secrets', name, unreadMsMax)
    }
  }

  /** Upstream reads a pod's pull secrets at each sync, so their watches last as long as the pod. */
  watchPullSecrets(pod: Pod): void {
    for (const name of pullSecretNamesOf(pod)) this.#refer(pod, 'secrets', name, Number.POSITIVE_INFINITY)
  }

  *read<T extends ProjectedObject>(pod: Pod, kind: ProjectedKind, names: ReadonlySet<string>): Flow<CachedObjects<T>> {
    const { namespace = '' } = pod.metadata
    for (const name of names) this.#refer(pod, kind, name, idleMsMax)
    const unsynced = yield* this.#watches.awaitSync(kind, namespace, names)
    const found = new Map<string, T>()
    for (const name of names) {
      const object = this.#watches.find(kind, namespace, name)
      if (object !== undefined) found.set(name, object as T)
    }
    return { found, error: unsynced === undefined ? undefined : cacheSyncFailure(kind) }
  }

  /** A claim that is reserved for the pod is read only once, because its allocation cannot change. */
  *readClaim(pod: Pod, name: string): Flow<ApiResult<ResourceClaim>> {
    const { namespace, uid = '' } = pod.metadata
    const cached = this.#pods.get(uid)?.claims.get(name)
    if (cached !== undefined) return { ok: true, value: cached }
    const { claims } = this.#entryOf(pod)
    const result = yield* this.#client.get(resources.resourceClaims, { namespace, name })
    if (result.ok && isReservedFor(pod, result.value)) claims.set(name, result.value)
    return result
  }

  release(uid: string): void {
    const entry = this.#pods.get(uid)
    if (entry === undefined) return
    this.#pods.delete(uid)
    for (const reference of entry.references.values()) {
      reference.expiry?.cancel()
      reference.release()
    }
  }

  #entryOf({ metadata: { uid = '' } }: Pod): PodEntry {
    return this.#pods.getOrInsertComputed(uid, () => ({ references: new Map(), claims: new Map() }))
  }

  /** Keeps the object watched for at least `forMs`. */
  #refer(pod: Pod, kind: ProjectedKind, name: string, forMs: number): void {
    const { namespace = '' } = pod.metadata
    const { references } = this.#entryOf(pod)
    const key = `${kind}/${name}`
    const expiresAtMs = this.#ctx.clusterMs + forMs
    const existing = references.get(key)
    if (existing !== undefined) {
      existing.expiresAtMs = Math.max(existing.expiresAtMs, expiresAtMs)
      return
    }
    const release = this.#watches.watch(kind, namespace, name, () => undefined)
    const reference: Reference = { release, expiresAtMs }
    references.set(key, reference)
    reference.expiry = this.#ctx.run(this.#expire(reference, kind, namespace, name, () => references.delete(key)))
  }

  *#expire(reference: Reference, kind: ProjectedKind, namespace: string, name: string, forget: () => void): Flow<void> {
    // A watch that has not synced yet is never ended.
    while (reference.expiresAtMs > this.#ctx.clusterMs || !this.#watches.isSynced(kind, namespace, name)) {
      if (reference.expiresAtMs === Number.POSITIVE_INFINITY) return
      const remainingMs = reference.expiresAtMs - this.#ctx.clusterMs
      yield* sleep('cluster', remainingMs > 0 ? Math.ceil(remainingMs) : unreadMsMax)
    }
    if (this.#watches.find(kind, namespace, name)?.immutable === true) return
    forget()
    reference.release()
  }
}

export const pullSecretNamesOf = ({ spec }: Pod): ReadonlySet<string> =>
  new Set((spec.imagePullSecrets ?? []).flatMap(({ name = '' }) => (name === '' ? [] : [name])))
