// Writes the Events of faults to the `default` namespace. They are queued in order while the API is down.

import { setTimeout as sleep } from 'node:timers/promises'
import { kabukiGroup, kabukiGroupVersion } from '../../../kubernetes/names/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { callApi, formatApiTime } from '../root-api-client.js'

/** When the queue is longer than this, the oldest Event is dropped. */
const queueLengthMax = 256
const retryMs = 500
const messageLengthMax = 1_000
const namePrefixLengthMax = 200

export class FaultEvents {
  readonly #cluster: ClusterActors
  readonly #queue: object[] = []
  #isSending = false
  #count = 0

  constructor(cluster: ClusterActors) {
    this.#cluster = cluster
  }

  record(
    { name, uid }: { readonly name: string; readonly uid: string },
    reason: 'Injected' | 'Ended' | 'Failed',
    message: string
  ): void {
    const nowMs = this.#cluster.runtime.clock.nowMs()
    const time = formatApiTime(nowMs)
    const suffix = (BigInt(Math.floor(nowMs)) * 1_000_000n + BigInt(this.#count++ % 1_000_000)).toString(16)
    this.#queue.push({
      metadata: { name: `${name.slice(0, namePrefixLengthMax).replace(/[-.]+$/, '')}.${suffix}` },
      involvedObject: { apiVersion: `${kabukiGroup}/${kabukiGroupVersion}`, kind: 'Fault', name, uid },
      type: reason === 'Ended' ? 'Normal' : 'Warning',
      reason,
      message: message.slice(0, messageLengthMax),
      source: { component: 'kabuki' },
      firstTimestamp: time,
      lastTimestamp: time,
      count: 1
    })
    if (this.#queue.length > queueLengthMax) this.#queue.shift()
    if (!this.#isSending) void this.#send()
  }

  /** Sends the queued Events. Retries are safe, because the API rejects a second Event with the same name. */
  async #send(): Promise<void> {
    this.#isSending = true
    for (let event = this.#queue[0]; event !== undefined && !this.#cluster.isStopping; event = this.#queue[0]) {
      const { status } = await callApi(this.#cluster, 'POST', '/api/v1/namespaces/default/events', event)
      if (status === 0 || status === 429 || status >= 500) await sleep(retryMs, undefined, { ref: false })
      else if (this.#queue[0] === event) this.#queue.shift()
    }
    this.#isSending = false
  }
}
