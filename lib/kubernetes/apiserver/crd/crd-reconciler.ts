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
  judgeApproval,
  judgeNames,
  type Kind,
  withCondition
} from '../../kinds/index.js'
import { type Condition, formatTime } from '../../object/index.js'
import type { Send } from '../context/loopback.js'
import { cachedEntry, entriesOf } from '../storage/lookup.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import type { CrdReader, Definition } from './crd-registry.js'

const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const firstWaitMs = 20
const waitMaxMs = 1000 // The backoff reaches this limit while finalizers block the deletion of objects.

/** Naming and deletion have separate keys, because a CRD can be deleted while its names are being reconciled. */
const task = (uid: string, goes: boolean): string => `${goes ? 'empty' : 'name'} ${uid}`

export class CrdReconciler {
  readonly #reader: CrdReader
  readonly #send: Send
  readonly #busy = new Set<string>()

  constructor(reader: CrdReader, send: Send) {
    this.#reader = reader
    this.#send = send
  }

  /** Updates the registry and starts any pending work. Call this whenever a CRD changes. */
  follow(cacher: Cacher): void {
    this.#reader.definitions.follow(cacher)
    for (const definition of this.#reader.definitions.all) {
      const { isTerminating, holdsObjects, isContested } = definition
      if (isTerminating ? holdsObjects : isContested) this.#start(definition, isTerminating)
    }
  }

  #start({ name, uid }: Definition, goes: boolean): void {
    if (this.#busy.has(task(uid, goes))) return
    this.#busy.add(task(uid, goes))
    this.#reader.ctx.run(this.#work(name, uid, goes))
  }

  *#work(name: string, uid: string, goes: boolean): Flow<void> {
    try {
      yield* ask(this.#reader.ctx.self, freshTimeoutMs, 'fresh')
      if (goes) yield* this.#empty(name, uid)
      else yield* this.#name(name)
    } finally {
      this.#busy.delete(task(uid, goes))
    }
  }

  *#name(name: string): Flow<void> {
    for (let round = 0; ; round++) {
      const definition = this.#read(name)
      if (definition === undefined) return
      const status = judged(this.#reader, definition)
      if (status === definition.status || (yield* this.#write(definition, { status })) < 300) return
      yield* sleep('real', Math.min(waitMaxMs, firstWaitMs * 4 ** round))
      yield* ask(this.#reader.ctx.self, freshTimeoutMs, 'fresh')
    }
  }

  /** Deletes all objects of a CRD, and then removes the CRD's cleanup finalizer. */
  *#empty(name: string, uid: string): Flow<void> {
    for (let round = 0; ; round++) {
      const found = this.#reader.definitions.get(name)
      const definition = this.#read(name)
      if (found?.uid !== uid || !found.holdsObjects || definition === undefined) return
      // Use the storage version, so that deleting the objects does not need a conversion webhook.
      const kind = found.kinds.find(({ version, viewOf }) => viewOf?.kind.version === version) ?? found.kinds[0]
      const places = kind === undefined ? [] : this.#placesOf(kind)
      if (places.length === 0) {
        const finalizers = (definition.metadata.finalizers ?? []).filter(one => one !== cleanupFinalizer)
        const status = yield* this.#write(definition, {
          metadata: { finalizers },
          status: this.#told(definition, kind === undefined ? never : done)
        })
        if (status < 300 || status === 404) return
      }
      if (round === 2) yield* this.#write(definition, { status: this.#told(definition, underWay) })
      for (const path of places) yield* this.#send('DELETE', path)
      yield* sleep('real', Math.min(waitMaxMs, firstWaitMs * 4 ** round))
      yield* ask(this.#reader.ctx.self, freshTimeoutMs, 'fresh')
    }
  }

  /** Returns the URL paths of the kind's collections that still contain objects, one per namespace. */
  #placesOf(kind: Kind): string[] {
    const { stored, prefix } = this.#reader.catalogue.of(kind)
    const namespaceOf = ({ key }: Entry): string => (kind.namespaced ? key.slice(prefix.length, key.lastIndexOf('/')) : '')
    const namespaces = new Set(entriesOf(this.#reader, stored).map(namespaceOf))
    const root = `/apis/${kind.group}/${kind.version}`
    return [...namespaces].map(namespace =>
      namespace === '' ? `${root}/${kind.plural}` : `${root}/namespaces/${namespace}/${kind.plural}`
    )
  }

  #told({ status = {} }: CustomResourceDefinition, condition: Condition): CustomResourceDefinition['status'] {
    return withCondition(status, condition, formatTime(this.#reader.ctx.clusterMs))
  }

  #read(name: string): CustomResourceDefinition | undefined {
    const entry = cachedEntry(this.#reader, customResourceDefinitionKind as unknown as Kind, name)
    return entry?.object() as CustomResourceDefinition | undefined
  }

  /** The patch includes the `resourceVersion`, so it fails if the CRD has changed since it was read. */
  #write({ metadata }: CustomResourceDefinition, change: { readonly metadata?: object; readonly status: unknown }): Flow<number> {
    const { name = '', resourceVersion } = metadata
    return this.#send('PATCH', `${definitionsPath}/${name}/status`, { ...change, metadata: { ...change.metadata, resourceVersion } })
  }
}

const underWay: Condition = {
  type: 'Terminating',
  status: 'True',
  reason: 'InstanceDeletionInProgress',
  message: 'CustomResource deletion is in progress'
}
const done: Condition = { type: 'Terminating', status: 'False', reason: 'InstanceDeletionCompleted', message: 'removed all instances' }
const never: Condition = { type: 'Terminating', status: 'False', reason: 'NeverEstablished', message: 'resource was never established' }

/** Returns the CRD's status with up-to-date accepted names and conditions. Returns the existing status object if nothing changed. */
export function judged({ ctx, definitions }: CrdReader, definition: CustomResourceDefinition): CustomResourceDefinition['status'] {
  const { name } = definition.metadata
  const others = [...definitions.all].filter(other => other.group === definition.spec.group && other.name !== name)
  const taken = others.map(({ acceptedNames }) => acceptedNames)
  const now = formatTime(ctx.clusterMs)
  return judgeApproval(definition, judgeNames(definition, taken, now), now)
}

const pauseMs = 2
const pausesMax = 2500

/** Waits until all newly created CRDs have their conditions, so that a client can use a kind immediately after creating its CRD. */
export function* awaitJudged({ ctx, definitions }: CrdReader): Flow<void> {
  yield* ask(ctx.self, freshTimeoutMs, 'fresh')
  const waiting = [...definitions.all].filter(({ isNew }) => isNew)
  for (let pauses = 0; pauses < pausesMax && waiting.some(({ name }) => definitions.get(name)?.isNew === true); pauses++) {
    yield* sleep('real', pauseMs)
  }
}
