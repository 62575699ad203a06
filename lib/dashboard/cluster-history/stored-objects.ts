// Decodes API objects from the store's key-value events.

import { unpacked } from '../../runtime/std/index.js'
import type { MessageRecord, ObjectRecord, TracedObject } from '../../runtime/trace/index.js'
import type { StoreEvent, StoreKeyValue } from '../../store/storage/index.js'

const root = '/registry/'
const decoder = new TextDecoder()

/** Returns undefined if the key does not belong to an API object or the value cannot be decoded. */
export function storedObject(atUs: number, { type, kv }: StoreEvent): ObjectRecord | undefined {
  if (!kv.key.startsWith(root)) return undefined
  const outline = { what: 'object', atUs, revision: kv.modRevision, key: kv.key.slice(root.length) } as const
  if (type === 'delete') return { ...outline, object: null }
  const object = objectIn(kv)
  return object === undefined ? undefined : { ...outline, object }
}

function objectIn({ value, modRevision }: StoreKeyValue): TracedObject | undefined {
  try {
    const object = JSON.parse(decoder.decode(unpacked(value)))
    const { kind, metadata } = object
    if (typeof metadata?.name !== 'string' || typeof kind !== 'string') return undefined
    // The object is not shared yet, so it is changed in place. Copying it would take as long as parsing it.
    delete metadata.managedFields
    metadata.resourceVersion = String(modRevision)
    return object
  } catch {
    return undefined
  }
}

type Fields = Readonly<Record<string, unknown>>

const isFields = (value: unknown): value is Fields => typeof value === 'object' && value !== null

/**
 * Extracts the objects from a watch batch or range response that a store sent to an apiserver. `known` holds the latest
 * reported revision of each key, so that each revision is reported once even though several apiservers receive it.
 */
export function objectsTold(atUs: number, body: unknown, known: Map<string, number>): ObjectRecord[] {
  const events: StoreEvent[] = []
  if (Array.isArray(body))
    for (const batch of body) if (isFields(batch) && Array.isArray(batch.events)) events.push(...(batch.events as StoreEvent[]))
  if (isFields(body) && Array.isArray(body.kvs)) events.push(...(body.kvs as StoreKeyValue[]).map(kv => ({ type: 'put' as const, kv })))
  return events.flatMap(event => {
    const { key, modRevision } = event.kv
    if (typeof key !== 'string' || modRevision <= (known.get(key) ?? 0)) return []
    known.delete(key) // Reinserting moves the key to the end, so that recently changed keys are evicted last.
    known.set(key, modRevision)
    const record = storedObject(atUs, event)
    return record === undefined ? [] : [record]
  })
}

const knownMax = 100_000

type Reference = Pick<TracedObject, 'apiVersion' | 'kind' | 'metadata'>

/** Observes the messages from stores to apiservers, and emits a record for each object change in them. */
export class ObjectTeller {
  readonly #tell: (record: ObjectRecord) => void
  readonly #known = new Map<string, number>()
  readonly #references = new Map<string, Reference>()

  constructor(tell: (record: ObjectRecord) => void) {
    this.#tell = tell
  }

  readonly message = ({ atUs }: MessageRecord, { kind, body }: { readonly kind: string; readonly body: unknown }): void => {
    if (kind !== 'items' && kind !== 'answer') return
    for (const record of objectsTold(atUs, body, this.#known)) {
      this.#note(record)
      this.#tell(record)
    }
    for (const key of this.#known.keys()) {
      if (this.#known.size <= knownMax) break
      this.#known.delete(key)
    }
  }

  referenceOf(key: string): Reference | undefined {
    return this.#references.get(key)
  }

  #note({ key, object }: ObjectRecord): void {
    if (object === null) return void this.#references.delete(key)
    const { apiVersion, kind, metadata } = object
    const { name, namespace } = metadata
    this.#references.set(key, { apiVersion, kind, metadata: namespace === undefined ? { name } : { name, namespace } })
  }
}
