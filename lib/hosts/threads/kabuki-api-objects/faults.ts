// Presents a cluster's faults as API objects, with Events. A fault injected by a command is listed while it is active.
// A fault created as an object stays until it is deleted, like a Job, so that its result can be read.

import { createHash, randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import {
  describeHits,
  type Fault,
  FaultError,
  type FaultEvent,
  type FaultRecord,
  faultKindOf,
  formatFault,
  readFault
} from '../../../faults/index.js'
import type { KabukiObject } from '../../../kubernetes/apiserver/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import type { FaultDriver } from '../faults/fault-injector-driver.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { formatApiTime } from '../root-api-client.js'
import { FaultEvents } from './fault-events.js'

interface FaultEntry {
  metadata: KabukiObject['metadata'] & { readonly name: string; readonly uid: string }
  readonly spec: NonNullable<KabukiObject['spec']>
  readonly fault: Fault
  readonly isObject: boolean
  /** This is undefined until the fault starts. */
  record?: FaultRecord
  failure?: string
}

/** The number of ended faults to keep. The oldest are removed first. */
const endedFaultsMax = 256
const nameLengthMax = 253
const targetsMax = 100 // The maximum number of targets that a status lists.
/** The time that an API server gets to respond before a fault that targets it starts. */
const responseGraceMs = 250

export class FaultObjects {
  readonly #cluster: ClusterActors
  readonly #driver: FaultDriver
  readonly #events: FaultEvents
  readonly #entries = new Map<string, FaultEntry>()

  constructor(cluster: ClusterActors, driver: FaultDriver) {
    this.#cluster = cluster
    this.#driver = driver
    this.#events = new FaultEvents(cluster)
    driver.injector.listen(event => this.#handleFaultEvent(event))
  }

  async all(): Promise<KabukiObject[]> {
    const active = new Map((await this.#driver.list()).faults.map(record => [toObjectName(record.id), record]))
    return [...this.#entries].map(([name, entry]) => toFaultObject(entry, active.get(name)))
  }

  has(name: string): boolean {
    return this.#entries.has(name)
  }

  /** Creates the object and injects its fault. Throws a `FaultError` whose path is relative to the spec. */
  async create({ metadata, spec = {} }: KabukiObject, isDryRun: boolean, apiserver: string): Promise<KabukiObject> {
    const { name = '', generateName } = metadata
    const fault = parseFaultSpec(name, spec)
    const entry: FaultEntry = {
      metadata: {
        ...this.#newMetadata(name),
        ...(generateName && { generateName }),
        ...labelsAndAnnotations(metadata)
      },
      spec,
      fault,
      isObject: true
    }
    if (!isDryRun) this.#entries.set(name, entry)
    try {
      await this.inject(fault, isDryRun, apiserver)
    } catch (error) {
      if (this.#entries.get(name) === entry) this.#entries.delete(name)
      throw error
    }
    return toFaultObject(entry, undefined)
  }

  /** Updates labels and annotations. The spec is immutable. */
  update({ metadata, spec = {} }: KabukiObject, isDryRun: boolean): KabukiObject['metadata'] {
    const entry = this.#entries.get(metadata.name ?? '') as FaultEntry
    if (!isDeepStrictEqual(parseFaultSpec(entry.metadata.name, spec), { ...entry.fault, id: entry.metadata.name }))
      throw new FaultError('a fault cannot be changed: delete it and create another, as `kubectl replace --force` does')
    const { labels: _, annotations: __, ...rest } = entry.metadata
    const updated = { ...rest, ...labelsAndAnnotations(metadata) }
    if (!isDryRun) entry.metadata = updated
    return updated
  }

  /** Deletes the object, and heals its fault if that is still active. */
  async delete(name: string): Promise<void> {
    const entry = this.#entries.get(name)
    if (entry?.record === undefined && entry?.failure === undefined)
      throw new FaultError('it is about to begin: try again in a moment')
    const id = entry.record?.id
    if (this.#driver.injector.activeFaults.some(other => other.id === id))
      await this.#driver.inject({ action: 'heal', targets: [id] })
    if (this.#entries.get(name) === entry) this.#entries.delete(name)
  }

  /**
   * Injects a fault. If it affects the API server that handles this request (`apiserver`), the response would be lost.
   * Such a fault is validated immediately, but starts after a short delay.
   */
  async inject(fault: Fault, isDryRun: boolean, apiserver: string): Promise<void> {
    const { hit } = await this.#driver.aim(fault)
    if (isDryRun) return
    const apiserverTargets = [apiserver, machineOf(apiserver), this.#cluster.runtime.threadOf(apiserver)]
    if (!hit.parts.some(({ name }) => apiserverTargets.includes(name))) return void (await this.#driver.inject(fault))
    const entry = this.#entries.get(fault.id ?? '')
    const start = async (): Promise<unknown> => this.#cluster.isStopping || this.#driver.inject(fault)
    sleep(responseGraceMs, undefined, { ref: false })
      .then(start)
      .catch(({ message }: Error) => {
        if (entry !== undefined) entry.failure = message
        this.#events.record(entry?.metadata ?? this.#newMetadata(fault.action), 'Failed', message)
      })
  }

  #handleFaultEvent({ type, record }: FaultEvent): void {
    const { fault, text, targets, warnings = [] } = record
    const name = toObjectName(record.id)
    if (faultKindOf(fault).endsFaults === true) return
    const existing = this.#entries.get(name)
    const { id: _, ...spec } = fault
    const isKnown =
      existing !== undefined && (type === 'ended' || (existing.record === undefined && existing.failure === undefined))
    const entry: FaultEntry = isKnown ? existing : { metadata: this.#newMetadata(name), spec, fault, isObject: false }
    entry.record = record
    this.#entries.set(name, entry)
    const hit =
      isDeepStrictEqual(targets, fault.targets) || targets.length === 0 ? '' : `; it hit ${targets.join(', ')}`
    if (type === 'began') this.#events.record(entry.metadata, 'Injected', [`${text}${hit}`, ...warnings].join('; '))
    else this.#events.record(entry.metadata, 'Ended', [text, describeHits(record) ?? []].flat().join('; '))
    const active = new Set(this.#driver.injector.activeFaults.map(({ id }) => id))
    if (!entry.isObject && !active.has(record.id)) this.#entries.delete(name)
    const ended = [...this.#entries.values()].filter(
      other => other.failure !== undefined || (other.record && !active.has(other.record.id))
    )
    for (const { metadata } of ended.slice(0, -endedFaultsMax)) this.#entries.delete(metadata.name)
  }

  #newMetadata(name: string): FaultEntry['metadata'] {
    return {
      name,
      uid: randomUUID(),
      creationTimestamp: formatApiTime(this.#cluster.runtime.clock.nowMs()),
      generation: 1
    }
  }
}

/** Converts a fault ID to a valid object name. An ID that a program chose may not be one. */
function toObjectName(id: string): string {
  if (id.length <= nameLengthMax && id.split('.').every(part => /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(part))) return id
  const words =
    id
      .slice(0, nameLengthMax / 2)
      .toLowerCase()
      .match(/[a-z0-9]+/g) ?? []
  return [...words, createHash('sha256').update(id).digest('hex').slice(0, 8)].join('-')
}

function parseFaultSpec(name: string, spec: NonNullable<KabukiObject['spec']>): Fault {
  if ('id' in spec) throw new FaultError('the name of the object is its id', ['id'])
  const fault = readFault({ ...spec, id: name })
  if (faultKindOf(fault).endsFaults === true)
    throw new FaultError('this action is not a fault: to end a fault, delete its object', ['action'])
  return fault
}

const labelsAndAnnotations = ({ labels, annotations }: KabukiObject['metadata']) => ({
  ...(labels && { labels }),
  ...(annotations && { annotations })
})

function toFaultObject(
  { metadata, spec, fault, record: last, failure }: FaultEntry,
  active: FaultRecord | undefined
): KabukiObject {
  const record = active ?? last
  const state =
    active !== undefined ? 'Active' : record !== undefined ? 'Ended' : failure !== undefined ? 'Failed' : 'Pending'
  const { id: _, ...unnamed } = fault
  const status = {
    state,
    command: formatFault(unnamed),
    targets: record?.targets.slice(0, targetsMax),
    targetCount: record !== undefined && record.targets.length > targetsMax ? record.targets.length : undefined,
    warnings: record?.warnings,
    hits: record?.hits,
    held: active?.held,
    endsAt: active?.untilMs === undefined ? undefined : formatApiTime(active.untilMs),
    message: failure ?? (record && describeHits(record))
  }
  return { metadata, spec, status }
}
