// Summarizes an object as its aspects: the few values whose changes people ask about. The history keeps these, and
// never an object's data.
//
// Every kind has `terminating`, `finalizers`, `owner`, `spec` (the generation), `replicas`, `suspended`, `phase` and
// some conditions, as far as it has those fields.

import type {
  CronJob,
  CustomResourceDefinition,
  DaemonSet,
  Deployment,
  Job,
  Lease,
  Node,
  Pod,
  ReplicaSet,
  Service,
  StatefulSet,
  Taint
} from '../kinds/index.js'
import { type ApiObject, type Condition, controllerOf, findCondition } from '../object/index.js'

type Values = Record<string, string>

/** The fields that many kinds share. A custom resource may give them any type. */
interface CommonFields {
  readonly spec?: {
    readonly replicas?: unknown
    readonly suspend?: unknown
    readonly paused?: unknown
  }
  readonly status?: { readonly phase?: unknown; readonly conditions?: unknown; readonly observedGeneration?: unknown }
}

const conditionTypes = new Set([
  'Ready',
  'Available',
  'Complete',
  'Failed',
  'MemoryPressure',
  'DiskPressure',
  'PIDPressure'
])
const valueLengthMax = 256

const addKindValues = new Map<string, (values: Values, object: never) => void>([
  ['Pod', addPodValues],
  ['Node', addNodeValues],
  ['Service', addServiceValues],
  ['Deployment.apps', addDeploymentValues],
  ['ReplicaSet.apps', addReplicaValues],
  ['StatefulSet.apps', addStatefulSetValues],
  ['DaemonSet.apps', addDaemonSetValues],
  ['Job.batch', addJobValues],
  ['CronJob.batch', (values, { spec }: CronJob) => setText(values, 'schedule', spec.schedule)],
  ['Lease.coordination.k8s.io', (values, { spec }: Lease) => setText(values, 'holder', spec?.holderIdentity)],
  [
    'CustomResourceDefinition.apiextensions.k8s.io',
    (values, { spec }: CustomResourceDefinition) => setText(values, 'shortNames', spec.names?.shortNames?.join(','))
  ]
])

/** `kind` includes the group. */
export function aspectValuesOf(kind: string, object: ApiObject): Values {
  const { metadata } = object
  const { spec, status } = object as CommonFields
  const values: Values = {}
  if (metadata.deletionTimestamp !== undefined) values.terminating = 'true'
  setText(values, 'finalizers', metadata.finalizers?.join(','))
  const owner = controllerOf(object)
  if (owner !== undefined) setText(values, 'owner', `${owner.kind}/${owner.name}`)
  if (metadata.generation !== undefined && kind !== 'Pod') values.spec = String(metadata.generation)
  if (typeof spec?.replicas === 'number') values.replicas = String(spec.replicas)
  if (spec?.suspend === true || spec?.paused === true) values.suspended = 'true'
  setText(values, 'phase', status?.phase)
  if (Array.isArray(status?.conditions)) addConditions(values, status.conditions)
  addKindValues.get(kind)?.(values, object as never)
  return values
}

function setText(values: Values, name: string, value: unknown): void {
  if (typeof value === 'string' && value !== '') values[name] = value.slice(0, valueLengthMax)
}

function setNumber(values: Values, name: string, value: number | undefined): void {
  if (value !== undefined) values[name] = String(value)
}

function addDeploymentValues(values: Values, deployment: Deployment): void {
  setNumber(values, 'historyLimit', deployment.spec.revisionHistoryLimit)
  addReplicaValues(values, deployment, deployment.status?.updatedReplicas ?? 0)
}

/** A workload is `settled` if its controller has seen its spec, and exactly the wanted pods exist and are ready. */
function addReplicaValues(values: Values, workload: Deployment | ReplicaSet | StatefulSet, updated?: number): void {
  const wanted = workload.spec.replicas ?? 1
  const { replicas = 0, readyReplicas = 0 } = workload.status ?? {}
  setNumber(values, 'readyPods', readyReplicas)
  const counts = [replicas, readyReplicas, updated ?? wanted]
  if (isObserved(workload) && counts.every(count => count === wanted)) values.settled = 'true'
}

function addDaemonSetValues(values: Values, set: DaemonSet): void {
  const { desiredNumberScheduled: wanted = 0, numberReady = 0, updatedNumberScheduled = 0 } = set.status ?? {}
  const strategy = set.spec.updateStrategy?.type
  setText(values, 'updateStrategy', strategy)
  setNumber(values, 'wantedPods', wanted)
  setNumber(values, 'readyPods', numberReady)
  const isUpdated = strategy === 'OnDelete' || updatedNumberScheduled === wanted
  if (isObserved(set) && isUpdated && numberReady === wanted) values.settled = 'true'
}

const isObserved = ({ metadata, status }: DaemonSet | Deployment | ReplicaSet | StatefulSet): boolean =>
  status?.observedGeneration === metadata.generation

function addStatefulSetValues(values: Values, set: StatefulSet): void {
  const { spec, status } = set
  const { type, rollingUpdate } = spec.updateStrategy ?? {}
  setText(
    values,
    'updateStrategy',
    rollingUpdate?.partition === undefined ? type : `${type} with partition ${rollingUpdate.partition}`
  )
  setNumber(values, 'firstOrdinal', spec.ordinals?.start)
  const updatesAll = type !== 'OnDelete' && (rollingUpdate?.partition ?? 0) === 0
  addReplicaValues(values, set, updatesAll ? (status?.updatedReplicas ?? 0) : undefined)
}

function addJobValues(values: Values, { spec, status }: Job): void {
  setNumber(values, 'parallelism', spec.parallelism)
  setNumber(values, 'deadline', spec.activeDeadlineSeconds)
  for (const type of ['FailureTarget', 'SuccessCriteriaMet'])
    setText(values, type, findCondition(status?.conditions, type)?.status)
}

function addConditions(values: Values, conditions: readonly (Condition | null)[]): void {
  for (const condition of conditions) {
    if (conditionTypes.has(condition?.type ?? '')) setText(values, condition?.type ?? '', condition?.status)
    else if (condition?.type === 'Progressing' && condition.status === 'False') values.Progressing = 'False'
  }
}

function addPodValues(values: Values, { metadata, spec, status }: Pod): void {
  if ((metadata.deletionGracePeriodSeconds ?? 0) > 0) values.grace = String(metadata.deletionGracePeriodSeconds)
  if (spec.terminationGracePeriodSeconds === 0) values.graceless = 'true'
  setText(values, 'node', spec.nodeName)
  // A pod's generation also counts its deletion, so it is not its `spec` aspect. It is kept from the first edit on.
  if ((metadata.generation ?? 1) > 1 && metadata.deletionTimestamp === undefined)
    values.edits = String(metadata.generation)
  if (spec.schedulerName !== 'default-scheduler') setText(values, 'scheduler', spec.schedulerName)
  setText(values, 'gates', spec.schedulingGates?.map(({ name }) => name).join(','))
  let restarts = 0
  for (const { restartCount } of status?.initContainerStatuses ?? []) restarts += restartCount ?? 0
  for (const { restartCount } of status?.containerStatuses ?? []) restarts += restartCount ?? 0
  if (restarts > 0) values.restarts = String(restarts)
  setText(values, 'problem', problemOf(status))
}

const startupReasons = new Set([undefined, 'ContainerCreating', 'PodInitializing'])

/** Returns the reason that Kubernetes gives for a pod that cannot run. */
function problemOf(status: Pod['status']): string | undefined {
  if (status?.phase === 'Failed' && status.reason !== undefined) return status.reason
  for (const { state } of [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]) {
    if (!startupReasons.has(state?.waiting?.reason)) return state?.waiting?.reason
    if ((state?.terminated?.exitCode ?? 0) !== 0) return `exited with ${state?.terminated?.exitCode}`
  }
  return findCondition(status?.conditions, 'PodScheduled')?.reason === 'Unschedulable' ? 'Unschedulable' : undefined
}

function addNodeValues(values: Values, { spec }: Node): void {
  const keysOf = (effect: Taint['effect']) =>
    spec?.taints?.flatMap(taint => (taint.effect === effect ? [taint.key] : [])).join(',')
  setText(values, 'NoExecute', keysOf('NoExecute'))
  setText(values, 'NoSchedule', keysOf('NoSchedule'))
  if (spec?.taints?.some(({ key }) => key === 'node.kubernetes.io/out-of-service') === true)
    values.outOfService = 'true'
  if (spec?.unschedulable === true) values.unschedulable = 'true'
}

function addServiceValues(values: Values, { spec }: Service): void {
  const requirements = Object.entries(spec.selector ?? {}).map(([key, value]) => `${key}=${value}`)
  setText(values, 'selector', requirements.sort().join(','))
  setText(values, 'targetPorts', spec.ports?.map(({ targetPort, protocol }) => `${targetPort}/${protocol}`).join(','))
  if (spec.publishNotReadyAddresses === true) values.publishesNotReady = 'true'
}
