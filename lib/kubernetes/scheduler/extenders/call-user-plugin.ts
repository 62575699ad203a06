// Calls a user's scheduler plugin, which is a JavaScript module whose default export is a `Plugin`, like the built-in
// ones. The plugin runs in a separate thread with its own cache of the cluster (`actors/plugin-host.ts`). If it throws
// or hangs, only the current attempt to schedule the pod fails.

import { ask, type Flow, type Ref, sleep } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import type { Cluster } from '../cache/cluster.js'
import type { NodeInfo } from '../framework/node-info.js'
import type { Plugin, Rejection } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Extender } from './extender.js'

/** What is known about a user's plugin without running it. */
export interface UserPlugin {
  readonly name: string
  readonly url: string
  readonly filters: boolean
  readonly scores: boolean
  readonly weight: number
}

export interface PluginRequest {
  readonly pod: Pod
  readonly nodes: readonly string[]
  /** The target nodes of the pods that are being bound, by pod key. The API does not show these assignments yet. */
  readonly assumed: Readonly<Record<string, string>>
  /**
   * The latest revision that the scheduler has seen of each kind. The plugin host waits until its own cache has caught
   * up.
   */
  readonly seen: Readonly<Record<string, number>>
}

/** If the plugin throws, the request is rejected with the plugin's error. */
export interface PluginHostProtocol {
  /** Replies once the host's cache of the cluster has synced. */
  ready(): void
  filter(request: PluginRequest): Readonly<Record<string, Rejection>>
  score(request: PluginRequest): Readonly<Record<string, number>>
}

const replyTimeoutMs = 5_000 // This equals the default timeout of an HTTP extender.
const readyTimeoutMs = 60_000
const retryIntervalMs = 100

export class UserPluginExtender implements Extender {
  readonly name: string
  readonly isIgnorable = false
  readonly #host: Ref<PluginHostProtocol>
  readonly #cluster: Cluster
  readonly #seenRevisions: () => Readonly<Record<string, number>>
  /** Returns the plugin as configured in the pod's profile, or undefined if that profile does not use it. */
  readonly #pluginFor: (pod: PodInfo) => Plugin | undefined
  #isReady = false

  constructor(
    name: string,
    host: Ref<PluginHostProtocol>,
    cluster: Cluster,
    seenRevisions: () => Readonly<Record<string, number>>,
    pluginFor: (pod: PodInfo) => Plugin | undefined
  ) {
    this.name = name
    this.#seenRevisions = seenRevisions
    this.#host = host
    this.#cluster = cluster
    this.#pluginFor = pluginFor
  }

  isInterested(pod: PodInfo): boolean {
    return this.#pluginFor(pod) !== undefined
  }

  *filter(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, Rejection> | string> {
    if (this.#pluginFor(pod)?.filter === undefined) return new Map()
    const reply = yield* this.#ask('filter', pod, nodes)
    return typeof reply === 'string' ? reply : new Map(Object.entries(reply as Record<string, Rejection>))
  }

  *score(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, number> | string> {
    const { score, weight = 1 } = this.#pluginFor(pod) ?? {}
    const reply = score === undefined ? {} : yield* this.#ask('score', pod, nodes)
    if (typeof reply === 'string') return reply
    return new Map(Object.entries(reply as Record<string, number>).map(([name, points]) => [name, points * weight]))
  }

  *#ask(method: 'filter' | 'score', { pod }: PodInfo, nodes: readonly NodeInfo[]): Flow<object | string> {
    // If an earlier pod made the plugin hang, wait until the plugin host is ready again, so that this pod does not fail
    // too.
    for (let remainingMs = readyTimeoutMs; !this.#isReady && remainingMs > 0; remainingMs -= retryIntervalMs) {
      this.#isReady = (yield* ask(this.#host, remainingMs, 'ready')).ok
      if (!this.#isReady) yield* sleep('monotonic', retryIntervalMs)
    }
    const request = {
      pod,
      nodes: nodes.map(({ name }) => name),
      assumed: this.#cluster.assumed(),
      seen: this.#seenRevisions()
    }
    const reply = yield* ask(this.#host, replyTimeoutMs, method, request)
    if (reply.ok) return reply.value
    const { code, detail, definite } = reply.error
    if (!definite || code !== pluginErrorCode) this.#isReady = false
    return `running "${this.name}" ${method} plugin: ${code === pluginErrorCode ? detail : `no answer: ${code}`}`
  }
}

/** The code of a rejection that carries an error thrown by the plugin. */
export const pluginErrorCode = 'fault'
