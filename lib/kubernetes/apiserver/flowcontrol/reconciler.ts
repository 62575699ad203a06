// Maintains the Dangling condition of FlowSchemas and restores the default flow control objects. A deleted mandatory
// object is recreated immediately, and the other defaults are restored after a minute (apiserver, pkg/util/flowcontrol
// and pkg/registry/flowcontrol/ensurer).
//
// Every apiserver runs this reconciler through loopback requests. If another apiserver has already made a write, the
// duplicate is rejected or is a no-op.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import {
  type FlowSchema,
  flowSchemaKind,
  type Kind,
  type PriorityLevelConfiguration,
  priorityLevelConfigurationKind
} from '../../kinds/index.js'
import { type ApiObject, type Condition, findCondition, formatTime, semanticEqual } from '../../object/index.js'
import type { Send } from '../context/loopback.js'
import { entriesOf } from '../storage/lookup.js'
import type { CacheReader } from '../storage/storage.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import { flowSchemas, priorityLevels } from './default-configuration.js'
import { isOf, mandatory } from './priority-levels.js'

const root = '/apis/flowcontrol.apiserver.k8s.io/v1'
const manager = 'api-priority-and-fairness-config-consumer-v1'
const retryMs = 500
const restoreMs = 60_000
const autoUpdate = 'apf.kubernetes.io/autoupdate-spec'
const kinds = [flowSchemaKind, priorityLevelConfigurationKind] as readonly unknown[] as readonly [Kind, Kind]

export class FlowControlReconciler {
  readonly #reader: CacheReader
  readonly #send: Send
  #isStale = false
  #isBusy = false
  #isRestoring = false

  constructor(reader: CacheReader, send: Send) {
    this.#reader = reader
    this.#send = send
  }

  /** Call this once the default objects have been created. */
  start(): void {
    for (const kind of kinds) this.#reader.cache.follow(kind, () => this.#changed())
    this.#changed()
  }

  #changed(): void {
    this.#isStale = true
    if (!this.#isBusy) this.#reader.ctx.run(this.#follow())
  }

  *#follow(): Flow<void> {
    this.#isBusy = true
    try {
      while (this.#isStale) {
        this.#isStale = false
        yield* ask(this.#reader.ctx.self, freshTimeoutMs, 'fresh')
        if (yield* this.#reconcile()) continue
        this.#isStale = true
        yield* sleep('real', retryMs)
      }
    } finally {
      this.#isBusy = false
    }
  }

  /** Returns false if a write failed because the store is unavailable. */
  *#reconcile(): Flow<boolean> {
    const [schemas, levels] = this.#read()
    const now = formatTime(this.#reader.ctx.clusterMs)
    let isDone = true
    for (const { method, path, object } of this.#repairs()) {
      if (method === 'POST' && mandatory.includes(object.metadata.name ?? ''))
        isDone = (yield* this.#send(method, path, object)) < 500 && isDone
      else if (!this.#isRestoring) this.#reader.ctx.run(this.#restore())
    }
    for (const schema of schemas) {
      const condition = danglingOf(schema, levels)
      const known = findCondition(schema.status?.conditions, condition.type)
      if (known?.status === condition.status && known.reason === condition.reason && known.message === condition.message) continue
      const { name = '' } = schema.metadata
      const status = { conditions: [{ ...condition, lastTransitionTime: now }] }
      const said = { apiVersion: 'flowcontrol.apiserver.k8s.io/v1', kind: 'FlowSchema', metadata: { name }, status }
      const path = `${root}/flowschemas/${name}/status?fieldManager=${manager}&force=true`
      isDone = (yield* this.#send('PATCH', path, said)) < 500 && isDone
    }
    return isDone
  }

  *#restore(): Flow<void> {
    this.#isRestoring = true
    yield* sleep('cluster', restoreMs)
    for (const { method, path, object } of this.#repairs()) yield* this.#send(method, path, object)
    this.#isRestoring = false
    this.#changed()
  }

  #read(): [FlowSchema[], PriorityLevelConfiguration[]] {
    return kinds.map(kind => entriesOf(this.#reader, kind).map(entry => entry.object())) as [FlowSchema[], PriorityLevelConfiguration[]]
  }

  #repairs(): readonly Repair[] {
    const [schemas, levels] = this.#read()
    const defaults = flowSchemas(formatTime(this.#reader.ctx.clusterMs))
    return [...repairsOf('prioritylevelconfigurations', levels, priorityLevels), ...repairsOf('flowschemas', schemas, defaults)]
  }
}

interface Repair {
  readonly method: 'POST' | 'PUT'
  readonly path: string
  readonly object: ApiObject
}

type Specified = ApiObject & { readonly spec?: unknown }

/**
 * Returns the writes that restore the default objects. A user can keep a change by setting the object's autoupdate
 * annotation to `false`.
 */
function repairsOf(plural: string, found: readonly Specified[], defaults: readonly Specified[]): readonly Repair[] {
  return defaults.flatMap((wanted): Repair[] => {
    const { name } = wanted.metadata
    const stored = found.find(({ metadata }) => metadata.name === name)
    if (stored === undefined) return [{ method: 'POST', path: `${root}/${plural}`, object: wanted }]
    if (stored.metadata.annotations?.[autoUpdate] !== 'true' || semanticEqual(stored.spec, wanted.spec)) return []
    return [{ method: 'PUT', path: `${root}/${plural}/${name}`, object: { ...stored, spec: wanted.spec } as Specified }]
  })
}

/** Returns the Dangling condition, which is true if the schema's priority level does not exist. */
export function danglingOf(schema: FlowSchema, levels: readonly PriorityLevelConfiguration[]): Condition {
  const isThere = levels.some(level => isOf(schema, level))
  const name = JSON.stringify(schema.spec.priorityLevelConfiguration?.name ?? '')
  const message = `This FlowSchema references the PriorityLevelConfiguration object named ${name}`
  return isThere
    ? { type: 'Dangling', status: 'False', reason: 'Found', message: `${message} and it exists` }
    : { type: 'Dangling', status: 'True', reason: 'NotFound', message: `${message} but there is no such object` }
}
