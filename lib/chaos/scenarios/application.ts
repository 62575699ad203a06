// What the scenarios know about an application, and the cluster that it needs.

import type { Container, DaemonSet, Deployment, PodDisruptionBudget, PodSpec, Service, StatefulSet } from '../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import type { Probe } from '../probe/index.js'

/** The choices of the command line. */
export interface ScenarioSettings {
  readonly runtime: 'stand-in' | 'runc'
  readonly nodes: number | undefined
  readonly defaultStorageClass: string | undefined
  /** How long DNS stays down, and how long a node stays lost after Kubernetes has noticed it. */
  readonly faultMs: number | undefined
  readonly seed: number
  /** The user's probes, as in an experiment. Each replaces the default probe of the Service that it calls. */
  readonly probes: readonly { readonly call: Probe; readonly fields: object }[]
  /** The `workload` field of an experiment. */
  readonly workload: object | undefined
}

/** An application as it ran without faults. Its objects, except for `manifests`, were read back from the cluster. */
export interface Application {
  readonly manifests: readonly ApiObject[]
  readonly workloads: readonly Workload[]
  readonly services: readonly Service[]
  readonly budgets: readonly PodDisruptionBudget[]
  /** The probes, as in an experiment. */
  readonly probes: readonly object[]
  readonly startupMs: number
}

/** An object that runs pods for as long as it exists. It has only the fields of its own kind. */
export interface Workload extends ApiObject {
  readonly spec: Partial<Pick<Deployment['spec'], 'replicas' | 'paused' | 'minReadySeconds' | 'template'>> &
    Partial<Pick<StatefulSet['spec'], 'updateStrategy'>>
  readonly status?: Partial<DaemonSet['status']>
}

const workloadKinds = [
  'apps/v1 Deployment',
  'apps/v1 StatefulSet',
  'apps/v1 DaemonSet',
  'apps/v1 ReplicaSet',
  'v1 ReplicationController',
  'v1 Pod'
]

export const isWorkload = (object: ApiObject): object is Workload => workloadKinds.includes(`${object.apiVersion} ${object.kind}`)

type PodTemplate = { readonly metadata?: Partial<ApiObject['metadata']>; readonly spec?: PodSpec }

export const templateOf = (workload: Workload): PodTemplate =>
  ((workload.kind === 'Pod' ? workload : workload.spec?.template) ?? {}) as PodTemplate

/** The API server has not validated the workload yet, so the list may be missing or malformed. */
export const containersOf = (workload: Workload): Container[] => [templateOf(workload).spec?.containers ?? []].flat().filter(Boolean)

export const replicasOf = ({ spec, status }: Workload): number => status?.desiredNumberScheduled ?? spec?.replicas ?? 1

export const imagesOf = (workloads: readonly Workload[]): string[] => [
  ...new Set(
    workloads
      .flatMap(workload => [...(templateOf(workload).spec?.initContainers ?? []), ...containersOf(workload)])
      .flatMap(({ image }) => image ?? [])
  )
]

/** Whether no two of its pods can share a node. */
export const needsOwnNodes = (workload: Workload): boolean =>
  workload.kind !== 'DaemonSet' &&
  ((templateOf(workload).spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.length ?? 0) > 0 ||
    /"hostPort":[1-9]|"hostNetwork":true/.test(JSON.stringify(templateOf(workload))))

/** Kubernetes waits 50 s. The scenarios lose each node in turn, which would then take several minutes. */
export const nodeGraceSeconds = 6
const nodesDefault = 3
const automaticNodesMax = 7

export function nodeCountFor(manifests: readonly ApiObject[], { nodes }: ScenarioSettings): number {
  const needed = manifests.filter(isWorkload).filter(needsOwnNodes).map(replicasOf).filter(Number.isInteger)
  return nodes ?? Math.min(automaticNodesMax, Math.max(nodesDefault, ...needed))
}

/** Returns the `cluster` field of an experiment. */
export function clusterFor(manifests: readonly ApiObject[], settings: ScenarioSettings, nodes = nodeCountFor(manifests, settings)): object {
  const { runtime, defaultStorageClass } = settings
  const usesZones = JSON.stringify(manifests.filter(isWorkload)).includes('"topology.kubernetes.io/zone"')
  return {
    nodes,
    stores: 1,
    nodeGrace: `${nodeGraceSeconds}s`,
    ...(runtime === 'runc' ? { runtime } : { unknownImages: 'simulate' }),
    ...(usesZones && { zones: Array.from({ length: nodes }, (_, index) => `zone-${index + 1}`) }),
    ...(defaultStorageClass !== undefined && { defaultStorageClass })
  }
}

/** Real images may have to be pulled first. A StatefulSet waits for the probes of each pod in turn. */
export function readyWithinMs(workloads: readonly Workload[], { runtime }: ScenarioSettings): number {
  const delays = workloads.flatMap(workload =>
    containersOf(workload)
      .flatMap(({ startupProbe, readinessProbe }) => [startupProbe ?? [], readinessProbe ?? []].flat())
      .map(({ initialDelaySeconds = 0, periodSeconds = 10 }) => initialDelaySeconds + periodSeconds)
      .map(seconds => seconds * (workload.kind === 'StatefulSet' ? replicasOf(workload) : 1))
  )
  return (runtime === 'runc' ? 300_000 : 60_000) + 1_000 * Math.max(0, ...delays.filter(Number.isFinite))
}
