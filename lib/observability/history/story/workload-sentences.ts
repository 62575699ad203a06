// Writes the sentences about workloads: Deployments and similar objects, their pods, and standalone pods.

import { formatCount } from '../../../runtime/std/index.js'
import type { Outage } from './narrator.js'
import type { PodStoryEvent, WorkloadStoryEvent } from './notable-changes.js'
import type { ElapsedTime, SentenceCollector } from './sentence-merging.js'
import { formatNameList } from './wording.js'

const mergeWindowUs = 2_000_000
// Failures are merged over a longer time, because a failing pod usually fails repeatedly.
const failureMergeWindowUs = 10_000_000

const detailLengthMax = 120

interface PendingChange {
  readonly atUs: number
  /** A clause that names the cause, such as "it was created" or "it lost a pod". */
  readonly cause: string
  readonly isPodLoss: boolean
}

/** Returns the outage of an evicted pod's node, if the record gives a fault as the cause of that eviction. */
type FindOutage = (eviction: PodStoryEvent) => Outage | undefined

export class WorkloadNarrator {
  readonly #sentences: SentenceCollector
  readonly #outageBehind: FindOutage
  readonly #pendingChanges = new Map<string, PendingChange>()
  /** The last eviction of each workload's pod, until that workload is ready again. */
  readonly #evictions = new Map<string, { readonly node: string; readonly outage: Outage | undefined }>()

  constructor(sentences: SentenceCollector, outageBehind: FindOutage) {
    this.#sentences = sentences
    this.#outageBehind = outageBehind
  }

  /** Returns whether the workload is still converging to a new spec. Missing pods are expected during that time. */
  isRollingOut(key: string): boolean {
    return this.#pendingChanges.get(key)?.isPodLoss === false
  }

  handleEvent(event: WorkloadStoryEvent | PodStoryEvent): void {
    if ('owner' in event) return this.#handlePodEvent(event)
    const { what, atUs, key, kind, name, replicas, ready, previousReplicas } = event
    const addSentence = (
      tone: 'plain' | 'good' | 'wrong',
      text: (names: readonly string[]) => string,
      elapsed: Partial<ElapsedTime> = {}
    ): void =>
      this.#sentences.add(
        {
          atUs,
          tone,
          subject: key,
          ...elapsed,
          mergeKey: `${what} ${kind}`,
          mergeWindowUs: what === 'met' ? 0 : mergeWindowUs / 4
        },
        name,
        text
      )
    const pluralize = (singular: string, plural: string) => (names: readonly string[]) =>
      names.length === 1 ? singular : `${formatNameList(names)} ${plural}`
    const pods = formatCount(replicas, 'pod')
    const isPod = kind === 'Pod'
    switch (what) {
      case 'asked':
        this.#pendingChanges.set(key, { atUs, cause: 'it was created', isPodLoss: false })
        return addSentence(
          'plain',
          isPod
            ? pluralize(`Pod ${name} is requested`, 'are requested')
            : pluralize(`${kind} ${name} requests ${pods}`, 'request pods')
        )
      case 'scaled':
        this.#pendingChanges.set(key, { atUs, cause: 'it was scaled', isPodLoss: false })
        return addSentence('plain', pluralize(`${name} is scaled from ${previousReplicas} to ${pods}`, 'are scaled'))
      case 'changed':
        this.#pendingChanges.set(key, { atUs, cause: 'it was updated', isPodLoss: false })
        return addSentence('plain', pluralize(`${name} is updated`, 'are updated'))
      case 'deleted':
        this.#pendingChanges.delete(key)
        return addSentence('plain', pluralize(`${kind} ${name} is deleted`, 'are deleted'))
      case 'lacking':
        this.#pendingChanges.set(key, { atUs, cause: 'it lost a pod', isPodLoss: true })
        return addSentence(
          'wrong',
          isPod
            ? pluralize(`Pod ${name} is not ready`, 'are not ready')
            : pluralize(`${name} has ${ready} of ${pods} ready`, 'are missing pods')
        )
      case 'met':
        return this.#handleReady(event, addSentence)
    }
  }

  #handleReady(
    { atUs, key, kind, name, replicas }: WorkloadStoryEvent,
    addSentence: (tone: 'good', text: () => string, elapsed: ElapsedTime) => void
  ): void {
    const pending = this.#pendingChanges.get(key)
    const workload = key.slice(key.indexOf('/') + 1)
    const eviction = this.#evictions.get(workload)
    this.#pendingChanges.delete(key)
    this.#evictions.delete(workload)
    if (pending === undefined || replicas === 0) return
    const all = replicas === 1 ? 'its pod ready' : `all ${replicas} pods ready`
    const text =
      kind === 'Pod' ? `Pod ${name} is ready` : kind === 'Job' ? `Job ${name} is complete` : `${name} has ${all}`
    const elapsed =
      pending.isPodLoss && eviction?.outage !== undefined
        ? this.#sentences.elapsedSince(atUs, eviction.outage.atUs, `${eviction.node} ${eviction.outage.description}`)
        : this.#sentences.elapsedSince(atUs, pending.atUs, pending.cause)
    addSentence('good', () => (pending.isPodLoss ? `${text} again` : text), elapsed)
  }

  #handlePodEvent(event: PodStoryEvent): void {
    const { what, atUs, namespace, name, owner, node, reason, detail } = event
    if (what === 'givenUp') {
      const workload = `${namespace}/${owner}`
      if (this.#evictions.get(workload)?.node !== node)
        this.#evictions.set(workload, { node, outage: this.#outageBehind(event) })
      const options = {
        atUs,
        tone: 'wrong',
        subject: node,
        mergeKey: `given up ${node}`,
        mergeWindowUs: mergeWindowUs
      } as const
      return this.#sentences.add(
        options,
        node,
        (_, count) => `${formatCount(count, 'pod')} on ${node} ${count === 1 ? 'is' : 'are'} evicted`
      )
    }
    // Shortens the kubelet's message, which repeats names that the sentence already has: `back-off 10s restarting
    // failed container=web pod=web-1_default(…)`.
    const [first = ''] = detail
      .replace(/ pod=\S+/, '')
      .replace(/container=/, 'container ')
      .split('. ')
    const after = first.length > detailLengthMax ? `${first.slice(0, detailLengthMax)}…` : first
    const options = {
      atUs,
      tone: 'wrong',
      subject: owner,
      after,
      mergeKey: `fails ${owner} ${reason}`,
      mergeWindowUs: failureMergeWindowUs
    } as const
    const isUnschedulable = reason === 'has no node'
    this.#sentences.add(options, name, (names, count) => {
      const subject =
        count > 1 ? `${count} pods of ${owner}` : names[0] === owner ? `Pod ${owner}` : `A pod of ${owner}`
      if (isUnschedulable) return `${subject} ${count === 1 ? 'does' : 'do'} not fit on any node`
      return `${subject} ${count === 1 ? 'fails' : 'fail'}: ${reason}`
    })
  }
}
