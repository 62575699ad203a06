// Reconciles CustomResourceDefinitions. It finalizes a deleted CRD once all its objects are deleted, and accepts a
// CRD's requested names once no other CRD uses them.
//
// Every apiserver runs this reconciler through loopback requests. If another apiserver has already made a write, the
// duplicate is rejected or is a no-op.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import {
  type CustomResourceDefinition,
  cleanupFinalizer,
  customResourceDefinitionKind,
  type Kind,
  updateAcceptedNames,
  updateApprovalCondition,
  withCondition
} from '../../kinds/index.js'
import { type Condition, formatTime } from '../../object/index.js'
import type { LoopbackClient } from '../context/loopback.js'
import { awaitFreshCache, cachedEntry, entriesOf } from '../storage/cache-lookup.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import type { CrdReader, CrdSummary } from './crd-registry.js'

const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const initialBackoffMs = 20
const backoffMsMax = 1000 // The backoff reaches this limit while finalizers block the deletion of objects.

/** Naming and deletion have separate keys, because a CRD can be deleted while its names are being reconciled. */
const taskKey = (uid: string, isDeleting: boolean): string => `${isDeleting ? 'empty' : 'name'} ${uid}`

export class CrdReconciler {
  readonly #reader: CrdReader
  readonly #send: LoopbackClient
  readonly #runningTasks = new Set<string>()

  constructor(reader: CrdReader, send: LoopbackClient) {
    this.#reader = reader
    this.#send = send
  }

  /** Updates the registry and starts any pending work. Call this whenever a CRD changes. */
  sync(cacher: Cacher): void {
    this.#reader.definitions.sync(cacher)
    for (const definition of this.#reader.definitions.all) {
      const { isTerminating, hasCleanupFinalizer, hasUnacceptedNames } = definition
      if (isTerminating ? hasCleanupFinalizer : hasUnacceptedNames) this.#start(definition, isTerminating)
    }
  }

  #start({ name, uid }: CrdSummary, isDeleting: boolean): void {
    if (this.#runningTasks.has(taskKey(uid, isDeleting))) return
    this.#runningTasks.add(taskKey(uid, isDeleting))
    this.#reader.ctx.run(this.#runTask(name, uid, isDeleting))
  }

  *#runTask(name: string, uid: string, isDeleting: boolean): Flow<void> {
    try {
      yield* awaitFreshCache(this.#reader)
      if (isDeleting) yield* this.#finalize(name, uid)
      else yield* this.#reconcileNames(name)
    } finally {
      this.#runningTasks.delete(taskKey(uid, isDeleting))
    }
  }

  *#reconcileNames(name: string): Flow<void> {
    for (let attempt = 0; ; attempt++) {
      const definition = this.#read(name)
      if (definition === undefined) return
      const status = computeCrdStatus(this.#reader, definition)
      if (status === definition.status || (yield* this.#patchStatus(definition, { status })) < 300) return
      yield* sleep('monotonic', Math.min(backoffMsMax, initialBackoffMs * 4 ** attempt))
      yield* awaitFreshCache(this.#reader)
    }
  }

  /** Deletes all objects of a CRD, and then removes the CRD's cleanup finalizer. */
  *#finalize(name: string, uid: string): Flow<void> {
    for (let attempt = 0; ; attempt++) {
      const registered = this.#reader.definitions.get(name)
      const definition = this.#read(name)
      if (registered?.uid !== uid || !registered.hasCleanupFinalizer || definition === undefined) return
      // Use the storage version, so that deleting the objects does not need a conversion webhook.
      const kind =
        registered.kinds.find(({ version, viewOf }) => viewOf?.kind.version === version) ?? registered.kinds[0]
      const collectionPaths = kind === undefined ? [] : this.#nonEmptyCollectionPaths(kind)
      if (collectionPaths.length === 0) {
        const finalizers = (definition.metadata.finalizers ?? []).filter(finalizer => finalizer !== cleanupFinalizer)
        const status = yield* this.#patchStatus(definition, {
          metadata: { finalizers },
          status: this.#statusWithCondition(definition, kind === undefined ? neverEstablished : deletionCompleted)
        })
        if (status < 300 || status === 404) return
      }
      if (attempt === 2)
        yield* this.#patchStatus(definition, { status: this.#statusWithCondition(definition, deletionInProgress) })
      for (const path of collectionPaths) yield* this.#send('DELETE', path)
      yield* sleep('monotonic', Math.min(backoffMsMax, initialBackoffMs * 4 ** attempt))
      yield* awaitFreshCache(this.#reader)
    }
  }

  /** Returns the URL paths of the kind's collections that still contain objects, one per namespace. */
  #nonEmptyCollectionPaths(kind: Kind): string[] {
    const { stored, prefix } = this.#reader.catalogue.of(kind)
    const namespaceOf = ({ key }: CacheEntry): string =>
      kind.namespaced ? key.slice(prefix.length, key.lastIndexOf('/')) : ''
    const namespaces = new Set(entriesOf(this.#reader, stored).map(namespaceOf))
    const root = `/apis/${kind.group}/${kind.version}`
    return [...namespaces].map(namespace =>
      namespace === '' ? `${root}/${kind.plural}` : `${root}/namespaces/${namespace}/${kind.plural}`
    )
  }

  #statusWithCondition(
    { status = {} }: CustomResourceDefinition,
    condition: Condition
  ): CustomResourceDefinition['status'] {
    return withCondition(status, condition, formatTime(this.#reader.ctx.clusterMs))
  }

  #read(name: string): CustomResourceDefinition | undefined {
    const entry = cachedEntry(this.#reader, customResourceDefinitionKind as unknown as Kind, name)
    return entry?.object() as CustomResourceDefinition | undefined
  }

  /** The patch includes the `resourceVersion`, so it fails if the CRD has changed since it was read. */
  #patchStatus(
    { metadata }: CustomResourceDefinition,
    change: { readonly metadata?: object; readonly status: unknown }
  ): Flow<number> {
    const { name = '', resourceVersion } = metadata
    return this.#send('PATCH', `${definitionsPath}/${name}/status`, {
      ...change,
      metadata: { ...change.metadata, resourceVersion }
    })
  }
}

const deletionInProgress: Condition = {
  type: 'Terminating',
  status: 'True',
  reason: 'InstanceDeletionInProgress',
  message: 'CustomResource deletion is in progress'
}
const deletionCompleted: Condition = {
  type: 'Terminating',
  status: 'False',
  reason: 'InstanceDeletionCompleted',
  message: 'removed all instances'
}
const neverEstablished: Condition = {
  type: 'Terminating',
  status: 'False',
  reason: 'NeverEstablished',
  message: 'resource was never established'
}

/**
 * Returns the CRD's status with up-to-date accepted names and conditions. Returns the existing status object if nothing
 * changed.
 */
export function computeCrdStatus(
  { ctx, definitions }: CrdReader,
  definition: CustomResourceDefinition
): CustomResourceDefinition['status'] {
  const { name } = definition.metadata
  const others = [...definitions.all].filter(other => other.group === definition.spec.group && other.name !== name)
  const takenNames = others.map(({ acceptedNames }) => acceptedNames)
  const now = formatTime(ctx.clusterMs)
  return updateApprovalCondition(definition, updateAcceptedNames(definition, takenNames, now), now)
}

const pollIntervalMs = 2
const pollsMax = 2500

/**
 * Waits until all newly created CRDs have their conditions, so that a client can use a kind immediately after creating
 * its CRD. It gives up after `pollsMax` polls.
 */
export function* awaitCrdConditions({ ctx, definitions }: CrdReader): Flow<void> {
  yield* ask(ctx.self, freshTimeoutMs, 'fresh')
  const waiting = [...definitions.all].filter(({ isNew }) => isNew)
  for (let polls = 0; polls < pollsMax && waiting.some(({ name }) => definitions.get(name)?.isNew === true); polls++) {
    yield* sleep('monotonic', pollIntervalMs)
  }
}
