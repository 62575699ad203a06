// What a run observed: its incidents, the failed calls, and the states of each pod. Times are measured from the first
// step.

import type { Event, Pod, PodDisruptionBudget, Service } from '../../../kubernetes/kinds/index.js'
import {
  controllerOf,
  isBeingDeleted,
  isConditionTrue,
  matchesLabels,
  selectorOf,
  selectorOfMap
} from '../../../kubernetes/object/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import type { ProbeCallResult } from '../probe/index.js'

export interface Observations {
  /** In the order in which they began. */
  readonly incidents: readonly Incident[]
  readonly failedCalls: readonly FailedServiceCall[]
  readonly pods: readonly PodHistory[]
  /** The Services that were probed. */
  readonly services: readonly Service[]
  readonly budgets: readonly PodDisruptionBudget[]
  readonly events: readonly Event[]
  readonly overloads?: readonly Overload[]
  /** Simulated Services do not call each other, so one cannot fail because of another. */
  readonly isSimulated?: boolean
  readonly end?: FinalState
}

/** The cluster after the last step, before its faults were healed. */
export interface FinalState {
  readonly atMs: number
  /** True if the last step gave up waiting for workloads to become healthy. */
  readonly hasStalled: boolean
  /** The nodes that had been lost for so long that Kubernetes evicts their pods by default. */
  readonly lostNodes: readonly string[]
  readonly pods: readonly Pod[]
  readonly events: readonly Event[]
  readonly workloads: readonly TracedObject[]
  readonly autoscalers: readonly TracedObject[]
  readonly webhookConfigurations: readonly TracedObject[]
}

/**
 * A fault, or another step that disturbs pods. `cluster` hits all nodes, `split` separates two groups, `replace`
 * deletes all pods of a workload, and `change` is another write to the API.
 */
export interface Incident {
  readonly kind: 'pod' | 'node' | 'cluster' | 'split' | 'dns' | 'api' | 'drain' | 'replace' | 'change'
  readonly atMs: number
  readonly untilMs: number
  /** The names of nodes, or `NAMESPACE/NAME` for pods. */
  readonly targets: readonly string[]
  /** A drain may evict only the pods of these workloads. */
  readonly workloads?: readonly string[] | undefined
  readonly isPause?: boolean
  readonly hasFailed?: boolean | undefined
  /** The numbers of replicas in the applied manifests, by workload. */
  readonly replicas?: ReadonlyMap<string, number | undefined>
}

/** A period in which a pod got more calls than it could serve. */
export interface Overload {
  /** The pod, as `NAMESPACE/NAME`. */
  readonly pod: string
  readonly atMs: number
  readonly untilMs: number
  /** A clause such as `it got 140 calls a second and can serve 100`. */
  readonly reason: string
}

export interface FailedServiceCall {
  readonly probe: string
  /** This is undefined if the probe runs a command. */
  readonly service: Service | undefined
  readonly atMs: number
  readonly untilMs: number
  readonly why: string
  /** The client's node. */
  readonly node: string | undefined
  readonly refusal?: ProbeCallResult['refusal']
  readonly endpoint?: ProbeCallResult['endpoint']
  /** The time until the probe's next call. */
  readonly everyMs?: number
}

export interface PodState {
  readonly atMs: number
  readonly phase: 'ready' | 'unready' | 'terminating' | 'gone'
  readonly restarts: number
  readonly labels: Pod['metadata']['labels']
}

export interface PodHistory {
  /** The latest version. */
  pod: Pod
  readonly states: PodState[]
}

const statesMax = 100_000

export class PodHistories {
  readonly #byUid = new Map<string | undefined, PodHistory>()
  #stateCount = 0

  get isEmpty(): boolean {
    return this.#byUid.size === 0
  }

  get all(): PodHistory[] {
    return [...this.#byUid.values()]
  }

  get unreadyWorkloads(): string[] {
    const unready = this.all.filter(
      ({ pod, states }) => states.at(-1)?.phase === 'unready' && pod.spec.restartPolicy === 'Always'
    )
    return [...new Set(unready.map(({ pod }) => workloadName(pod)))].sort()
  }

  /** Returns the first pod of a workload that was deleted, or that became unready after it had been ready. */
  firstLostPodOf(workload: string): Pod | undefined {
    const losses = this.all.flatMap(({ pod, states }) => {
      const loss = states.find(
        ({ phase }, index) => phase !== 'ready' && (phase !== 'unready' || states[index - 1]?.phase === 'ready')
      )
      return loss === undefined || loss.atMs < 0 || workloadName(pod) !== workload ? [] : [{ pod, atMs: loss.atMs }]
    })
    return losses.sort((a, b) => a.atMs - b.atMs)[0]?.pod
  }

  /** Records the pods that exist at that time. Returns false once the history is full. */
  record(atMs: number, pods: readonly Pod[]): boolean {
    const present = new Set(pods.map(({ metadata }) => metadata.uid))
    for (const [uid, { pod }] of this.#byUid) if (!present.has(uid)) this.recordChange(atMs, pod, true)
    for (const pod of pods) this.recordChange(atMs, pod, false)
    return !this.isFull
  }

  get isFull(): boolean {
    return this.#stateCount >= statesMax
  }

  recordChange(atMs: number, pod: Pod, isDeleted: boolean): void {
    const known = this.#byUid.get(pod.metadata.uid)
    const states = known?.states ?? []
    if (this.isFull || (isDeleted ? states.at(-1)?.phase === 'gone' : known?.pod === pod)) return
    this.#byUid.set(pod.metadata.uid, { pod, states })
    states.push({
      atMs,
      phase: isDeleted ? 'gone' : phaseOf(pod),
      restarts: restartsOf(pod),
      labels: pod.metadata.labels
    })
    this.#stateCount++
  }
}

export const phaseOf = (pod: Pod): PodState['phase'] =>
  isBeingDeleted(pod) ? 'terminating' : isConditionTrue(pod.status?.conditions, 'Ready') ? 'ready' : 'unready'

const restartsOf = ({ status }: Pod): number =>
  (status?.containerStatuses ?? []).reduce((sum, { restartCount }) => sum + restartCount, 0)

export const stateAt = ({ states }: PodHistory, atMs: number): PodState | undefined =>
  states.findLast(state => state.atMs <= atMs)

/**
 * Returns the times at which the pod entered the phase. A restart that no update showed as unready also enters `ready`.
 */
export const timesOfEntering = ({ states }: PodHistory, phase: PodState['phase']): number[] =>
  states
    .filter(
      (state, index) =>
        state.phase === phase && (states[index - 1]?.phase !== phase || states[index - 1]?.restarts !== state.restarts)
    )
    .map(({ atMs }) => atMs)

export const isSelectedBy = (
  { metadata, spec }: Service,
  namespace: string | undefined,
  labels: PodState['labels']
): boolean =>
  (metadata.namespace ?? 'default') === (namespace ?? 'default') &&
  Object.keys(spec?.selector ?? {}).length > 0 &&
  matchesLabels(selectorOfMap(spec.selector ?? {}), labels ?? {})

/** Whether the application writes the Service's endpoints. */
export const hasOwnEndpoints = ({ spec }: Service): boolean =>
  spec.type !== 'ExternalName' && Object.keys(spec.selector ?? {}).length === 0

const selectedPods = new WeakMap<
  Service,
  { readonly all: readonly PodHistory[]; readonly selected: readonly PodHistory[] }
>()

/** Returns the pods that the Service selected at any time. */
export function podsOf({ pods }: Observations, service: Service): readonly PodHistory[] {
  const known = selectedPods.get(service)
  if (known?.all === pods) return known.selected
  const selected = pods.filter(({ pod, states }) =>
    states.some(({ labels }) => isSelectedBy(service, pod.metadata.namespace, labels))
  )
  selectedPods.set(service, { all: pods, selected })
  return selected
}

export const isCoveredBy = (
  { metadata, spec }: PodDisruptionBudget,
  namespace: string | undefined,
  labels: PodState['labels']
): boolean =>
  (metadata.namespace ?? 'default') === (namespace ?? 'default') &&
  Boolean(spec?.selector) &&
  matchesLabels(selectorOf(spec.selector), labels ?? {})

/** Returns the pods behind the Service that were in that phase at that time. */
export const backendsAt = (
  observations: Observations,
  service: Service,
  atMs: number,
  phase: PodState['phase'] = 'ready'
): PodHistory[] =>
  podsOf(observations, service).filter(history => {
    const state = stateAt(history, atMs)
    return state?.phase === phase && isSelectedBy(service, history.pod.metadata.namespace, state.labels)
  })

/** An empty list stands for all workloads. */
export const isOfWorkloads = (pod: Pod, workloads: readonly string[] = []): boolean =>
  workloads.length === 0 || workloads.includes(workloadName(pod))

export const isHit = ({ kind, targets, workloads }: Incident, { pod }: PodHistory): boolean =>
  targets.includes(kind === 'pod' ? `${pod.metadata.namespace}/${pod.metadata.name}` : (pod.spec.nodeName ?? '')) &&
  isOfWorkloads(pod, workloads)

/** A liveness probe is right to restart a pod that a fault has frozen. */
export const wasPaused = ({ incidents }: Observations, history: PodHistory): boolean =>
  incidents.some(incident => incident.isPause === true && isHit(incident, history))

/**
 * Returns the start of the first incident that begins after this one has ended. Faults within a second count as one.
 */
export const nextIncidentMs = ({ incidents }: Observations, { untilMs }: Incident): number =>
  incidents.find(({ atMs }) => atMs > untilMs + 1_000)?.atMs ?? Number.POSITIVE_INFINITY

/** Returns when the incident had ended and the last pod became ready. The pods of Jobs come and go by themselves. */
export function settledMs(observations: Observations, incident: Incident): number {
  const nextMs = nextIncidentMs(observations, incident)
  return observations.pods
    .filter(({ pod }) => controllerOf(pod)?.kind !== 'Job')
    .flatMap(history => timesOfEntering(history, 'ready'))
    .reduce((latestMs, atMs) => (atMs < nextMs ? Math.max(latestMs, atMs) : latestMs), incident.untilMs)
}

export const qualifiedName = (kind: string, name = '', namespace = 'default'): string =>
  `${kind.toLowerCase()}/${name}${namespace === 'default' ? '' : `.${namespace}`}`

export const objectName = ({
  kind,
  metadata
}: {
  readonly kind: string
  readonly metadata: Pick<Pod['metadata'], 'name' | 'namespace'>
}): string => qualifiedName(kind, metadata.name, metadata.namespace)

/** Names the workload that an autoscaler scales. KEDA's default kind is Deployment. */
export const scaleTargetName = ({ metadata, spec }: Readonly<Record<string, TracedObject['spec']>>): string =>
  qualifiedName(String(spec?.scaleTargetRef?.kind ?? 'Deployment'), spec?.scaleTargetRef?.name, metadata.namespace)

export const serviceName = ({ metadata }: Service): string =>
  qualifiedName('service', metadata.name, metadata.namespace)

/** Names the object that the user wrote for this pod, such as `deployment/web`. */
export function workloadName(pod: Pod): string {
  const { kind, name = '' } = controllerOf(pod) ?? { kind: 'Pod', name: pod.metadata.name }
  const suffix = `-${pod.metadata.labels?.['pod-template-hash']}`
  return kind === 'ReplicaSet' && name.endsWith(suffix)
    ? qualifiedName('Deployment', name.slice(0, -suffix.length), pod.metadata.namespace)
    : qualifiedName(kind, name, pod.metadata.namespace)
}
