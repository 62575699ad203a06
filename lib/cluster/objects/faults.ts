// Presents a cluster's faults as API objects, with Events. A fault injected by a command is listed while it is active. A fault created as
// an object stays until it is deleted, like a Job, so that its result can be read.

import { createHash, randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import {
  type Fault,
  FaultError,
  type FaultEvent,
  type FaultRecord,
  formatFault,
  hitsInWords,
  kindOf,
  readFault
} from '../../faults/index.js'
import type { OwnObject } from '../../kubernetes/apiserver/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import { secondsText } from '../api.js'
import type { ClusterActors } from '../cluster-info.js'
import type { FaultDriver } from '../faults/driver.js'
import { FaultEvents } from './events.js'

interface Entry {
  metadata: OwnObject['metadata'] & { readonly name: string; readonly uid: string }
  readonly spec: NonNullable<OwnObject['spec']>
  readonly fault: Fault
  readonly isObject: boolean
  /** This is undefined until the fault starts. */
  record?: FaultRecord
  failure?: string
}

/** The number of ended faults to keep. The oldest are removed first. */
const endedMax = 256
const nameLengthMax = 253
const targetsMax = 100 // The maximum number of targets that a status lists.
/** The time that an API server gets to respond before a fault that targets it starts. */
const answerMs = 250

export class FaultObjects {
  readonly #cluster: ClusterActors
  readonly #driver: FaultDriver
  readonly #events: FaultEvents
  readonly #entries = new Map<string, Entry>()

  constructor(cluster: ClusterActors, driver: FaultDriver) {
    this.#cluster = cluster
    this.#driver = driver
    this.#events = new FaultEvents(cluster)
    driver.injector.listen(event => this.#heard(event))
  }

  async all(): Promise<OwnObject[]> {
    const inForce = new Map((await this.#driver.list()).faults.map(record => [nameOf(record.id), record]))
    return [...this.#entries].map(([name, entry]) => objectOf(entry, inForce.get(name)))
  }

  has(name: string): boolean {
    return this.#entries.has(name)
  }

  /** Creates the object and injects its fault. Throws a `FaultError` whose path is relative to the spec. */
  async create({ metadata, spec = {} }: OwnObject, isDryRun: boolean, through: string): Promise<OwnObject> {
    const { name = '', generateName } = metadata
    const fault = faultOf(name, spec)
    const entry: Entry = {
      metadata: { ...this.#newMetadata(name), ...(generateName && { generateName }), ...marksOf(metadata) },
      spec,
      fault,
      isObject: true
    }
    if (!isDryRun) this.#entries.set(name, entry)
    try {
      await this.inject(fault, isDryRun, through)
    } catch (error) {
      if (this.#entries.get(name) === entry) this.#entries.delete(name)
      throw error
    }
    return objectOf(entry, undefined)
  }

  /** Updates labels and annotations. The spec is immutable. */
  update({ metadata, spec = {} }: OwnObject, isDryRun: boolean): OwnObject['metadata'] {
    const entry = this.#entries.get(metadata.name ?? '') as Entry
    if (!isDeepStrictEqual(faultOf(entry.metadata.name, spec), { ...entry.fault, id: entry.metadata.name }))
      throw new FaultError('a fault cannot be changed: delete it and create another, as `kubectl replace --force` does')
    const { labels: _, annotations: __, ...kept } = entry.metadata
    const updated = { ...kept, ...marksOf(metadata) }
    if (!isDryRun) entry.metadata = updated
    return updated
  }

  /** Deletes the object, and heals its fault if that is still active. */
  async delete(name: string): Promise<void> {
    const entry = this.#entries.get(name)
    if (entry?.record === undefined && entry?.failure === undefined) throw new FaultError('it is about to begin: try again in a moment')
    const id = entry.record?.id
    if (this.#driver.injector.inForce.some(one => one.id === id)) await this.#driver.inject({ action: 'heal', targets: [id] })
    if (this.#entries.get(name) === entry) this.#entries.delete(name)
  }

  /**
   * Injects a fault. If it affects the API server that handles this request (`through`), the response would be lost.
   * Such a fault is validated immediately, but starts after a short delay.
   */
  async inject(fault: Fault, isDryRun: boolean, through: string): Promise<void> {
    const { hit } = await this.#driver.aim(fault)
    if (isDryRun) return
    const own = [through, machineOf(through), this.#cluster.runtime.threadOf(through)]
    if (!hit.parts.some(({ name }) => own.includes(name))) return void (await this.#driver.inject(fault))
    const entry = this.#entries.get(fault.id ?? '')
    const begin = async (): Promise<unknown> => this.#cluster.isStopping || this.#driver.inject(fault)
    sleep(answerMs, undefined, { ref: false })
      .then(begin)
      .catch(({ message }: Error) => {
        if (entry !== undefined) entry.failure = message
        this.#events.tell(entry?.metadata ?? this.#newMetadata(fault.action), 'Failed', message)
      })
  }

  #heard({ type, record }: FaultEvent): void {
    const { fault, text, targets, hits, warnings = [] } = record
    const name = nameOf(record.id)
    if (kindOf(fault).mends === true) return
    const known = this.#entries.get(name)
    const { id: _, ...spec } = fault
    const isKnown = known !== undefined && (type === 'ended' || (known.record === undefined && known.failure === undefined))
    const entry: Entry = isKnown ? known : { metadata: this.#newMetadata(name), spec, fault, isObject: false }
    entry.record = record
    this.#entries.set(name, entry)
    const hit = isDeepStrictEqual(targets, fault.targets) || targets.length === 0 ? '' : `; it hit ${targets.join(', ')}`
    if (type === 'began') this.#events.tell(entry.metadata, 'Injected', [`${text}${hit}`, ...warnings].join('; '))
    else this.#events.tell(entry.metadata, 'Ended', `${text}${hits === undefined ? '' : `; it ${hitsInWords(hits)}`}`)
    const inForce = new Set(this.#driver.injector.inForce.map(({ id }) => id))
    if (!entry.isObject && !inForce.has(record.id)) this.#entries.delete(name)
    const ended = [...this.#entries.values()].filter(one => one.failure !== undefined || (one.record && !inForce.has(one.record.id)))
    for (const { metadata } of ended.slice(0, -endedMax)) this.#entries.delete(metadata.name)
  }

  #newMetadata(name: string): Entry['metadata'] {
    return { name, uid: randomUUID(), creationTimestamp: secondsText(this.#cluster.runtime.clock.nowMs()), generation: 1 }
  }
}

/** Converts a fault ID to a valid object name. An ID that a program chose may not be one. */
function nameOf(id: string): string {
  if (id.length <= nameLengthMax && id.split('.').every(part => /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(part))) return id
  const words =
    id
      .slice(0, nameLengthMax / 2)
      .toLowerCase()
      .match(/[a-z0-9]+/g) ?? []
  return [...words, createHash('sha256').update(id).digest('hex').slice(0, 8)].join('-')
}

function faultOf(name: string, spec: NonNullable<OwnObject['spec']>): Fault {
  if ('id' in spec) throw new FaultError('the name of the object is its id', ['id'])
  const fault = readFault({ ...spec, id: name })
  if (kindOf(fault).mends === true) throw new FaultError('this action is not a fault: to end a fault, delete its object', ['action'])
  return fault
}

const marksOf = ({ labels, annotations }: OwnObject['metadata']) => ({ ...(labels && { labels }), ...(annotations && { annotations }) })

function objectOf({ metadata, spec, fault, record: last, failure }: Entry, inForce: FaultRecord | undefined): OwnObject {
  const record = inForce ?? last
  const state = inForce !== undefined ? 'Active' : record !== undefined ? 'Ended' : failure !== undefined ? 'Failed' : 'Pending'
  const { id: _, ...unnamed } = fault
  const status = {
    state,
    command: formatFault(unnamed),
    targets: record?.targets.slice(0, targetsMax),
    targetCount: record !== undefined && record.targets.length > targetsMax ? record.targets.length : undefined,
    warnings: record?.warnings,
    hits: record?.hits,
    held: inForce?.held,
    endsAt: inForce?.untilMs === undefined ? undefined : secondsText(inForce.untilMs),
    message: failure ?? (record?.hits === undefined ? undefined : `it ${hitsInWords(record.hits)}`)
  }
  return { metadata, spec, status }
}
