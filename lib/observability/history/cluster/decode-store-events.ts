// Decodes API objects from the store's key-value events.

import { decodePackedValue } from '../../../runtime/std/index.js'
import type { MessageRecord, ObjectRecord, TracedObject } from '../../../runtime/trace/index.js'
import type { StoreEvent, StoreKeyValue } from '../../../store/storage/index.js'

const registryPrefix = '/registry/'
const decoder = new TextDecoder()

/** Returns undefined if the key does not belong to an API object or the value cannot be decoded. */
export function decodeStoreEvent(atUs: number, { type, kv }: StoreEvent): ObjectRecord | undefined {
  if (!kv.key.startsWith(registryPrefix)) return undefined
  const object = type === 'delete' ? null : decodeObject(kv)
  if (object === undefined) return undefined
  return { what: 'object', atUs, revision: kv.modRevision, key: kv.key.slice(registryPrefix.length), object }
}

function decodeObject({ value, modRevision }: StoreKeyValue): TracedObject | undefined {
  try {
    const object = JSON.parse(decoder.decode(decodePackedValue(value)))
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
 * Extracts the objects from a watch batch or range response that a store sent to an apiserver. `lastRevisions` holds
 * the latest reported revision of each key, so that each revision is reported once even though several apiservers
 * receive it.
 */
export function extractObjectRecords(atUs: number, body: unknown, lastRevisions: Map<string, number>): ObjectRecord[] {
  const events: StoreEvent[] = []
  if (Array.isArray(body))
    for (const batch of body)
      if (isFields(batch) && Array.isArray(batch.events)) events.push(...(batch.events as StoreEvent[]))
  if (isFields(body) && Array.isArray(body.kvs))
    events.push(...(body.kvs as StoreKeyValue[]).map(kv => ({ type: 'put' as const, kv })))
  const records: ObjectRecord[] = []
  for (const event of events) {
    const { key, modRevision } = event.kv
    if (typeof key !== 'string' || modRevision <= (lastRevisions.get(key) ?? 0)) continue
    lastRevisions.delete(key) // Reinserting moves the key to the end, so that recently changed keys are evicted last.
    lastRevisions.set(key, modRevision)
    const record = decodeStoreEvent(atUs, event)
    if (record !== undefined) records.push(record)
  }
  return records
}

const trackedKeysMax = 100_000

type Reference = Pick<TracedObject, 'apiVersion' | 'kind' | 'metadata'>

/** Observes the messages from stores to apiservers, and emits a record for each object change in them. */
export class ObjectRecorder {
  readonly #emit: (record: ObjectRecord) => void
  readonly #lastRevisions = new Map<string, number>()
  readonly #references = new Map<string, Reference>()

  constructor(emit: (record: ObjectRecord) => void) {
    this.#emit = emit
  }

  readonly handleMessage = (
    { atUs }: Pick<MessageRecord, 'atUs'>,
    { kind, body }: { readonly kind: string; readonly body: unknown }
  ): void => {
    if (kind !== 'items' && kind !== 'answer') return
    for (const record of extractObjectRecords(atUs, body, this.#lastRevisions)) this.#report(record)
    for (const key of this.#lastRevisions.keys()) {
      if (this.#lastRevisions.size <= trackedKeysMax) break
      this.#lastRevisions.delete(key)
    }
  }

  /** Reports how the contents of a restored store differ from the recorded ones. Revisions start anew from there. */
  replaceAll(atUs: number, kvs: readonly StoreKeyValue[], revision: number): void {
    const keys = new Set(kvs.map(({ key }) => key.slice(registryPrefix.length)))
    const deletions = [...this.#references.keys()]
      .filter(key => !keys.has(key))
      .map((key): ObjectRecord => ({ what: 'object', atUs, revision, key, object: null }))
    const changed = kvs.filter(({ key, modRevision }) => this.#lastRevisions.get(key) !== modRevision)
    const versions = changed.flatMap(kv => decodeStoreEvent(atUs, { type: 'put', kv }) ?? [])
    this.#lastRevisions.clear()
    for (const { key, modRevision } of kvs) this.#lastRevisions.set(key, modRevision)
    for (const record of [...deletions, ...versions]) this.#report(record)
  }

  referenceOf(key: string): Reference | undefined {
    return this.#references.get(key)
  }

  #report(record: ObjectRecord): void {
    this.#updateReference(record)
    this.#emit(record)
  }

  #updateReference({ key, object }: ObjectRecord): void {
    if (object === null) return void this.#references.delete(key)
    const { apiVersion, kind, metadata } = object
    const { name, namespace } = metadata
    this.#references.set(key, { apiVersion, kind, metadata: namespace === undefined ? { name } : { name, namespace } })
  }
}
