// UserPlugin: a plugin that is a JS module of the user's: its default export is a `Plugin`, as ours are. It is asked in a thread of its own, where
// a second cache of the cluster is kept for it (actors/plugin-host.ts): if it throws or hangs, that costs the pod this try, and nobody else.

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

export interface PluginQuestion {
  readonly pod: Pod
  readonly nodes: readonly string[]
  /** Pods that are being bound, by their keys: the API does not tell of their nodes yet. */
  readonly assumed: Readonly<Record<string, string>>
  /** What the scheduler knows, by kind: the latest revision. The plugin host waits until it knows as much. */
  readonly seen: Readonly<Record<string, number>>
}

/** Refused with the plugin's fault. */
export interface PluginHostProtocol {
  /** Answered once it knows the cluster. */
  ready(): void
  filter(question: PluginQuestion): Readonly<Record<string, Rejection>>
  score(question: PluginQuestion): Readonly<Record<string, number>>
}

const answerTimeoutMs = 5_000 // As an extender's.
const readyTimeoutMs = 60_000
const againMs = 100

export class UserPluginExtender implements Extender {
  readonly name: string
  readonly isIgnorable = false
  readonly #host: Ref<PluginHostProtocol>
  readonly #cluster: Cluster
  readonly #seen: () => Readonly<Record<string, number>>
  /** As the pod's profile has it; undefined: not at all. */
  readonly #partOf: (pod: PodInfo) => Plugin | undefined
  #isReady = false

  constructor(
    name: string,
    host: Ref<PluginHostProtocol>,
    cluster: Cluster,
    seen: () => Readonly<Record<string, number>>,
    partOf: (pod: PodInfo) => Plugin | undefined
  ) {
    this.name = name
    this.#seen = seen
    this.#host = host
    this.#cluster = cluster
    this.#partOf = partOf
  }

  isInterested(pod: PodInfo): boolean {
    return this.#partOf(pod) !== undefined
  }

  *filter(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, Rejection> | string> {
    if (this.#partOf(pod)?.filter === undefined) return new Map()
    const answer = yield* this.#ask('filter', pod, nodes)
    return typeof answer === 'string' ? answer : new Map(Object.entries(answer as Record<string, Rejection>))
  }

  *score(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, number> | string> {
    const { score, weight = 1 } = this.#partOf(pod) ?? {}
    const answer = score === undefined ? {} : yield* this.#ask('score', pod, nodes)
    if (typeof answer === 'string') return answer
    return new Map(Object.entries(answer as Record<string, number>).map(([name, points]) => [name, points * weight]))
  }

  *#ask(what: 'filter' | 'score', { pod }: PodInfo, nodes: readonly NodeInfo[]): Flow<object | string> {
    // Whoever hung it has paid for it: the next one waits until it is back.
    for (let leftMs = readyTimeoutMs; !this.#isReady && leftMs > 0; leftMs -= againMs) {
      this.#isReady = (yield* ask(this.#host, leftMs, 'ready')).ok
      if (!this.#isReady) yield* sleep('real', againMs)
    }
    const question = { pod, nodes: nodes.map(({ name }) => name), assumed: this.#cluster.assumed(), seen: this.#seen() }
    const answer = yield* ask(this.#host, answerTimeoutMs, what, question)
    if (answer.ok) return answer.value
    const { code, detail, definite } = answer.error
    if (!definite || code !== faultCode) this.#isReady = false
    return `running "${this.name}" ${what} plugin: ${code === faultCode ? detail : `no answer: ${code}`}`
  }
}

/** The code of a rejection that carries an error thrown by the plugin. */
export const faultCode = 'fault'
