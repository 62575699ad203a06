// CrdReconciler: what becomes of CustomResourceDefinitions after they were written: one that is deleted goes once its objects have gone, and a name
// that is free is given to whoever wants it.
//
// Every apiserver does it, by requests of its own: what another has done already is refused or changes nothing.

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
const waitMaxMs = 1000 // For objects that somebody holds.

/** A definition may be deleted while it is being named. */
const task = (uid: string, goes: boolean): string => `${goes ? 'empty' : 'name'} ${uid}`

export class CrdReconciler {
  readonly #reader: CrdReader
  readonly #send: Send
  readonly #busy = new Set<string>()

  constructor(reader: CrdReader, send: Send) {
    this.#reader = reader
    this.#send = send
  }

  /** Whenever definitions have changed. */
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

  /** Deletes the objects of a definition, and then lets it go. */
  *#empty(name: string, uid: string): Flow<void> {
    for (let round = 0; ; round++) {
      const found = this.#reader.definitions.get(name)
      const definition = this.#read(name)
      if (found?.uid !== uid || !found.holdsObjects || definition === undefined) return
      // As it is stored: nobody else has to convert what only goes.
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

  /** Collections that are not empty. */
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

  /** Only what was read is written over. */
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

/** The status with what is to be said of its names now; the same if that is said already. */
export function judged({ ctx, definitions }: CrdReader, definition: CustomResourceDefinition): CustomResourceDefinition['status'] {
  const { name } = definition.metadata
  const others = [...definitions.all].filter(other => other.group === definition.spec.group && other.name !== name)
  const taken = others.map(({ acceptedNames }) => acceptedNames)
  const now = formatTime(ctx.clusterMs)
  return judgeApproval(definition, judgeNames(definition, taken, now), now)
}

const pauseMs = 2
const pausesMax = 2500

/** Waits until the definitions that are new now have their conditions. So who has made one can use its kind at once. */
export function* awaitJudged({ ctx, definitions }: CrdReader): Flow<void> {
  yield* ask(ctx.self, freshTimeoutMs, 'fresh')
  const waiting = [...definitions.all].filter(({ isNew }) => isNew)
  for (let pauses = 0; pauses < pausesMax && waiting.some(({ name }) => definitions.get(name)?.isNew === true); pauses++) {
    yield* sleep('real', pauseMs)
  }
}
