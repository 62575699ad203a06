// Charges one request to the server's cores, step by step.
//
// If its client gives up, the request goes on as far as it does upstream. The slice that is queued still runs, and the
// seats stay taken until then. A list ends there, because its next write to the connection fails. A write runs on until
// it would call etcd (apiserver, pkg/endpoints/handlers/finisher).

import { CpuTask, type Flow } from '../../../runtime/actor/index.js'
import { costMs, type Encoding, type PricedWork, prices, sizeOf } from '../../costs/index.js'
import { errors } from '../../object/index.js'
import { isApply, protobufType } from '../request/content-negotiation.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import type { RequestTarget } from '../request/request-info.js'
import type { RequestWork, ResourceCall } from '../request/resource-request-and-response.js'
import { keyOf } from '../resources/catalogue.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { Consumer } from './overload-reporter.js'
import type { ServerWork } from './server-work.js'

/** How often a request waits in the run queue at each step, however little work it has. */
const wakeUps = {
  /** The connection's goroutine reads the request, which is then authenticated and classified. */
  arrival: 1,
  handler: 1,
  /** The response of etcd is read, and that of the request is written. */
  response: 1,
  /** A write's handler runs in a goroutine of its own, and its transaction passes through those of etcd's client. */
  writeResponse: 7
}

export class PricedRequest implements RequestWork {
  encoding: Encoding = 'Json'
  /** The work that the client's informer has with the response. */
  informerWorkMs = 0
  readonly #server: ServerWork
  readonly #incoming: IncomingRequest
  readonly #target: RequestTarget
  readonly #task = new CpuTask()
  #price: PricedWork = 'getJson'
  /** The size of the object that the verb's price has been paid for. */
  #paidBytes = 0
  #writeCount = 0
  #workMs = 0

  constructor(server: ServerWork, incoming: IncomingRequest, target: RequestTarget) {
    this.#server = server
    this.#incoming = incoming
    this.#target = target
  }

  /** How long the request still occupies a core or waits for one. */
  get remainingMs(): number {
    return Math.max(0, this.#task.dueMs - this.#server.ctx.nowMs)
  }

  /** Every request pays the price of a rejection before flow control sees it. */
  arrive(): Flow<void> {
    return this.#spend(costMs(prices.reject), wakeUps.arrival)
  }

  /** Charges the rest of the verb's price. A request for anything but a stored resource counts as a small get. */
  handle(call: ResourceCall | undefined): Flow<void> {
    if (call !== undefined) {
      this.encoding = encodingOf(this.#incoming, call)
      this.#price = priceOf(call, this.encoding)
      this.#task.deadlineMs = call.deadlineMs
      const storedBytes = storedBytesOf(call)
      this.#paidBytes = Math.max(storedBytes, call.body.length)
      if (readsEtcd(call)) this.#server.store.sparedReadsMs += this.#costMs('storeRead', storedBytes)
    }
    const workMs = this.#costMs(this.#price, this.#paidBytes) - costMs(prices.reject)
    return this.#spend(Math.max(0, workMs), wakeUps.handler)
  }

  *sendItems(entries: readonly CacheEntry[], skippedCount: number): Flow<void> {
    let jsonBytes = 0
    for (const entry of entries) jsonBytes += entry.jsonBytes
    if (this.#incoming.light) this.informerWorkMs = this.#costMs('informerItem', jsonBytes, entries.length)
    const itemsMs = this.#costMs(`listItem${this.encoding}`, jsonBytes, entries.length)
    yield* this.#spend(itemsMs + this.#costMs('listSkip', 0, skippedCount), 0)
  }

  sendEvents(count: number, jsonBytes: number): Flow<void> {
    const encodeMs = this.#costMs(`encodeEvent${this.encoding}`, jsonBytes, count)
    return this.#spend(encodeMs + this.#costMs('sendEvent', jsonBytes, count), 0)
  }

  /** The first write has been paid for, except for what the server has added to the object, such as managed fields. */
  *write(jsonBytes = this.#paidBytes): Flow<void> {
    if (++this.#writeCount > 1) return yield* this.#spend(this.#costMs(this.#price, jsonBytes), wakeUps.handler)
    const addedMs = this.#costMs(this.#price, Math.max(0, jsonBytes - this.#paidBytes), 0)
    this.#workMs += addedMs
    this.#server.cpu.charge(addedMs)
  }

  respond(): Flow<void> {
    return this.#spend(0, this.#writeCount > 0 ? wakeUps.writeResponse : wakeUps.response)
  }

  /** Call this when the request has ended in any way, or when a watch has begun to wait for events. */
  finish(isThrottled: boolean): void {
    const { cpu, overload } = this.#server
    const task = this.#task
    const { method, from, floodUser, timeoutMs } = this.#incoming
    if (method === 'GET') this.#workMs -= task.remainingMs
    else if (task.remainingMs > 0) cpu.charge(task.remainingMs)
    overload.recordWork(this.#consumer, this.#workMs)
    const waitedMs = task.waitedMs - this.remainingMs
    const client = floodUser === undefined ? from : undefined
    overload.recordWait({ client, request: this.#target.resource, waitedMs, timeoutMs, isThrottled })
    this.#workMs = 0
    task.remainingMs = 0
    task.waitedMs = 0
  }

  get #consumer(): Consumer {
    const { user, why } = this.#incoming
    const { verb = 'get', resource = 'other paths' } = this.#target.resource ?? {}
    return { verb, resource, user: user?.name ?? 'system:anonymous', causes: why?.causes }
  }

  #costMs(work: PricedWork, jsonBytes: number, count = 1): number {
    return costMs(prices[work], sizeOf(this.#target.resource?.resource ?? '', jsonBytes), count)
  }

  *#spend(workMs: number, wakeUpCount: number): Flow<void> {
    this.#workMs += workMs
    if (!(yield* this.#server.cpu.spend(workMs, this.#task, wakeUpCount)))
      throw errors.timeout('request did not complete within the allotted timeout')
  }
}

/** Upstream's components use protobuf, which custom resources do not have. */
function encodingOf({ isInternal, accept = protobufType }: IncomingRequest, call: ResourceCall): Encoding {
  if (call.resource.kind.schema !== undefined) return 'Json'
  const isProtobuf = isInternal ? accept.startsWith(protobufType) : call.accepted.form === 'protobuf'
  return isProtobuf ? 'Protobuf' : 'Json'
}

function priceOf(call: ResourceCall, encoding: Encoding): PricedWork {
  const { verb } = call.target
  if (verb === 'list' || verb === 'watch') return verb
  if (verb === 'deletecollection') return `delete${encoding}`
  return verb === 'patch' && isApply(call) ? `apply${encoding}` : `${verb}${encoding}`
}

/** Returns the size of the object that a request names, or 0. */
function storedBytesOf({ cacher, resource, target: { verb, namespace, name } }: ResourceCall): number {
  if (name === '' || verb === 'list' || verb === 'watch') return 0
  return cacher.get(keyOf(resource, namespace, name))?.jsonBytes ?? 0
}

/**
 * Without a resource version, upstream gets an object from etcd, and asks it for the revision of a list or watch. A
 * deletion reads its object first.
 */
function readsEtcd({ target: { verb }, query }: ResourceCall): boolean {
  if (verb === 'delete') return true
  if (verb !== 'get' && verb !== 'list' && verb !== 'watch') return false
  return !query.get('resourceVersion') && !query.get('continue')
}
