// Watches a cluster, and records for each row when each fact became true. It counts objects instead of naming them,
// because names are random: `Pod Ready=False #2` is the second time that a pod of the row lost its readiness.

import type { Probes } from '../experiment.js'
import { pathOf } from './paths.js'
import { nodeRow } from './row.js'

/** The time of each fact in seconds since the fault's start, or null if only its presence counts. */
export type Facts = Record<string, number | null>

/** An Event counts when it is first created or repeated. */
export const eventPrefix = 'event '

/** Later repetitions, as of a crash, add up the jitter of all earlier ones. */
const repetitionsMax = 2
const retryS = 0.1
const listTimeoutS = 3
/** These reasons say only that a container has not started yet. */
const startingReasons = ['ContainerCreating', 'PodInitializing']

const conditionsOf = ({ status }, ...types: string[]): string[] =>
  (status?.conditions ?? []).filter(({ type }) => types.includes(type)).map(({ type, status }) => `${type}=${status}`)

const countOf = ({ count, series }): number => series?.count ?? count ?? 1

function statesOfPod(pod): string[] {
  const { phase, reason, containerStatuses = [], initContainerStatuses = [] } = pod.status
  const containers = [...initContainerStatuses, ...containerStatuses]
  const hasEnded = phase === 'Succeeded' || phase === 'Failed'
  const waiting = containers.flatMap(({ state }) => state?.waiting?.reason ?? [])
  return [
    `phase=${phase}`,
    ...(reason === undefined ? [] : [`reason=${reason}`]),
    ...(conditionsOf(pod, 'Ready').includes('Ready=True') ? ['Ready=True'] : ['Ready=False']),
    ...(pod.spec.nodeName === undefined ? [] : ['bound']),
    ...conditionsOf(pod, 'DisruptionTarget', 'PodScheduled').filter(condition => condition !== 'PodScheduled=True'),
    ...waiting.filter(text => !startingReasons.includes(text)).map(text => `waiting=${text}`),
    ...(hasEnded ? containerStatuses.map(({ state }) => `exit=${state?.terminated?.exitCode}`) : []),
    ...[1, 2]
      .filter(count => containers.some(({ restartCount }) => restartCount >= count))
      .map(count => `restarts=${count}`)
  ]
}

const statesOf = {
  pods: statesOfPod,
  nodes: node => [
    ...conditionsOf(node, 'Ready'),
    ...(node.spec.taints ?? []).map(({ key, effect }) => `${key.split('/').at(-1)}:${effect}`)
  ],
  namespaces: () => [],
  deployments: deployment => conditionsOf(deployment, 'Available', 'ReplicaFailure'),
  jobs: job => conditionsOf(job, 'Complete', 'Failed', 'FailureTarget'),
  endpoints: ({ subsets = [] }) => [`ready=${subsets.flatMap(({ addresses = [] }) => addresses).length}`],
  persistentvolumeclaims: ({ status }) => [`phase=${status.phase}`],
  customresourcedefinitions: ({ status }) =>
    (status?.conditions ?? []).flatMap(({ type, reason }) =>
      reason === 'InstanceDeletionFailed' ? `${type}=${reason}` : []
    ),
  events: () => []
}

function rowOf(resource: string, { metadata, spec }): string {
  if (resource === 'nodes') return nodeRow
  if (resource === 'customresourcedefinitions') return spec.group.split('.')[0]
  return metadata.namespace ?? metadata.name
}

/** What a new object begins with is no change. */
const initialStates = ['phase=Pending', 'Ready=False']

export class Observer {
  readonly facts = new Map<string, Facts>()
  readonly #probe: Probes
  readonly #states = new Map<string, { readonly resource: string; readonly object: any; readonly states: string[] }>()
  #startS: number | undefined
  #isStopped = false

  constructor(probe: Probes) {
    this.#probe = probe
    for (const resource of Object.keys(statesOf)) void this.#follow(resource)
  }

  /** Facts count from now on. */
  start(): void {
    this.#startS = this.#probe.plane.nowS()
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Records a fact whose time does not count. */
  note(row: string, fact: string): void {
    if (this.#startS !== undefined && !this.#isStopped) this.#factsOf(row)[fact] = null
  }

  #factsOf(row: string): Facts {
    if (!this.facts.has(row)) this.facts.set(row, {})
    return this.facts.get(row)
  }

  async #follow(resource: string): Promise<void> {
    const { plane } = this.#probe
    const path = pathOf(resource)
    for (let server = 1; !this.#isStopped; await plane.sleep(retryS)) {
      const { status, body } = await this.#probe.send('GET', path, undefined, { server, timeoutS: listTimeoutS })
      if (status !== 200) {
        server = 1 - server
        continue
      }
      this.#replace(resource, body.items)
      const onEvent = ({ type, object }) => type !== 'ERROR' && this.#see(resource, object, type === 'DELETED')
      const watchPath = `${path}?watch=1&resourceVersion=${body.metadata.resourceVersion}`
      await new Promise(onEnd => plane.watch(server, watchPath, { onOpen() {}, onEvent, onEnd }))
    }
  }

  #replace(resource: string, objects: readonly any[]): void {
    const uids = new Set(objects.map(({ metadata }) => metadata.uid))
    for (const [uid, known] of this.#states)
      if (known.resource === resource && !uids.has(uid)) this.#see(resource, known.object, true)
    for (const object of objects) this.#see(resource, object, false)
  }

  #see(resource: string, object, isDeleted: boolean): void {
    const { uid, deletionTimestamp } = object.metadata
    const known = this.#states.get(uid)
    const states = [...statesOf[resource](object), ...(deletionTimestamp === undefined ? [] : ['terminating'])]
    if (isDeleted) this.#states.delete(uid)
    else this.#states.set(uid, { resource, object, states })
    const row = rowOf(resource, object)
    if (resource === 'events') {
      const isRepeated = known !== undefined && countOf(object) > countOf(known.object)
      const fact = `${eventPrefix}${object.involvedObject.kind} ${object.reason}`
      if (known === undefined || isRepeated) this.#add(row, fact, 1)
      return
    }
    const changes = states.filter(state => !(known?.states ?? initialStates).includes(state))
    for (const change of [...(known === undefined ? ['created'] : []), ...changes, ...(isDeleted ? ['deleted'] : [])])
      this.#add(row, `${resource} ${change}`, repetitionsMax)
  }

  #add(row: string, change: string, countMax: number): void {
    if (this.#startS === undefined || this.#isStopped) return
    const facts = this.#factsOf(row)
    const repetitions = Array.from({ length: countMax }, (_, index) =>
      index === 0 ? change : `${change} #${index + 1}`
    )
    const fact = repetitions.find(candidate => !(candidate in facts))
    if (fact !== undefined) facts[fact] = Math.round(this.#probe.plane.nowS() - this.#startS)
  }
}
