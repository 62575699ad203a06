// What the scenarios know about an application.

import type {
  Container,
  DaemonSet,
  Deployment,
  PodDisruptionBudget,
  PodSpec,
  Service,
  StatefulSet
} from '../../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { isTransientHook, type Manifest, type ManifestObject } from '../../manifests/index.js'
import type { Probe } from '../probe/index.js'

/** The choices of the command line. */
export interface ScenarioSettings {
  readonly runtime: 'stand-in' | 'runc'
  readonly host: 'threads' | 'simulator'
  readonly nodes: number | undefined
  readonly zones: number | undefined
  readonly nodeCapacity: Readonly<Record<string, string>> | undefined
  readonly listenAfterMs: number | undefined
  /** If false, the objects and node labels that the manifests expect are not supplied. */
  readonly hasPlaceholders: boolean
  readonly defaultStorageClass: string | undefined
  /** How long DNS stays down, and how long a node stays lost after Kubernetes has noticed it. */
  readonly faultMs: number | undefined
  readonly seed: number
  /** The user's probes, as in an experiment. Each replaces the default probe of the Service that it calls. */
  readonly probes: readonly { readonly call: Probe; readonly fields: object }[]
  /** The `workload` field of an experiment. */
  readonly workload: object | undefined
}

export interface PreparedManifest extends Manifest {
  /** This is present if an autoscaler scales the workload, which then starts with the autoscaler's minimum. */
  readonly written?: { readonly replicas: number | undefined }
  /** What kabuki changed in the object, beyond its replicas. `namespace` means that the manifests only name it. */
  readonly guess?: 'namespace' | 'volume' | 'ports'
}

/** An application as it ran without faults. Its objects, except for `manifests`, were read back from the cluster. */
export interface Application {
  readonly manifests: readonly PreparedManifest[]
  readonly workloads: readonly Workload[]
  readonly services: readonly Service[]
  /**
   * The Services that lead to one of several replicas, such as the primary, or whose endpoints the application writes.
   */
  readonly primaryServices: readonly Service[]
  readonly budgets: readonly PodDisruptionBudget[]
  /** The probes, as in an experiment. */
  readonly probes: readonly object[]
  readonly startupMs: number
  /** The nodes of each workload's pods. This is undefined if another start could place them differently. */
  readonly placement?: ReadonlyMap<string, readonly string[]> | undefined
}

/** An object that runs pods for as long as it exists. It has only the fields of its own kind. */
export interface Workload extends ApiObject {
  readonly spec: Partial<
    Pick<Deployment['spec'], 'replicas' | 'paused' | 'minReadySeconds' | 'template' | 'selector' | 'strategy'>
  > &
    Partial<Pick<StatefulSet['spec'], 'updateStrategy' | 'volumeClaimTemplates'>>
  readonly status?: Partial<DaemonSet['status']>
  /** True if an operator created it. It may then be a custom resource that stands for its pods. */
  readonly isCreated?: boolean
}

const workloadKinds = [
  'apps/v1 Deployment',
  'apps/v1 StatefulSet',
  'apps/v1 DaemonSet',
  'apps/v1 ReplicaSet',
  'v1 ReplicationController',
  'v1 Pod'
]

export const isWorkload = (object: ApiObject): object is Workload =>
  workloadKinds.includes(`${object.apiVersion} ${object.kind}`)

type PodTemplate = { readonly metadata?: Partial<ApiObject['metadata']>; readonly spec?: PodSpec }

export const templateOf = (workload: Workload): PodTemplate =>
  ((workload.kind === 'Pod' ? workload : workload.spec?.template) ?? {}) as PodTemplate

/** The API server has not validated the workload yet, so the list may be missing or malformed. */
export const containersOf = (workload: Workload): Container[] =>
  [templateOf(workload).spec?.containers ?? []].flat().filter(Boolean)

export const replicasOf = ({ spec, status }: Workload): number => status?.desiredNumberScheduled ?? spec?.replicas ?? 1

export const imagesOf = (workloads: readonly Workload[]): string[] => [
  ...new Set(
    workloads
      .flatMap(workload => [templateOf(workload).spec?.initContainers ?? [], containersOf(workload)].flat())
      .flatMap(container => container?.image ?? [])
  )
]

/** Whether no two of its pods can share a node. */
export const needsOwnNodes = (workload: Workload): boolean =>
  workload.kind !== 'DaemonSet' &&
  ((templateOf(workload).spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.length ?? 0) >
    0 ||
    /"hostPort":[1-9]|"hostNetwork":true/.test(JSON.stringify(templateOf(workload))))

export const labelsOf = (workload: Workload): Readonly<Record<string, string>> =>
  templateOf(workload).metadata?.labels ?? {}

export const hasClaims = (workload: Workload): boolean =>
  (workload.spec?.volumeClaimTemplates?.length ?? 0) > 0 ||
  templateOf(workload).spec?.volumes?.some(volume => volume.persistentVolumeClaim) === true

/** Returns the pod spec of a workload, Job or CronJob, before the API server has validated it. */
export function podSpecOf(object: ManifestObject): ManifestObject['spec'] {
  if (object.apiVersion === 'batch/v1') return (object.spec?.jobTemplate ?? object).spec?.template?.spec
  return isWorkload(object) ? templateOf(object).spec : undefined
}

export const podLabelsOf = (object: ManifestObject): Readonly<Record<string, string>> =>
  (object.kind === 'Pod' ? object : (object.spec?.jobTemplate ?? object).spec?.template)?.metadata?.labels ?? {}

/** Whether its pods end by themselves. */
export const isJob = (object: ManifestObject): boolean =>
  object.apiVersion === 'batch/v1' || (object.kind === 'Pod' && (object.spec?.restartPolicy ?? 'Always') !== 'Always')

/** The built-in groups have no dot, or end in `k8s.io`. The Gateway API and a few others share that ending. */
export const isCustomResource = ({ apiVersion }: Pick<ManifestObject, 'apiVersion'>): boolean =>
  /^[^/]*\.[^/]*\//.test(apiVersion) &&
  (!apiVersion.includes('.k8s.io/') || /^(gateway|autoscaling|snapshot)\./.test(apiVersion))

export const objectsOf = (manifests: readonly Manifest[], kind?: string): ManifestObject[] =>
  manifests.map(({ object }) => object).filter(object => object.kind === (kind ?? object.kind))

export const workloadsOf = (manifests: readonly Manifest[]): Workload[] =>
  (objectsOf(manifests.filter(manifest => !isTransientHook(manifest))) as ApiObject[]).filter(isWorkload)

/** The time to create and attach a pod's disk. */
const diskMs = 10_000

/** Real images may have to be pulled first. A StatefulSet waits for the probes of each pod in turn. */
export function readyWithinMs(
  workloads: readonly Workload[],
  { runtime }: ScenarioSettings,
  listenAfterMs = 0
): number {
  const delays = workloads.map(workload => {
    const seconds = containersOf(workload)
      .flatMap(({ startupProbe, readinessProbe }) => [startupProbe ?? [], readinessProbe ?? []].flat())
      .map(
        ({ initialDelaySeconds = 0, periodSeconds = 10, successThreshold = 1 }) =>
          initialDelaySeconds + periodSeconds * successThreshold
      )
    const podMs =
      listenAfterMs + 1_000 * (seconds.reduce((sum, each) => sum + each, 0) + (workload.spec?.minReadySeconds ?? 0))
    return workload.kind === 'StatefulSet' ? (podMs + diskMs) * replicasOf(workload) : podMs
  })
  return (runtime === 'runc' ? 300_000 : 60_000) + Math.max(0, ...delays.filter(Number.isFinite))
}
