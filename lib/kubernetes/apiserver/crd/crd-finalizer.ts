// Deletes the objects of a deleted CustomResourceDefinition, and then removes its cleanup finalizer. The condition
// `Terminating` says what holds that up (upstream's crd_finalizer.go).
//
// Every apiserver does this through loopback requests. If another apiserver has already made a write, the duplicate is
// rejected or is a no-op.

import { type Flow, type FlowHandle, sleep, sleepBeforeRetry } from '../../../runtime/actor/index.js'
import type { ApiRequest, ApiResponse } from '../../client/index.js'
import { cleanupFinalizer, type Kind, withCondition } from '../../kinds/index.js'
import { type Condition, formatTime } from '../../object/index.js'
import { awaitFreshCache, entriesOf } from '../storage/cache-lookup.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { type CrdReader, type CrdSummary, cachedCrd, crdStatusPath } from './crd-registry.js'

type Send = (method: ApiRequest['method'], path: string, object?: object) => Flow<ApiResponse>

const retryMs = { base: 5, max: 1_000_000 }
const pollMs = { base: 20, max: 1_000 }
/** Finalizers may hold the objects for this long before an attempt fails. */
const removalMsMax = 60_000

const terminating = (status: 'True' | 'False', reason: string, message: string): Condition => ({
  type: 'Terminating',
  status,
  reason,
  message
})
const inProgress = terminating('True', 'InstanceDeletionInProgress', 'CustomResource deletion is in progress')
const completed = terminating('False', 'InstanceDeletionCompleted', 'removed all instances')
const neverEstablished = terminating('False', 'NeverEstablished', 'resource was never established')
const timedOut = terminating(
  'True',
  'InstanceDeletionCheck',
  'could not confirm zero CustomResources remaining: context deadline exceeded'
)

function failed(summary: string, { body }: ApiResponse): Condition {
  const { message } = JSON.parse(new TextDecoder().decode(body)) as { readonly message: string }
  return terminating('True', 'InstanceDeletionFailed', `${summary}: ${message}`)
}

interface Task {
  readonly name: string
  failures: number
  /** The generation of the CRD at the last attempt. */
  generation?: number | undefined
  backOff?: FlowHandle | undefined
}

export class CrdFinalizer {
  readonly #reader: CrdReader
  readonly #send: Send
  /** The tasks by the UID of their CRD. */
  readonly #tasks = new Map<string, Task>()

  constructor(reader: CrdReader, send: Send) {
    this.#reader = reader
    this.#send = send
  }

  /** Call this whenever a CRD changes. A change of its spec, which may be a repair, ends the back-off. */
  sync(): void {
    for (const [uid, task] of this.#tasks) {
      if (task.backOff === undefined || this.#pending(uid, task)?.generation === task.generation) continue
      task.backOff.cancel()
      this.#reader.ctx.run(this.#attempt(uid, task))
    }
    for (const { name, uid, isTerminating, hasCleanupFinalizer } of this.#reader.definitions.all) {
      if (!isTerminating || !hasCleanupFinalizer || this.#tasks.has(uid)) continue
      const task = { name, failures: 0 }
      this.#tasks.set(uid, task)
      this.#reader.ctx.run(this.#attempt(uid, task))
    }
  }

  /** Returns the task's CRD, unless it is gone or has lost its finalizer. */
  #pending(uid: string, { name }: Task): CrdSummary | undefined {
    const crd = this.#reader.definitions.get(name)
    return crd?.uid === uid && crd.hasCleanupFinalizer ? crd : undefined
  }

  *#attempt(uid: string, task: Task): Flow<void> {
    task.backOff = undefined
    yield* awaitFreshCache(this.#reader)
    const crd = this.#pending(uid, task)
    if (crd === undefined) return void this.#tasks.delete(uid)
    task.generation = crd.generation
    const condition = yield* this.#deleteObjects(crd)
    yield* this.#report(crd, condition)
    task.backOff = this.#reader.ctx.run(this.#retry(uid, task))
    this.sync()
  }

  *#retry(uid: string, task: Task): Flow<void> {
    yield* sleepBeforeRetry(Math.min(retryMs.max, retryMs.base * 2 ** task.failures++))
    yield* this.#attempt(uid, task)
  }

  *#deleteObjects(crd: CrdSummary): Flow<Condition> {
    const { kinds } = crd
    // The storage version needs no conversion webhook, unless an object was stored in an earlier one.
    const kind = kinds.find(({ version, viewOf }) => viewOf?.kind.version === version) ?? kinds[0]
    if (kind === undefined) return neverEstablished
    if (this.#namespacesOf(kind).length === 0) return completed
    yield* this.#report(crd, inProgress)
    const list = yield* this.#send('GET', collectionPath(kind, ''))
    if (list.status >= 300) return failed('could not list instances', list)
    const endMs = this.#reader.ctx.nowMs + removalMsMax
    for (let polls = 0; this.#namespacesOf(kind).length > 0; polls++) {
      if (this.#reader.ctx.nowMs >= endMs) return timedOut
      for (const namespace of this.#namespacesOf(kind)) {
        const deletion = yield* this.#send('DELETE', collectionPath(kind, namespace))
        if (deletion.status >= 300) return failed('could not issue all deletes', deletion)
      }
      yield* sleep('monotonic', Math.min(pollMs.max, pollMs.base * 4 ** polls))
      yield* awaitFreshCache(this.#reader)
    }
    return completed
  }

  /** Returns the namespaces that have objects of the kind. Cluster-scoped objects have the empty one. */
  #namespacesOf(kind: Kind): string[] {
    const { stored, prefix } = this.#reader.catalogue.of(kind)
    const namespaceOf = ({ key }: CacheEntry): string =>
      kind.namespaced ? key.slice(prefix.length, key.lastIndexOf('/')) : ''
    return [...new Set(entriesOf(this.#reader, stored).map(namespaceOf))]
  }

  /** Writes the condition, and removes the finalizer if the deletion is over. It fails if the CRD has changed. */
  *#report({ name, uid }: CrdSummary, condition: Condition): Flow<void> {
    yield* awaitFreshCache(this.#reader)
    const definition = cachedCrd(this.#reader, name)
    if (definition?.metadata.uid !== uid) return
    const { resourceVersion, finalizers = [] } = definition.metadata
    const isOver = condition.status === 'False'
    const remaining = isOver ? finalizers.filter(finalizer => finalizer !== cleanupFinalizer) : finalizers
    const status = withCondition(definition.status ?? {}, condition, formatTime(this.#reader.ctx.clusterMs))
    yield* this.#send('PATCH', crdStatusPath(name), { metadata: { resourceVersion, finalizers: remaining }, status })
  }
}

const collectionPath = ({ group, version, plural }: Kind, namespace: string): string =>
  `/apis/${group}/${version}${namespace === '' ? '' : `/namespaces/${namespace}`}/${plural}`
